#include "reports/cluster_metrics.h"

#include <algorithm>

#include "reports/cluster_diagnosis.h"
#include "reports/shard_facts.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

// Appends the metrics without labels that only a sharded cluster has.
void CollectShardingMetrics(const cluster::ShardingStatus& status,
                            std::vector<ExportedMetric>& all) {
  const std::vector<ShardFacts> shards = FactsOfShards(status);
  const NodeShare share = ShareOf(shards, status.self);
  const auto count = [&](auto predicate) { return std::ranges::count_if(shards, predicate); };
  const auto add = [&](const char* name, auto value, const char* help) {
    all.push_back({"Replication", name, name, static_cast<double>(value), help});
  };
  // clang-format off
  add("shards", count([](const ShardFacts& s) { return !s.shard->is_sealed; }),
      "Number of shards of the cluster.");
  add("shards_without_leader", count([](const ShardFacts& s) { return s.state == "no-leader"; }),
      "Number of shards whose leader this node does not hear.");
  add("shards_degraded", count([](const ShardFacts& s) { return s.is_degraded; }),
      "Number of shards that have fewer working voters than they should have.");
  add("shards_changing", count([](const ShardFacts& s) { return s.is_changing; }),
      "Number of shards that are splitting, moving or purging.");
  add("shards_blocked", status.blocked_shards,
      "Number of shards that need a split or another replica, which a limit prevents.");
  add("shards_balanced", status.is_balanced,
      "1 if the balancer has nothing to do and no change is in progress, and 0 otherwise.");
  add("shards_held", share.replicas,
      "Number of shards of which this node has a replica.");
  add("shards_led", share.leaderships,
      "Number of shards that this node leads.");
  // clang-format on
}

}  // namespace

void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all) {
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
  add("raft_voters", "raft_voters", status.voters(),
      "Number of voting members of the cluster.");
  add("raft_live_voters", "raft_live_voters", status.live_voters(),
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

std::vector<ShardMetric> CollectShardMetrics(const cluster::ShardingStatus& status) {
  ShardMetric has_leader{"shard_has_leader",
                         "1 if this node hears a leader of the shard, and 0 otherwise."};
  ShardMetric voters{"shard_working_voters",
                     "Number of the shard's voters that this node hears and that have valid data."};
  ShardMetric is_leader{"shard_is_leader",
                        "1 if this node's replica leads the shard, and 0 otherwise."};
  ShardMetric bytes{"shard_bytes", "Size of this node's replica of the shard, in bytes."};
  ShardMetric keys{"shard_keys", "Estimated number of keys in this node's replica of the shard."};
  ShardMetric commands{"shard_commands_per_second",
                       "Recent rate of the commands that run on this node's replica of the shard."};
  ShardMetric lag{"shard_lag_entries",
                  "Number of committed log entries that this node's replica has not applied."};
  for (const ShardFacts& facts : FactsOfShards(status)) {
    if (facts.shard->is_sealed) continue;
    const auto add = [&](ShardMetric& metric, auto value) {
      metric.samples.emplace_back(facts.shard->number, static_cast<double>(value));
    };
    add(has_leader, facts.shard->leader != 0);
    add(voters, facts.working_voters);
    const ReplicaFacts* own = facts.On(status.self);
    if (own == nullptr || own->report == nullptr) continue;
    const cluster::ReplicaReport& report = *own->report;
    add(is_leader, facts.shard->leader == status.self);
    add(bytes, report.bytes);
    add(keys, report.keys);
    add(commands, report.commands_per_second);
    // The indexes of a shard start far above 0, so an empty replica has no meaningful lag.
    if (report.state == cluster::ReplicaReport::State::kHeld)
      add(lag, facts.commit_index - std::min(facts.commit_index, report.applied_index));
  }
  return {has_leader, voters, is_leader, bytes, keys, commands, lag};
}

}  // namespace beachdb::service
