// Relates the logs of a timeline to the shards of a cluster. "Sharded clusters" in
// docs/internals/formats/archive.md states the rules.
#pragma once

#include <cstdint>

#include "archive/base_record.h"
#include "archive/names.h"
#include "archive/segment.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// The root keeps the log 0, which it has had before the cluster was sharded.
inline LogId LogOfShard(std::uint64_t timeline, cluster::ShardNumber shard) {
  return {timeline, shard == cluster::kRootShard ? 0 : shard};
}
// Returns whether the log is that of a shard other than the root.
inline bool IsLogOfChild(LogId log) {
  return log.log > cluster::kRootShard && cluster::IsShardNumber(log.log);
}
// REQUIRES: the log is 0, or that of a child.
inline cluster::ShardNumber ShardOfLog(LogId log) {
  return log.log == 0 ? cluster::kRootShard : log.log;
}
// REQUIRES: IsLogOfChild(log).
inline LogId ParentLogOf(LogId log) { return LogOfShard(log.timeline, cluster::ParentOf(log.log)); }

// Returns whether the segment is the first one of a log that continues its parent's. It is a gap
// without a time, and ends at the position that the shard's first entry follows.
inline bool IsOrigin(const SegmentHeader& header) {
  return IsLogOfChild(header.log) && header.is_gap() && header.after.position == 0 &&
         header.last_time_ms == 0;
}

// Returns the inherited base of a log, which has no files and stands for the parent's last state.
inline BaseRecord InheritedBase(const SegmentHeader& origin) {
  return {.log = origin.log, .number = 1, .position = origin.last.position, .files = {}};
}
inline bool IsInherited(const BaseRecord& record) {
  return IsLogOfChild(record.log) && record.number == 1 && record.files.empty();
}

}  // namespace beachdb::archive
