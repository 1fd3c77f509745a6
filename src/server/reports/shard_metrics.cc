#include "reports/shard_metrics.h"

#include <algorithm>

#include "reports/shard_facts.h"

namespace beachdb::service {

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
