// The state that the threads of one Raft group share on one node. Thread safety: thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "net/network.h"
#include "raft_store/applied_state.h"
#include "raft_store/entry.h"
#include "replication/forwarding/open_watch.h"
#include "replication/inbox.h"
#include "replication/raft/barriers.h"
#include "replication/shards/link_event.h"
#include "replication/turns/write_hold.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::cluster {

class SharedLinks;

using service::kMillisecond;
using service::kSecond;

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

struct Leadership {
  std::uint64_t term = 0;
  NodeId leader = 0;  // 0 if the node knows no leader in this term

  friend bool operator==(Leadership, Leadership) = default;
};

struct ProposedEntry {
  std::uint64_t term = 0;  // The entry may be appended only in the term in which it was evaluated.
  Payload payload;
};

struct OutgoingMessage {
  static constexpr NodeId kAllMembers = 0;

  NodeId to = kAllMembers;
  std::string bytes;
  // If set, it accounts for the bytes in client-memory until the link has sent them.
  std::shared_ptr<service::Charge> charge = {};
};

// An operator's request, and the place for its result.
struct AdminCall {
  AdminRequest request;
  std::function<void(Result<std::string>)> finish;
};

// Consecutive applied entries of the Raft log, for the archive.
struct LogSlice {
  struct TimedEntry {
    LogEntry entry;
    std::uint64_t system_ms = 0;  // the entry's time by this node's system clock
  };

  LogPosition base;  // of the log
  std::uint64_t applied_index = 0;
  // The list starts with the requested entry, or with the next one if that is the base. It is empty
  // if the requested entry is before the base, or is not applied yet.
  std::vector<TimedEntry> entries = {};
};

struct SliceRequest {
  static constexpr std::uint64_t kLatest = UINT64_MAX;  // stands for the last applied entry

  std::uint64_t first = 0;
  std::function<void(LogSlice)> finish;
};

struct LoopInput {
  std::vector<ProposedEntry> proposals;
  std::vector<OutgoingMessage> messages;
  std::vector<AdminCall> calls;
  std::vector<SliceRequest> slices;

  // Only the root gets these messages, which are for its leader.
  std::vector<std::string> for_leader;
  // Only a shard's replica gets the remaining fields.
  std::vector<LinkEvent> link_events;
  std::vector<ShardStep> steps;
  bool campaign = false;
};

struct PeerEvent {
  enum class What : std::uint8_t {
    kMessage,
    kLinkUp,
    kLinkDown,
    kPeerHangs,  // The peer's engine hangs, so it has closed its clients without telling the
                 // leader.
    kRecovered,  // This node's engine works again. `node` may have dropped its waits.
  };

  What what = What::kMessage;
  NodeId node = 0;
  std::string bytes = {};
};

struct InstalledSnapshot {
  std::shared_ptr<Db> db;
  AppliedState state;
};

// The sequencer handles the fields in this order.
struct SequencerInput {
  std::optional<Leadership> leadership;
  std::vector<PeerEvent> peer_events;
  std::optional<InstalledSnapshot> installed;
  std::vector<LogEntry> committed;
  std::uint64_t wanted_time_ms = 0;  // Reads need a log entry with at least this time.
  bool compare = false;              // An operator has asked for a comparison of all data.
  bool step_time = false;            // An operator has asked to step the time to the system clocks.
  bool timer = false;                // Set ten times per second.
  // The loop repeats these two requests until it sees their entries. They hold only for the current
  // leadership, because only in that term does the loop leave the members unchanged.
  std::optional<Seal> seal;
  bool empties_root = false;
};

// The parts of the node's resources that one group of a sharded node may use. A field that is 0
// stands for the whole of the node's option.
struct GroupShares {
  std::uint64_t raft_log_size = 0;
  std::uint64_t snapshot_rate = 0;
  // The free disk space that all groups of the node need together (see ReserveBytesFor).
  std::uint64_t reserve_bytes = 0;
};

// Returns the free disk space that one group needs for its next flushes and log files.
inline std::uint64_t ReserveBytesFor(std::uint64_t write_buffer, std::uint64_t raft_log_size) {
  return 2 * write_buffer + std::min<std::uint64_t>(raft_log_size / 2, 32u << 20);
}

struct SharedState {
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

  Inbox<LoopInput> loop_inbox;
  Inbox<SequencerInput> sequencer_inbox;
  Barriers barriers;
  WriteHold hold;
  std::atomic<std::uint64_t> wanted_time_ms{0};  // Reads wait for an entry with at least this time.
  std::atomic<std::uint64_t> archived_index{0};  // The archive has the entries up to this index.
  Published<GroupShares> shares;

  // The sequencer writes these fields.
  std::atomic<std::uint64_t> applied_index{0};
  std::atomic<std::uint64_t> applied_term{0};
  std::atomic<std::uint64_t> applied_time_ms{0};
  std::atomic<std::uint32_t> applied_version{0};  // the cluster version
  std::atomic<std::uint64_t> forwards{0};
  ProgressMark sequencer_progress;
  std::atomic<bool> sequencer_awaits_barrier{false};
  Published<Status> apply_error;  // why committed entries cannot be applied at the moment
  std::atomic<std::uint64_t> comparing_index{0};
  Published<Checksum> checksum;
  Published<std::optional<SealRecord>> seal;       // Notify the loop after changing it.
  Published<std::vector<OpenWatch>> open_watches;  // The root adds them before `seal`.

  // The Raft loop writes these fields.
  std::atomic<std::uint64_t> time_offset_micros{0};
  std::atomic<std::uint64_t> system_time_offset_micros{0};
  std::atomic<std::uint64_t> time_term{0};  // the latest term in which this node has kept the time
  std::atomic<std::int64_t> clock_lead_ms{0};  // see LogView::ClockLeadMs
  std::atomic<bool> diverged{false};
  std::atomic<bool> low_on_space{false};
  std::atomic<std::uint64_t> free_bytes{UINT64_MAX};         // on the disk
  std::atomic<std::uint64_t> quorum_free_bytes{UINT64_MAX};  // see PeerTable::QuorumFreeBytes
  std::atomic<std::uint64_t> reserve_bytes{0};  // A node with less free space is low on space.
  ProgressMark loop_progress;
  std::atomic<bool> has_data{false};  // false while joining, and if removed or diverged
  Published<Membership> members;      // the committed ones
  Published<ReplicaReport> report;    // Only a shard's replica has one.

  // NodeStatus writes these fields.
  std::atomic<bool> ready{false};
  std::atomic<bool> unavailable{false};
  Published<Status> availability;  // the reason, while `unavailable` is true
  Published<std::shared_ptr<const ClusterStatus>> status;

  std::atomic<bool> engine_hangs{false};  // The watchdog sets it while the sequencer is blocked.
  std::atomic<bool> handing_over{false};
  std::atomic<bool> stopping{false};
  std::atomic<bool> failed{false};
};

struct NodeCallbacks {
  std::function<void()> wake_sequencer;
  std::function<void()> wake_readers;          // is called when a barrier has passed or cannot pass
  std::function<void(const Error&)> on_fatal;  // may be empty
  std::function<void(const LogEntry&)> on_applied = {};  // may be empty
  // The Raft loop calls this after a change of the leader, the members, the seal or the state of a
  // replica. It must not block, and may be empty.
  std::function<void()> on_change = {};
};

// Holds the dependencies that all parts of a node use. Its fields do not change once the node's
// threads have started.
struct NodeContext {
  std::uint64_t Now() const { return service.clock.MonotonicNanos(); }
  // Reads the monotonic clock from which the cluster's time is derived.
  std::uint64_t TtlNow() const { return ttl_clock.MonotonicNanos(); }
  // Returns for how long a thread may stand still, or a leader may be missing, before that counts.
  std::uint64_t StallNanos() const {
    return std::max(3 * kSecond, 10 * service.settings.election_timeout);
  }

  // These functions return the group's shares of the options raft-log-size and snapshot-rate.
  std::uint64_t LogBytesMax() const {
    const std::uint64_t share = shared.shares.Get().raft_log_size;
    return share != 0 ? share : std::uint64_t{service.settings.raft_log_size};
  }
  std::uint64_t SnapshotRate() const {
    const std::uint64_t share = shared.shares.Get().snapshot_rate;
    return share != 0 ? share : std::uint64_t{service.settings.snapshot_rate};
  }

  // Ends the node's part in the cluster, after an error that it cannot recover from.
  void Fail(const Error& cause) const {
    if (shared.failed.exchange(true)) return;
    if (callbacks.on_fatal) callbacks.on_fatal(cause);
    shard.health.Halt(cause);
    shared.loop_inbox.Notify();
  }

  service::Service& service;
  service::Shard& shard;
  net::Network& network;
  Clock& ttl_clock;
  SharedState& shared;
  NodeId id = 0;
  std::uint64_t process = 0;  // a random number that differs between the node's starts
  Addresses addresses;
  std::uint32_t version = kProtocolVersion;  // see NodeOptions::version
  NodeCallbacks callbacks = {};
  Logger logger = service.logger;  // In a replica, it names the shard in each line.
  // These two fields are set only in a shard's replica.
  SharedLinks* links = nullptr;
  std::uint64_t generation = 0;  // see Member::generation
};

}  // namespace beachdb::cluster
