// Bounds the Raft log, and watches the free disk space. An entry is dropped once the database has
// it in a synced table and every member has applied it. For a member that does not answer, the log
// grows to the option raft-log-size. For a live member it grows to kLiveFactor times that size. It
// grows further only for a member that gets on with a snapshot, or whose lag shrinks. For the
// archive, the log grows to the option archive-buffer, if the disk has enough free space. A
// shard's replica keeps a minute of entries for its observers, within its share of raft-log-size.
// For a subscribed observer, the log grows as for a live member.
//
// Only the Raft loop uses this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>

#include "replication/raft/catch_up_meter.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "replication/task_thread.h"

namespace beachdb::cluster {

class LogRetention {
 public:
  static constexpr std::uint64_t kLiveFactor = 8;
  // Each entry counts with at least this size, which bounds the memory for the outline of the log.
  static constexpr std::uint64_t kEntryBytesMin = 512;
  // An entry needs about this much memory. For the archive, the entries may take as much as the
  // option memory, and their limit is never below kArchiveEntriesMin.
  static constexpr std::uint64_t kEntryMemoryBytes = 64;
  static constexpr std::uint64_t kArchiveEntriesMin = 2u << 20;

  LogRetention(const NodeContext& context, RaftGroup& group, const PeerTable& peers,
               TaskThread& housekeeping)
      : context_(context), group_(group), peers_(peers), housekeeping_(housekeeping) {}

  // Drops the entries that are no longer needed, but none after `held_index`, and starts the slow
  // work on the other thread. The loop calls this ten times per second.
  void Sweep(std::optional<std::uint64_t> held_index);

  void KeepForObservers(std::uint64_t after_index) { observed_index_ = after_index; }
  void KeepForSubscribers(std::uint64_t after_index) { subscribed_index_ = after_index; }

  // Returns whether the disk has too little room for the next flushes and log files.
  bool low_on_space() const { return low_on_space_; }

 private:
  std::uint64_t SizeAfter(std::uint64_t index) const;
  // Returns the lowest index from `low` on after which the log has at most `limit` bytes.
  std::uint64_t FirstIndexWithin(std::uint64_t low, std::uint64_t limit) const;
  // Returns the index after which the log is kept for a member, or UINT64_MAX.
  std::uint64_t IndexNeededBy(NodeId member, std::optional<std::uint64_t> held_index);
  // Returns the index after which the log is kept for the archive, or UINT64_MAX.
  std::uint64_t IndexNeededByArchive() const;
  void DoSlowWork(bool flush);

  const NodeContext& context_;
  RaftGroup& group_;
  const PeerTable& peers_;
  TaskThread& housekeeping_;
  std::map<NodeId, CatchUpMeter> meters_;
  std::uint64_t observed_index_ = UINT64_MAX;
  std::uint64_t subscribed_index_ = UINT64_MAX;
  std::atomic<bool> low_on_space_{false};
  Status reported_;  // the latest outcome of the slow work; only the other thread uses it
};

}  // namespace beachdb::cluster
