// Owns the cluster's time on this node. It feeds the clock of cluster_clock.h with log entries and
// the peers' reports, publishes it to the other threads, and has the leader log the time when a
// read needs that. It also publishes the clock of date_clock.h.
//
// Only the Raft loop uses this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "replication/messages.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "replication/task_thread.h"
#include "replication/time/cluster_clock.h"

namespace beachdb::cluster {

class TimeKeeper {
 public:
  // A sleeping group corrects its time only if it differs by more than this. It must be woken when
  // this node's system clock has moved by more than this against the monotonic clock.
  static constexpr std::int64_t kRestErrorMsMax = 10;

  TimeKeeper(const NodeContext& context, RaftGroup& group, PeerTable& peers,
             TaskThread& housekeeping);

  // Returns the part of this node's report to `peer` that concerns time.
  ClockReport ReportFor(NodeId peer) const;
  void OnReport(NodeId from, const NodeReport& report, const ClockReport& clock);
  // Forgets the peer's monotonic clock, because its machine may have restarted.
  void OnLinkUp(NodeId peer);
  void OnRequest(const TimeRequest& request) const;

  // Follows the log, and passes on the requests of reads. The loop calls this in each iteration.
  void Advance();
  // Compares the time with the system clocks. The loop calls this ten times per second.
  void Sweep();
  // Returns whether SteerAlone can make any correction that is due, and CLOCK is up to date.
  bool IsAtRest() const;
  // Returns whether this node leads with a time that is behind, as after each split or restart.
  bool IsBehind() const { return group_.leads() && difference_ms_ > kRestErrorMsMax; }
  // Takes the place of Sweep while the group sleeps and IsBehind. It uses the latest comparison.
  void SteerAlone();

  void Describe(ClusterStatus& status) const;

 private:
  // The latest report of one peer. The times are in milliseconds.
  struct Peer {
    std::uint64_t received_at = 0;  // on this node's monotonic clock
    std::uint64_t sent_after = 0;   // on this node's monotonic clock; 0 if it is unknown
    std::uint64_t sent_at = 0;      // on the peer's monotonic clock; 0 if it is unknown
    std::uint64_t wall_ms = 0;
    TimeEstimate estimate;
  };

  std::uint64_t WallMs() const { return context_.ttl_clock.WallMicros() / 1000; }
  std::uint64_t MonotonicMs() const { return context_.TtlNow() / kMillisecond; }
  // Returns whether this node leads, and has determined the time in its term.
  bool keeps_time() const;
  std::uint64_t EstimateTimeAtStart();
  void TakeOver();
  void RequestEntry();
  std::optional<ClockInterval> IntervalOf(NodeId node) const;
  // Publishes how the system clocks differ from the time. Returns false if too few are known.
  bool CompareClocks();
  void PublishDate(const std::vector<ClockInterval>& clocks);
  // Returns the number that the file CLOCK should get, if it is outdated.
  std::optional<std::int64_t> OffsetToStore() const;
  void StoreSystemClock();

  const NodeContext& context_;
  RaftGroup& group_;
  PeerTable& peers_;
  TaskThread& housekeeping_;
  std::atomic<std::int64_t> stored_ahead_ms_{0};  // the number in the file CLOCK
  std::uint64_t store_again_at_ = 0;
  Status store_outcome_;  // Only the housekeeping thread uses it.
  ClusterClock clock_;
  std::map<NodeId, Peer> reports_;
  std::int64_t difference_ms_ = 0;  // see AgreedDifferenceMs
  bool has_date_ = false;           // The clocks of a majority have been known.

  // A request for an entry is repeated after another entry has arrived, or after a while.
  std::uint64_t requested_at_index_ = 0;
  std::uint64_t request_again_at_ = 0;
};

}  // namespace beachdb::cluster
