#include "reports/cluster_metrics.h"

#include <cstdint>

#include "reports/cluster_diagnosis.h"
#include "reports/shard_metrics.h"
#include "service/time_units.h"

namespace beachdb::service {

void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all) {
  std::uint64_t voters = 0;
  std::uint64_t live_voters = 0;
  for (const cluster::MemberStatus& member : status.members) {
    voters += member.member.voter ? 1 : 0;
    live_voters += member.member.voter && member.live ? 1 : 0;
  }
  const cluster::ClusterCounters& counters = status.counters;
  const auto add = [&](const char* name, const char* metric, auto value, const char* help) {
    all.push_back({"Replication", name, metric, static_cast<double>(value), help});
  };
  // clang-format off
  add("raft_healthy", "raft_healthy", DiagnoseCluster(status, sharding).healthy,
      "1 if BEACH.CLUSTER STATUS on this node reports a healthy cluster, and 0 otherwise.");
  add("raft_cluster_version", "raft_cluster_version", status.version,
      "Version of the cluster's formats. It rises when all members run a newer release.");
  add("raft_term", "raft_term", status.term,
      "Current Raft term of this node.");
  add("raft_has_leader", "raft_has_leader", status.leader != 0,
      "1 if this node knows a leader, and 0 otherwise.");
  add("raft_is_leader", "raft_is_leader", status.role == cluster::Role::kLeader,
      "1 if this node is the leader, and 0 otherwise.");
  add("raft_clock_lead_seconds", "raft_clock_lead_seconds",
      static_cast<double>(status.clock_lead_ms) / 1000,
      "How far the cluster's time is ahead of the voters' system clocks. Negative if it is behind.");
  add("raft_voters", "raft_voters", voters,
      "Number of voting members of the cluster.");
  add("raft_live_voters", "raft_live_voters", live_voters,
      "Number of voters that this node has heard from within the last second, including itself.");
  add("raft_commit_index", "raft_commit_index", status.commit_index,
      "Index of the last log entry that this node knows to be committed.");
  add("raft_applied_index", "raft_applied_index", status.applied_index,
      "Index of the last log entry that this node has applied to its database.");
  add("raft_log_first_index", "raft_log_first_index", status.log_first_index,
      "Index of the first entry in this node's Raft log.");
  add("raft_log_last_index", "raft_log_last_index", status.log_last_index,
      "Index of the last entry in this node's Raft log.");
  add("raft_log_bytes", "raft_log_bytes", status.log_bytes,
      "Size of this node's Raft log, in bytes.");
  add("raft_log_syncs", "raft_log_syncs_total", counters.log_syncs,
      "Number of syncs of the Raft log.");
  add("raft_log_sync_seconds", "raft_log_sync_seconds_total",
      static_cast<double>(counters.log_sync_nanos) / kSecond,
      "Total time that syncs of the Raft log took, in seconds.");
  add("raft_elections", "raft_elections_total", counters.elections,
      "Number of terms in which this node stood for election.");
  add("raft_leader_changes", "raft_leader_changes_total", counters.leader_changes,
      "Number of changes of leader that this node has seen.");
  add("raft_snapshots_sent", "raft_snapshots_sent_total", counters.snapshots_sent,
      "Number of snapshots that this node sent to other members.");
  add("raft_snapshots_installed", "raft_snapshots_installed_total", counters.snapshots_installed,
      "Number of snapshots that replaced this node's database.");
  add("raft_forwards", "raft_forwards_total", counters.forwards,
      "Number of pipelines of commands that this node forwarded to a leader.");
  // clang-format on
  if (sharding != nullptr) CollectShardingMetrics(*sharding, all);
}

}  // namespace beachdb::service
