// The state that the threads of one Raft group share on one node, grouped by the thread that writes
// it. Any thread may read any field. An observer has only one thread, which writes all groups.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "replication/forwarding/open_watch.h"
#include "replication/inbox.h"
#include "replication/thread_inputs.h"
#include "replication/turns/write_hold.h"

namespace beachdb::cluster {

// Tracks the read barriers of one node. A barrier is first requested. It is confirmed once a leader
// has named a commit index in a round that began after the request, and it has passed once this
// node has applied that index. Thread safety: thread-safe.
class Barriers {
 public:
  std::uint64_t Request() { return ++requested_; }
  std::uint64_t requested() const { return requested_; }
  bool HasPassed(std::uint64_t barrier) const { return passed_ >= barrier; }

  // Confirm and NoteApplied return whether any barrier has passed because of the call. Confirm
  // covers all barriers up to `barrier`.
  bool Confirm(std::uint64_t barrier, std::uint64_t index) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    confirmed_.push_back({barrier, index});
    return Pass();
  }
  bool NoteApplied(std::uint64_t index) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    applied_ = index;
    return Pass();
  }

 private:
  struct Confirmed {
    std::uint64_t barrier;
    std::uint64_t index;
  };

  bool Pass() REQUIRES(mu_) {
    const std::uint64_t before = passed_;
    for (; !confirmed_.empty() && confirmed_.front().index <= applied_; confirmed_.pop_front())
      passed_ = confirmed_.front().barrier;
    return passed_ != before;
  }

  std::atomic<std::uint64_t> requested_{0};
  std::atomic<std::uint64_t> passed_{0};
  Mutex mu_;
  std::uint64_t applied_ GUARDED_BY(mu_) = 0;
  std::deque<Confirmed> confirmed_ GUARDED_BY(mu_);
};

// A value that one thread replaces and others copy.
template <typename T>
class Published {
 public:
  void Set(T value) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    value_ = std::move(value);
  }
  T Get() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return value_;
  }
  T Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return std::exchange(value_, {});
  }

 private:
  mutable Mutex mu_;
  T value_ GUARDED_BY(mu_){};
};

// Shows the watchdog that a thread makes progress.
struct ProgressMark {
  // Ends one step of the thread. The next one may take `nanos` longer than usual.
  void Advance(std::uint64_t nanos = 0) {
    ++steps;
    allowed_nanos = nanos;
  }

  std::atomic<std::uint64_t> steps{0};
  std::atomic<std::uint64_t> allowed_nanos{0};
};

// The parts of the node's resources that one group of a sharded node may use. A field that is 0
// stands for the whole of the node's option.
struct GroupShares {
  std::uint64_t raft_log_size = 0;
  std::uint64_t snapshot_rate = 0;
  // The free disk space that all groups of the node need together (see low_space.h).
  std::uint64_t reserve_bytes = 0;
};

// Says whether the node lets a replica sleep (see shards/replica_sleep.h).
enum class SleepPermit : std::uint8_t {
  kDenied,
  kGranted,
  kLeaderIsSilent,  // It is denied, and the leader's node has been silent for an election timeout.
};

// The sequencer writes these fields.
struct SequencerState {
  std::atomic<std::uint64_t> applied_index{0};
  std::atomic<std::uint64_t> written_index{0};  // of the last applied entry that has a batch
  std::atomic<std::uint64_t> applied_term{0};
  std::atomic<std::uint64_t> applied_time_ms{0};
  std::atomic<std::uint64_t> forwards{0};
  ProgressMark progress;
  std::atomic<bool> awaits_barrier{false};
  Published<Status> apply_error;  // why committed entries cannot be applied at the moment
  Published<std::optional<SealRecord>> seal;       // Notify the loop after changing it.
  Published<std::vector<OpenWatch>> open_watches;  // The root adds them before `seal`.
};

// The Raft loop writes these fields.
struct RaftLoopState {
  // Returns this node's estimate of the cluster's time at `now` (see NodeContext::TtlNow).
  std::uint64_t ClusterMs(std::uint64_t now) const {
    return (now / 1000 + time_offset_micros) / 1000;
  }
  // Returns the time of the voters' system clocks if the cluster's time is far behind them, and
  // otherwise 0.
  std::uint64_t SystemMs(std::uint64_t now) const {
    const std::uint64_t offset = system_time_offset_micros;
    return offset == 0 ? 0 : (now / 1000 + offset) / 1000;
  }
  // Returns the time by the system clocks of a majority (see time/date_clock.h). Until the node has
  // compared them, it is the time by its own.
  std::uint64_t DateMs(std::uint64_t now) const { return (now / 1000 + date_offset_micros) / 1000; }

  std::atomic<std::uint64_t> time_offset_micros{0};
  std::atomic<std::uint64_t> date_offset_micros{0};
  std::atomic<std::uint64_t> system_time_offset_micros{0};
  std::atomic<std::uint64_t> time_term{0};  // the latest term in which this node has kept the time
  std::atomic<std::int64_t> clock_lead_ms{0};  // see LogView::ClockLeadMs
  std::atomic<bool> is_asleep{false};
  std::atomic<bool> diverged{false};
  std::atomic<bool> low_on_space{false};
  std::atomic<std::uint64_t> free_bytes{UINT64_MAX};         // on the disk
  std::atomic<std::uint64_t> quorum_free_bytes{UINT64_MAX};  // see PeerTable::QuorumFreeBytes
  std::atomic<std::uint64_t> reserve_bytes{0};  // A node with less free space is low on space.
  ProgressMark progress;
  Published<Membership> members;    // the committed ones
  Published<ReplicaReport> report;  // Only a shard's replica has one.
};

// NodeStatus writes these fields, on the Raft loop's thread, or on the watchdog's if the loop
// hangs.
struct ServingState {
  std::atomic<bool> has_data{false};  // false while joining, and if removed or diverged
  std::atomic<bool> ready{false};
  std::atomic<bool> unavailable{false};
  Published<Status> availability;  // the reason, while `unavailable` is true
  Published<std::shared_ptr<const ClusterStatus>> status;
};

// The sequencer begins a comparison of the replicas, and the thread of ReplicaChecksums ends it.
struct ComparisonState {
  std::atomic<std::uint64_t> index{0};  // the entry of the latest comparison; 0 if it has failed
  Published<Checksum> checksum;
};

struct SharedState {
  // Several threads change these fields.
  Inbox<LoopInput> loop_inbox;
  Inbox<SequencerInput> sequencer_inbox;
  Barriers barriers;
  WriteHold hold;
  std::atomic<std::uint64_t> wanted_time_ms{0};  // Reads wait for an entry with at least this time.
  std::atomic<bool> failed{false};               // see NodeContext::Fail

  SequencerState sequencer;
  RaftLoopState loop;
  ServingState serving;
  ComparisonState comparison;

  std::atomic<bool> engine_hangs{false};  // The watchdog sets it while the sequencer is blocked.
  std::atomic<bool> log_hangs{false};     // It sets this one while the Raft loop is blocked.
  std::atomic<std::uint64_t> archived_index{0};  // The archiver sets it to its last stored entry.
  // The owner of the group writes these fields, through GroupNode.
  Published<GroupShares> shares;
  std::atomic<SleepPermit> sleep_permit{SleepPermit::kDenied};
  std::atomic<bool> needs_second_voter{false};  // see Replica::RequireSecondVoter
  std::atomic<bool> handing_over{false};
  std::atomic<bool> stopping{false};
};

}  // namespace beachdb::cluster
