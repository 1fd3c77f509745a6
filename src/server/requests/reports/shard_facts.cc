#include "reports/shard_facts.h"

#include <algorithm>

#include "service/service.h"

namespace beachdb::service {
namespace {

using cluster::ReplicaReport;
using cluster::ShardingStatus;

std::string_view ReplicaStateOf(const ShardingStatus::Node* node, const ReplicaFacts& replica) {
  using enum ReplicaReport::State;
  if (node == nullptr || !node->live) return "silent";
  const ReplicaReport::State state = replica.report == nullptr ? kEmpty : replica.report->state;
  if (state == kDeleted) return "missing";
  if (state == kDiverged)
    return replica.report->condition == cluster::Condition::kRemoved ? "missing" : "diverged";
  if (state == kEmpty || replica.report->snapshot_bytes > 0) return "snapshot";
  if (VerdictOf(replica.report->condition) == cluster::Verdict::kStuck) return "stuck";
  return replica.member.voter ? "live" : "learner";
}

ReplicaFacts FactsOfReplica(const ShardingStatus& status, cluster::ShardNumber shard,
                            const cluster::ShardMember& member) {
  ReplicaFacts replica{.member = member};
  const ShardingStatus::Node* node = FindShardedNode(status, member.node);
  if (node != nullptr) {
    for (const ReplicaReport& report : node->report.replicas) {
      if (report.shard == shard && report.generation == member.generation) replica.report = &report;
    }
  }
  replica.state = ReplicaStateOf(node, replica);
  return replica;
}

ShardFacts FactsOfShard(const ShardingStatus& status, const ShardingStatus::Shard& shard,
                        std::size_t voters_wanted) {
  ShardFacts facts{.shard = &shard};
  const ReplicaReport* model = nullptr;
  bool is_prepared = false;
  for (const cluster::ShardMember& member : shard.members) {
    const ReplicaFacts& replica =
        facts.replicas.emplace_back(FactsOfReplica(status, shard.number, member));
    facts.voters += member.voter ? 1 : 0;
    facts.working_voters += replica.state == "live" ? 1 : 0;
    if (replica.report == nullptr) continue;
    if (model == nullptr || replica.report->bytes > model->bytes) model = replica.report;
    facts.commit_index = std::max(facts.commit_index, replica.report->commit_index);
    if (replica.state == "silent") continue;
    facts.commands_per_second += replica.report->commands_per_second;
    is_prepared = is_prepared || replica.report->is_prepared;
  }
  if (const ReplicaFacts* leader = facts.On(shard.leader); leader != nullptr && leader->report)
    model = leader->report;
  if (model != nullptr) {
    facts.databases = model->databases;
    facts.bytes = model->bytes;
    facts.keys = model->keys;
  }
  const bool is_moving = shard.members.size() > std::min(facts.voters, voters_wanted);
  const bool is_purging = model != nullptr && !model->is_purged;
  facts.is_degraded = !shard.is_sealed && facts.working_voters < voters_wanted;
  facts.is_changing = shard.is_sealed || is_prepared || is_moving || is_purging;
  facts.state = shard.is_sealed     ? "sealed"
                : shard.leader == 0 ? "no-leader"
                : facts.is_degraded ? "degraded"
                : is_prepared       ? "splitting"
                : is_moving         ? "moving"
                : is_purging        ? "purging"
                                    : "ok";
  return facts;
}

}  // namespace

std::shared_ptr<const ShardingStatus> ShardingStatusOf(const Service& service) {
  return service.sharding == nullptr ? nullptr : service.sharding->status();
}

const ReplicaFacts* ShardFacts::On(cluster::NodeId node) const {
  const auto found = std::ranges::find_if(
      replicas, [node](const ReplicaFacts& replica) { return replica.member.node == node; });
  return found == replicas.end() ? nullptr : &*found;
}

const ShardingStatus::Node* FindShardedNode(const ShardingStatus& status, cluster::NodeId id) {
  const auto found = std::ranges::find(status.nodes, id, &ShardingStatus::Node::id);
  return found == status.nodes.end() ? nullptr : &*found;
}

std::vector<ShardFacts> FactsOfShards(const ShardingStatus& status) {
  const std::size_t voters_wanted =
      std::min<std::size_t>(status.settings.replicas, status.nodes.size());
  std::vector<ShardFacts> shards;
  for (const ShardingStatus::Shard& shard : status.shards) {
    if (shard.number != cluster::kRootShard)
      shards.push_back(FactsOfShard(status, shard, voters_wanted));
  }
  return shards;
}

NodeShare ShareOf(const std::vector<ShardFacts>& shards, cluster::NodeId node) {
  NodeShare share;
  for (const ShardFacts& facts : shards) {
    const ReplicaFacts* replica = facts.On(node);
    if (replica == nullptr || facts.shard->is_sealed) continue;
    ++share.replicas;
    share.leaderships += facts.shard->leader == node ? 1 : 0;
    if (replica->report == nullptr) continue;
    share.bytes += replica->report->bytes;
    if (replica->state != "silent")
      share.commands_per_second += replica->report->commands_per_second;
  }
  return share;
}

}  // namespace beachdb::service
