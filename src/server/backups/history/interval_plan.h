// Chooses the bases and the logs that lead to both ends of an interval. It sends no request.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "archive/restore/timeline_plan.h"
#include "history/key_matcher.h"
#include "history/reading.h"

namespace beachdb::history {

// The part of one log that a query reads.
struct LogSpan {
  const archive::LogSurvey* survey = nullptr;
  archive::BaseSummary start;
  Ownership owner;                 // of the keys that the query needs from this log
  bool precedes_interval = false;  // The interval starts in the logs of descendants.
  // Each plan is set if that end of the interval lies in this log.
  const archive::RestorePlan* from = nullptr;
  const archive::RestorePlan* to = nullptr;
};

// A shard at the end of the interval.
struct FinalShard {
  Ownership owner;
  std::vector<cluster::ShardNumber> logs;  // that lead to it from the base, oldest first
};

// One base with files, and the logs that continue it. It has several logs after a split.
struct Family {
  const LogSpan& root() const { return logs.begin()->second; }

  std::map<cluster::ShardNumber, LogSpan> logs;  // A parent precedes its children.
  std::vector<FinalShard> shards;
  // Each time is set if that end of the interval was given as a time.
  std::optional<std::uint64_t> from_ms;
  std::optional<std::uint64_t> to_ms;
};

// The families point into the two plans, and into the survey of the Reading.
struct IntervalPlan {
  std::unique_ptr<const archive::TimelinePlan> from;
  std::unique_ptr<const archive::TimelinePlan> to;
  std::vector<Family> families;
};

// Returns the plan for the shards that can hold a matching key. Returns kInvalidArgument unless
// the archive has all of their writes in the interval.
Result<IntervalPlan> PlanInterval(Reading& reading, const Interval& interval,
                                  const KeyMatcher& matcher);

// Returns the plan, or that of the ancestor whose base has the files.
const archive::RestorePlan& PlanWithFiles(const archive::RestorePlan& plan);

Error ReversedInterval();
Error GapInInterval(std::uint64_t begin_ms);

}  // namespace beachdb::history
