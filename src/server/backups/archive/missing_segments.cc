#include "archive/missing_segments.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/request_window.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

// Searches the segments between one base and the next, or the head.
class HoleSearch {
 public:
  HoleSearch(objects::ObjectStore& store, const LogSurvey& log, std::size_t base)
      : catalog_(store, log.description.id),
        log_(log),
        base_(log.bases[base]),
        end_(base + 1 < log.bases.size()
                 ? log.bases[base + 1].position
                 : std::max(base_.position, log.head ? log.head->last.position : 0)) {}

  // Returns early, and leaves the search incomplete, at the monotonic time `deadline`.
  Status Run(Clock& clock, std::uint64_t deadline) {
    const auto is_late = [&] { return clock.MonotonicNanos() >= deadline; };
    if (is_late()) return OkStatus();
    RETURN_IF_ERROR(ListRuns());
    ObjectLister lister = catalog_.Segments(base_.segment);
    // The last run may reach beyond the next base.
    const std::uint64_t listing_end =
        std::max(end_, runs_.empty() ? 0 : runs_.rbegin()->second.last);
    while (afters_.empty() || afters_.back() < listing_end) {
      if (is_late()) return OkStatus();
      ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
      if (!object) break;
      if (const auto after = ParseSegmentName(catalog_.log(), object->name))
        afters_.push_back(*after);
    }
    std::uint64_t reached = base_.position;
    std::optional<std::uint64_t> latest;  // the `after` of the segment that ends at `reached`
    for (std::size_t i = 0; i < afters_.size() && reached < end_;) {
      if (is_late()) return OkStatus();
      if (afters_[i] > reached) {
        RETURN_IF_ERROR(AddHole(reached, afters_[i], latest));
        reached = afters_[i];
        continue;
      }
      ASSIGN_OR_RETURN(const SegmentRun run, RunFrom(i));
      i += run.count;
      if (run.last >= reached) latest = afters_[i - 1];
      reached = std::max(reached, run.last);
    }
    if (reached < end_) RETURN_IF_ERROR(AddHole(reached, UINT64_MAX, latest));
    is_complete_ = true;
    return OkStatus();
  }

  bool is_complete() const { return is_complete_; }
  const std::vector<SegmentHole>& holes() const { return holes_; }
  const LogSurvey& log() const { return log_; }
  const BaseSummary& base() const { return base_; }

 private:
  Status ListRuns() {
    ObjectLister lister(catalog_.store(), RunsFolder(catalog_.log()),
                        RunName(catalog_.log(), {.after = base_.segment}));
    for (;;) {
      ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
      if (!object) return OkStatus();
      const std::optional<SegmentRun> run = ParseRunName(catalog_.log(), object->name);
      if (run && run->after >= end_) return OkStatus();
      if (run) runs_[run->after] = *run;
    }
  }

  // Returns nullopt if the segment is damaged or has just been deleted.
  Result<std::optional<SegmentHeader>> IntactHeader(std::uint64_t after) const {
    Result<std::optional<SegmentHeader>> header = catalog_.ReadHeader(after);
    if (header.ok() || header.error().code() != Code::kCorruption) return header;
    return std::optional<SegmentHeader>();
  }

  // Returns the stored run that starts with the segment `first`, if the listing has all of its
  // segments. Otherwise it returns the run of that one segment.
  Result<SegmentRun> RunFrom(std::size_t first) const {
    const std::uint64_t after = afters_[first];
    if (const auto found = runs_.find(after); found != runs_.end()) {
      const auto end = std::ranges::lower_bound(afters_, found->second.last);
      if (static_cast<std::size_t>(end - afters_.begin()) - first == found->second.count)
        return found->second;
    }
    ASSIGN_OR_RETURN(const std::optional<SegmentHeader> header, IntactHeader(after));
    // A gap whose event is lost counts as a hole, at which the next survey finds it.
    const bool continues =
        header && (!header->is_gap() || std::ranges::count(log_.gaps, *header) > 0);
    return SegmentRun{after, continues ? header->last.position : after, 1};
  }

  Status AddHole(std::uint64_t after, std::uint64_t last, std::optional<std::uint64_t> before) {
    SegmentHole hole{catalog_.log(), after, last, base_.time_ms};
    if (before) {
      ASSIGN_OR_RETURN(const std::optional<SegmentHeader> header, IntactHeader(*before));
      if (header) hole.time_ms = header->last_time_ms;
    }
    // A lost batch may have the same time as the last one before the hole.
    hole.time_ms -= std::min<std::uint64_t>(hole.time_ms, 1);
    holes_.push_back(hole);
    return OkStatus();
  }

  const LogCatalog catalog_;
  const LogSurvey& log_;
  const BaseSummary& base_;
  const std::uint64_t end_;
  std::map<std::uint64_t, SegmentRun> runs_;  // by `after`
  std::vector<std::uint64_t> afters_;         // of the listed segments, in ascending order
  std::vector<SegmentHole> holes_;
  bool is_complete_ = false;
};

Status RunHoleSearches(std::vector<HoleSearch*> searches, net::Network& network,
                       std::uint64_t limit_nanos) {
  std::ranges::stable_sort(searches, std::greater(),
                           [](const HoleSearch* search) { return search->base().time_ms; });
  Clock& clock = network.clock();
  const std::uint64_t deadline = clock.MonotonicNanos() + limit_nanos;
  RequestWindow window(network);
  for (HoleSearch* const search : searches) {
    if (!window.Accepts(0)) RETURN_IF_ERROR(window.Take());
    RETURN_IF_ERROR(window.Add(0, [search, &clock, deadline]() -> RequestWindow::Reply {
      RETURN_IF_ERROR(search->Run(clock, deadline));
      return std::optional<std::string>();
    }));
  }
  while (!window.empty()) RETURN_IF_ERROR(window.Take());
  return OkStatus();
}

}  // namespace

Result<MissingSegments> FindMissingSegments(objects::ObjectStore& store, net::Network& network,
                                            std::span<const LogSurvey> logs,
                                            std::uint64_t limit_nanos) {
  std::vector<HoleSearch> searches;
  for (const LogSurvey& log : logs) {
    if (log.description.source == SourceKind::kBackups) continue;
    for (std::size_t base = 0; base < log.bases.size(); ++base)
      searches.emplace_back(store, log, base);
  }
  std::vector<HoleSearch*> all;
  all.reserve(searches.size());
  for (HoleSearch& search : searches) all.push_back(&search);
  RETURN_IF_ERROR(RunHoleSearches(std::move(all), network, limit_nanos));

  MissingSegments missing;
  const LogSurvey* warned = nullptr;
  for (const HoleSearch& search : searches) {
    missing.holes.insert(missing.holes.end(), search.holes().begin(), search.holes().end());
    if (search.is_complete() || std::exchange(warned, &search.log()) == &search.log()) continue;
    missing.warnings.push_back(fmt::format(
        "{} has too many segments to check that none is missing after {}: run `beach backup "
        "verify`",
        TimelineAndShardText(search.log().description.id), TimeText(search.base().time_ms)));
  }
  return missing;
}

}  // namespace beachdb::archive
