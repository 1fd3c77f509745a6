#include "archive/long_job_store.h"

#include <algorithm>
#include <atomic>
#include <type_traits>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/forwarding_store.h"
#include "objects/open_store.h"

namespace beachdb::archive {
namespace {

class LongJobStore final : public objects::ForwardingStore {
 public:
  LongJobStore(std::unique_ptr<ObjectStore> store, Clock& clock, LongJobHooks hooks)
      : ForwardingStore(std::move(store)), clock_(clock), hooks_(std::move(hooks)) {}

  Result<objects::Creation> Create(const std::string& name, std::string_view bytes) override {
    return Send([&] { return inner().Create(name, bytes); });
  }
  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    return Send([&] { return inner().ReadRange(name, offset, bytes_max); });
  }
  Result<std::vector<objects::ObjectInfo>> List(const std::string& folder, const std::string& after,
                                                std::size_t count_max) override {
    return Send([&] { return inner().List(folder, after, count_max); });
  }
  Status Delete(const std::string& name) override {
    return Send([&] { return inner().Delete(name); });
  }
  void Cancel() override {
    inner().Cancel();
    has_given_up_ = true;
  }

 private:
  static constexpr std::uint64_t kStepNanos = 100'000'000;
  static constexpr int kPauseStepsMax = 50;

  template <typename Request, typename Reply = std::invoke_result_t<Request>>
  Reply Send(const Request& request) {
    Reply reply = request();
    if (reply.ok()) has_answered_ = true;
    if (!IsOutage(reply) || !has_answered_ || has_given_up_) return reply;
    if (waiting_++ == 0) {
      hooks_.say(fmt::format("{}; retrying for up to {} minutes", reply.error().message(),
                             kOutageMinutesMax));
    }
    reply = Repeat(request);
    if (--waiting_ == 0 && reply.ok()) hooks_.say(url() + " answers again");
    return reply;
  }

  template <typename Request, typename Reply = std::invoke_result_t<Request>>
  Reply Repeat(const Request& request) {
    const std::uint64_t deadline = clock_.MonotonicNanos() + kOutageMinutesMax * 60'000'000'000;
    for (int steps = 5;; steps = std::min(2 * steps, kPauseStepsMax)) {
      RETURN_IF_ERROR(Pause(steps));
      Reply reply = request();
      if (!IsOutage(reply)) return reply;
      if (clock_.MonotonicNanos() < deadline && !has_given_up_) continue;
      has_given_up_ = true;
      return Error(
          Code::kIoError,
          fmt::format(
              "{}; the store has failed for {} minutes: run the command again when it is back",
              reply.error().message(), kOutageMinutesMax));
    }
  }

  template <typename Reply>
  static bool IsOutage(const Reply& reply) {
    return !reply.ok() && reply.error().code() == Code::kIoError;
  }

  Status Pause(int steps) {
    for (; steps > 0 && !has_given_up_; --steps) {
      if (hooks_.may_wait) RETURN_IF_ERROR(hooks_.may_wait());
      clock_.SleepNanos(kStepNanos);
    }
    return OkStatus();
  }

  Clock& clock_;
  const LongJobHooks hooks_;
  std::atomic<bool> has_answered_ = false;
  std::atomic<bool> has_given_up_ = false;
  std::atomic<int> waiting_ = 0;  // the requests that are being repeated
};

}  // namespace

std::unique_ptr<objects::ObjectStore> ForLongJob(std::unique_ptr<objects::ObjectStore> store,
                                                 Clock& clock, LongJobHooks hooks) {
  if (!objects::IsUrl(store->url())) return store;
  return std::make_unique<LongJobStore>(std::move(store), clock, std::move(hooks));
}

}  // namespace beachdb::archive
