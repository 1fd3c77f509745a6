#include "archive/restore/latest_state.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "archive/shard_logs.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

ArchiveProblem UnreachedWrites(LogId log, std::uint64_t from_ms, const char* cause) {
  return {"",
          fmt::format("a restore lacks the writes of {} after {}, because {}: wait for its next "
                      "base, and look for a problem in the server's `beach stats`",
                      TimelineAndShardText(log), TimeText(from_ms), cause),
          TimeSpan{from_ms + 1, TimeSpan::kNoEnd}, ArchiveProblem::Kind::kIncomplete};
}

}  // namespace

bool IsInFuture(std::uint64_t time_ms, std::uint64_t now_ms) {
  constexpr std::uint64_t kClockErrorMsMax = 60'000;
  return time_ms > now_ms && time_ms - now_ms > kClockErrorMsMax;
}

std::vector<ArchiveProblem> FindUnreachedWrites(std::span<const LogSurvey> logs,
                                                const TimelinePlan& latest) {
  std::vector<ArchiveProblem> problems;
  bool is_backup = false;
  for (const auto& [shard, plan] : latest.shards) {
    const LogId own = LogOfShard(latest.timeline, shard);
    const std::uint64_t end_ms = plan.survey.EndOf(plan.range);
    is_backup = plan.survey.description.source == SourceKind::kBackups;
    if (plan.survey.description.id != own) {
      problems.push_back(UnreachedWrites(own, end_ms, "it has no usable base"));
    } else if (plan.range.gap) {
      problems.push_back(UnreachedWrites(own, end_ms, "it has a gap there"));
    }
  }
  for (const LogSurvey& other : SummarizeTimelines(logs)) {
    const LogDescription& description = other.description;
    if (description.id.timeline == latest.timeline || description.source == SourceKind::kBackups ||
        !other.bases.empty())
      continue;
    if (is_backup || other.end_ms() > latest.end_ms)
      problems.push_back(UnreachedWrites(description.id, description.created_ms, "it has no base"));
  }
  return problems;
}

std::optional<ArchiveProblem> CheckAgeOfState(const TimelinePlan& latest, std::uint64_t now_ms,
                                              std::uint64_t age_max_ms) {
  const bool is_in_future = IsInFuture(latest.end_ms, now_ms);
  if (!is_in_future && now_ms - std::min(now_ms, latest.end_ms) <= age_max_ms) return std::nullopt;
  const std::string verdict =
      is_in_future ? "is in the future, so its age is unknown: check the clocks"
                   : fmt::format(
                         "is {} s ago, but --max-age allows {} s: check that the server "
                         "gets writes and can store them here",
                         (now_ms - latest.end_ms + 999) / 1000, age_max_ms / 1000);
  return ArchiveProblem{
      "", fmt::format("the latest state is that of {}, which {}", TimeText(latest.end_ms), verdict),
      std::nullopt, ArchiveProblem::Kind::kOutdated};
}

}  // namespace beachdb::archive
