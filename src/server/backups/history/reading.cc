#include "history/reading.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <string_view>

#include "base/try.h"

namespace beachdb::history {

class Reading::CountingStore final : public objects::ObjectStore {
 public:
  explicit CountingStore(ObjectStore& below) : below_(below) {}

  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    ASSIGN_OR_RETURN(std::optional<std::string> read, below_.ReadRange(name, offset, bytes_max));
    if (read) bytes_ += read->size();
    return read;
  }
  Result<std::vector<objects::ObjectInfo>> List(const std::string& folder, const std::string& after,
                                                std::size_t count_max) override {
    return below_.List(folder, after, count_max);
  }
  Result<objects::Creation> Create(const std::string& name, std::string_view /*bytes*/) override {
    return Refuse(name);
  }
  Status Delete(const std::string& name) override { return Refuse(name); }
  void Cancel() override { below_.Cancel(); }
  std::string url() const override { return below_.url(); }
  std::uint64_t requests() const override { return below_.requests(); }

  std::uint64_t bytes() const { return bytes_; }

 private:
  static Error Refuse(const std::string& name) {
    return {Code::kNotSupported, name + ": a query cannot change the archive"};
  }

  ObjectStore& below_;
  std::atomic<std::uint64_t> bytes_ = 0;
};

Reading::Reading(const Source& source)
    : source_(source),
      store_(std::make_unique<CountingStore>(*source.store)),
      logs_(source.logs),
      timeline_(source.timeline) {}

Reading::~Reading() = default;

objects::ObjectStore& Reading::store() const { return *store_; }

std::uint64_t Reading::bytes() const { return store_->bytes(); }

Status Reading::Start() {
  if (!logs_.empty()) return OkStatus();
  ASSIGN_OR_RETURN(own_logs_, archive::SurveyArchive(*store_, timeline_));
  logs_ = own_logs_;
  return Report();
}

Result<archive::TimelinePlan> Reading::Plan(const std::optional<archive::Moment>& moment) {
  archive::RestoreRequest request{.timeline = timeline_};
  if (moment) RETURN_IF_ERROR(request.SetMoment(*moment));
  timeline_ = request.timeline;
  ASSIGN_OR_RETURN(archive::TimelinePlan plan,
                   archive::PlanTimeline(logs_, request, source_.now_ms));
  if (!plan.shards.begin()->second.replays) {
    return Error(Code::kInvalidArgument,
                 "these are backups, which hold no single writes: name the archive of a server "
                 "that runs with the option archive, or restore a backup");
  }
  coverage_.timeline = plan.timeline;
  for (const std::string& warning : plan.warnings) RETURN_IF_ERROR(NoteIncomplete(warning));
  return plan;
}

Status Reading::Report() {
  progress.bytes = bytes();
  return source_.progress ? source_.progress(progress) : OkStatus();
}

Status Reading::Step() {
  constexpr std::uint64_t kStepsPerReport = 256;
  return ++steps_ % kStepsPerReport == 0 ? Report() : OkStatus();
}

void Reading::Warn(const std::string& warning) {
  if (std::ranges::count(coverage_.warnings, warning) == 0) coverage_.warnings.push_back(warning);
}

Status Reading::NoteIncomplete(const std::string& cause) {
  if (!source_.allows_incomplete)
    return Error(Code::kInvalidArgument, cause + "; to go on anyway, add --allow-incomplete");
  Warn(cause);
  return OkStatus();
}

void Reading::Cover(std::uint64_t from_ms, std::uint64_t to_ms) {
  if (coverage_.from_ms == 0 || from_ms < coverage_.from_ms) coverage_.from_ms = from_ms;
  coverage_.to_ms = std::max(coverage_.to_ms, to_ms);
}

Coverage Reading::coverage() const {
  Coverage result = coverage_;
  result.bytes = bytes();
  return result;
}

}  // namespace beachdb::history
