#include "archive/listed_ranges.h"

#include <algorithm>

#include "archive/shard_logs.h"

namespace beachdb::archive {

std::vector<RestorableRange> ListedRanges(const LogSurvey& log, std::span<const LogSurvey> others) {
  std::vector<RestorableRange> ranges = log.ranges;
  if (log.steps.empty()) return ranges;
  const LogId id = log.description.id;
  const bool has_split = std::ranges::any_of(others, [id](const LogSurvey& other) {
    const LogId child = other.description.id;
    return child.timeline == id.timeline && IsLogOfChild(child) &&
           cluster::DescendsFrom(child.log, ShardOfLog(id));
  });
  for (RestorableRange& range : ranges) {
    RestorableRange listed = range;
    if (&range != ranges.data() || IsLogOfChild(id))
      listed.from_ms =
          std::ranges::find(log.bases, range.first_base, &BaseSummary::number)->time_ms;
    if (range.gap || has_split) listed.to_ms = log.EndOf(range);
    // A clock that has stayed behind leaves no span between those two states.
    if (listed.from_ms <= listed.to_ms) range = listed;
  }
  return ranges;
}

std::vector<LogSurvey> WithListedRanges(std::span<const LogSurvey> logs) {
  std::vector<LogSurvey> listed(logs.begin(), logs.end());
  for (LogSurvey& log : listed) log.ranges = ListedRanges(log, logs);
  return listed;
}

}  // namespace beachdb::archive
