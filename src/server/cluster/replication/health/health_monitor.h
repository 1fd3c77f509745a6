// Collects the measurements of this node, and determines its condition from them. Only the Raft
// loop uses this class.
#pragma once

#include <cstdint>

#include "replication/health/health_rules.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "replication/raft/snapshot_exchange.h"

namespace beachdb::cluster {

class HealthMonitor {
 public:
  HealthMonitor(const NodeContext& context, const RaftGroup& group, const PeerTable& peers,
                const SnapshotExchange& snapshots)
      : context_(context),
        group_(group),
        peers_(peers),
        snapshots_(snapshots),
        had_leader_at_(context.Now()) {}

  // Measures again. The loop calls this ten times per second, and when the leader changes.
  void Update(Role role, bool awaits_peers);

  // Returns this node's health. NodeStatus decides NodeHealth::ready.
  NodeHealth health() const;
  // Returns whether the node has caught up since its start, and the leader's entries reach its
  // database within the time limit. Otherwise requests would wait for that long.
  bool keeps_up() const { return has_caught_up_ && !delay_.has_backlog(); }
  bool awaits_entries() const { return backlog_.awaits_entries() || delay_.awaits_entries(); }
  bool may_campaign() const;

 private:
  bool HasIntactPeer() const;
  // Returns the median of the sync times that the other voters report, or 0.
  std::uint64_t PeersSyncMicros() const;

  const NodeContext& context_;
  const RaftGroup& group_;
  const PeerTable& peers_;
  const SnapshotExchange& snapshots_;
  BacklogMeter backlog_;
  BacklogMeter delay_{context_.StallNanos()};  // from the append on the leader
  SyncMeter syncs_;
  HealthFacts facts_{.has_leader = false};
  std::uint64_t had_leader_at_;
  bool has_caught_up_ = false;
};

}  // namespace beachdb::cluster
