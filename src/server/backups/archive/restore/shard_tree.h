// Works out which times the logs of a sharded cluster's timeline can restore together. It works on
// surveys, and sends no request.
//
// Lifetime: the surveys must outlive the tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "archive/restore/occurrences.h"
#include "archive/survey.h"
#include "server_base/slots.h"

namespace beachdb::archive {

struct TimeSpan {
  static constexpr std::uint64_t kNoEnd = UINT64_MAX;

  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;  // included; kNoEnd if the span includes the latest state

  friend bool operator==(const TimeSpan&, const TimeSpan&) = default;
};

class ShardTree {
 public:
  // `logs` is the result of SurveyArchive. The tree ignores the logs of other timelines.
  ShardTree(std::span<const LogSurvey> logs, std::uint64_t timeline);

  std::uint64_t timeline() const { return timeline_; }
  const std::map<cluster::ShardNumber, const LogSurvey*>& logs() const { return logs_; }
  bool is_sharded() const { return HasSplit(cluster::kRootShard); }
  // Returns whether the timeline has the log of a descendant.
  bool HasSplit(cluster::ShardNumber shard) const;
  // Returns the shard's log, or null.
  const LogSurvey* Find(cluster::ShardNumber shard) const;
  // Returns a description that has the settings of sharding, or null if none can be read.
  const LogDescription* FindSettings() const;

  // Returns the shards that have not split. They cover each slot once, and some may have no log.
  std::vector<cluster::ShardNumber> Leaves() const;
  // Returns the occurrences of a time in the logs of a shard and its ancestors.
  // FindAlignedOccurrences explains `count`.
  std::vector<Occurrence> OccurrencesOf(cluster::ShardNumber shard, std::uint64_t time_ms,
                                        std::size_t count = 0) const;
  // Returns the highest number of occurrences that any shard has.
  std::size_t CountOccurrences(std::uint64_t time_ms) const;
  // Returns the survey of an imaginary log that can restore the same times as the whole timeline.
  // It has one base for each range. REQUIRES: is_sharded().
  LogSurvey Summary() const;

 private:
  // Returns the times at which all slots of the shard can be restored, from its own log or from
  // those of its descendants. They are sorted, and do not overlap.
  std::vector<TimeSpan> SpansOf(cluster::ShardNumber shard) const;

  std::uint64_t timeline_;
  std::map<cluster::ShardNumber, const LogSurvey*> logs_;
};

template <typename Value>
bool HasShardOrAncestor(const std::map<cluster::ShardNumber, Value>& shards,
                        cluster::ShardNumber shard) {
  for (; shard >= cluster::kRootShard; shard = cluster::ParentOf(shard)) {
    if (shards.contains(shard)) return true;
  }
  return false;
}

// Removes each shard that has an ancestor among the others, so that no slot is covered twice.
template <typename Value>
void DropDescendants(std::map<cluster::ShardNumber, Value>& shards) {
  std::erase_if(shards, [&](const auto& entry) {
    return HasShardOrAncestor(shards, cluster::ParentOf(entry.first));
  });
}

// Returns the surveys in their order, but only the summary for each timeline that is sharded. It
// omits the logs that hold the shards of backups.
std::vector<LogSurvey> SummarizeTimelines(std::span<const LogSurvey> logs);

}  // namespace beachdb::archive
