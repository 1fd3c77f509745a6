#include "sharding/own_report.h"

#include <memory>

#include "sharding/shares.h"

namespace beachdb::sharding {
namespace {

using cluster::ReplicaReport;
using cluster::ShardNumber;

ReplicaReport ReportOfSealedRoot(const cluster::ClusterNode& root) {
  const std::shared_ptr<const cluster::ClusterStatus> status = root.status();
  return {.shard = cluster::kRootShard,
          .state = ReplicaReport::State::kHeld,
          .condition = cluster::Condition::kFit,
          .term = status->term,
          .leader = status->leader,
          .commit_index = status->commit_index,
          .applied_index = status->applied_index,
          .is_sealed = true};
}

// Returns whether the shard may still count this generation of the node among its members.
bool MayBeMember(const ShardMap& map, ShardNumber number, std::uint64_t generation) {
  const ShardMap::Shard* const shard = map.FindShard(number);
  if (shard == nullptr || shard->revision < generation) return true;
  const cluster::ShardMember* const member = shard->Find(map.self());
  return member != nullptr && member->generation == generation;
}

ReplicaReport ReportOfListed(const Holdings& holdings, ShardNumber shard) {
  if (const OpenReplica* const open = holdings.Find(shard)) return open->Report();
  ReplicaReport report{.shard = shard, .generation = holdings.file.GenerationOf(shard)};
  if (!holdings.file.Holds(shard)) {
    report.state = ReplicaReport::State::kDeleted;
    report.condition = cluster::Condition::kRemoved;
  } else if (holdings.damaged.contains(shard)) {
    report.state = ReplicaReport::State::kDiverged;
    report.condition = holdings.missing.contains(shard) ? cluster::Condition::kRemoved
                                                        : cluster::Condition::kDamaged;
  }
  return report;
}

// A member that may yet create the children from its own replica keeps the parent from retiring.
bool AwaitsChildren(const Holdings& holdings, const ShardMap& map, ShardNumber shard) {
  return holdings.file.Holds(shard) && !holdings.split.contains(shard) &&
         MayBeMember(map, shard, holdings.file.GenerationOf(shard)) &&
         ReportOfListed(holdings, shard).state != ReplicaReport::State::kDiverged;
}

}  // namespace

cluster::ShardsReport MakeOwnReport(const ShardingContext& context, const Holdings& holdings,
                                    const ShardMap& map,
                                    const std::set<ShardNumber>& observed_seals) {
  cluster::ShardsReport report{.layout = holdings.file.layout,
                               .retired = map.LatestRetired(),
                               .zone = context.service.settings.zone,
                               .cluster_address = context.cluster_address,
                               .free_bytes = holdings.free_bytes,
                               .replicas_max = ReplicasMax(context.service.settings)};
  if (!map.IsRetired(cluster::kRootShard)) {
    report.replicas.push_back(ReportOfSealedRoot(context.root));
    if (holdings.split.contains(cluster::kRootShard)) report.sealed.push_back(cluster::kRootShard);
  }
  for (const auto& [shard, entry] : holdings.file.shards) {
    if (entry.state == ShardsFile::State::kRetired || map.IsRetired(shard)) continue;
    if (entry.state == ShardsFile::State::kHeld || MayBeMember(map, shard, entry.generation))
      report.replicas.push_back(ReportOfListed(holdings, shard));
  }
  for (const ShardNumber shard : observed_seals) {
    if (!map.IsRetired(shard) && !AwaitsChildren(holdings, map, shard))
      report.sealed.push_back(shard);
  }
  return report;
}

}  // namespace beachdb::sharding
