// Bounds the Raft log, and watches the free disk space. An entry is dropped once the database has
// it in a synced table and every member has applied it. For a member that does not answer, the log
// grows to the option raft-log-size. For a live member it grows to kLiveFactor times that size, and
// it is always kept for a snapshot that is being fetched, or a slow fetch would never catch up.
//
// Only the Raft loop uses this class.
#pragma once

#include <atomic>
#include <cstdint>

#include "replication/peer_table.h"
#include "replication/raft_group.h"
#include "replication/task_thread.h"

namespace beachdb::cluster {

class LogRetention {
 public:
  static constexpr std::uint64_t kLiveFactor = 8;

  LogRetention(const NodeContext& context, RaftGroup& group, const PeerTable& peers,
               TaskThread& housekeeping)
      : context_(context), group_(group), peers_(peers), housekeeping_(housekeeping) {}

  // Drops the entries that are no longer needed, but none after `held_index`, and starts the slow
  // work on the other thread. The loop calls this ten times per second.
  void Sweep(std::uint64_t held_index);

  // Returns whether the disk has too little room for the next flushes and log files.
  bool low_on_space() const { return low_on_space_; }

 private:
  std::uint64_t SizeAfter(std::uint64_t index) const;
  void DoSlowWork(bool flush);

  const NodeContext& context_;
  RaftGroup& group_;
  const PeerTable& peers_;
  TaskThread& housekeeping_;
  std::atomic<bool> low_on_space_{false};
  Status reported_;  // the latest outcome of the slow work; only the other thread uses it
};

}  // namespace beachdb::cluster
