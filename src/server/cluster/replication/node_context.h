// The dependencies that all parts of one Raft group use on one node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>

#include "base/logger.h"
#include "net/network.h"
#include "replication/shared_state.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::cluster {

class ReplicaOutput;
class SharedLinks;
struct ReplicaPools;

using service::kMillisecond;
using service::kSecond;

struct NodeCallbacks {
  std::function<void()> wake_sequencer;
  std::function<void()> wake_readers;          // is called when a barrier has passed or cannot pass
  std::function<void(const Error&)> on_fatal;  // may be empty
  std::function<void(const LogEntry&)> on_applied = {};  // may be empty
  // The Raft loop calls this after a change of the leader, the members, the seal or the state of a
  // replica. It must not block, and may be empty.
  std::function<void()> on_change = {};
};

// The fields do not change once the node's threads have started.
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
  // These fields are set only in a shard's replica.
  SharedLinks* links = nullptr;
  ReplicaOutput* output = nullptr;
  ReplicaPools* pools = nullptr;
  std::uint64_t generation = 0;  // see Member::generation
  // If a split has just created the replica, this is the parent's estimate of the time at that
  // moment. Otherwise it is 0.
  std::uint64_t parent_time_ms = 0;
};

}  // namespace beachdb::cluster
