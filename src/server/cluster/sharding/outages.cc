#include "sharding/outages.h"

#include <algorithm>

#include "sharding/shard_map.h"

namespace beachdb::sharding {

// Only new records count, because a fetch that keeps starting again gets nowhere. A voter that lags
// still helps the quorum while it applies entries, but a learner must gain on its leader.
bool Outages::Outage::NoteProgress(const cluster::ReplicaReport& replica,
                                   std::uint64_t commit_index) {
  const std::uint64_t lag = commit_index - std::min(commit_index, replica.applied_index);
  const bool applies = replica.applied_index > applied_index_max &&
                       cluster::TraitsOf(replica.condition).may_take_over;
  const bool is_further =
      replica.snapshot_bytes_done > snapshot_bytes_max || (member.voter ? applies : lag < lag_min);
  snapshot_bytes_max = std::max(snapshot_bytes_max, replica.snapshot_bytes_done);
  applied_index_max = std::max(applied_index_max, replica.applied_index);
  lag_min = std::min(lag_min, lag);
  return is_further;
}

void Outages::Update(const ShardMap& map) {
  // A longer gap means that this node has stood still, which says nothing about the others.
  const std::uint64_t elapsed =
      std::min(map.now() - std::exchange(updated_at_, map.now()), ShardMap::kLiveNanos);
  ForgetFormerMembers(map);
  for (const auto& [number, shard] : map.shards()) {
    const cluster::ReplicaReport* const leader = map.LeaderReportOf(shard);
    if (leader == nullptr) continue;
    for (const cluster::ShardMember& member : shard.members) {
      const cluster::ReplicaReport* const replica = map.ReportOf(shard, member);
      const bool is_heard = replica != nullptr && map.FindNode(member.node)->live;
      if (is_heard && member.voter &&
          cluster::VerdictOf(replica->condition) <= cluster::Verdict::kDegraded) {
        outages_.erase({number, member.node});
        continue;
      }
      const auto [entry, is_new] = outages_.try_emplace({number, member.node}, Outage{member});
      Outage& outage = entry->second;
      const bool is_further = is_heard && outage.NoteProgress(*replica, leader->commit_index);
      outage.nanos = is_new || is_further ? 0 : outage.nanos + elapsed;
    }
  }
}

void Outages::ForgetFormerMembers(const ShardMap& map) {
  std::erase_if(outages_, [&](const auto& entry) {
    const cluster::ShardMember& former = entry.second.member;
    const ShardMap::Shard* const shard = map.FindShard(entry.first.first);
    if (shard == nullptr) return true;
    if (const cluster::ShardMember* const member = shard->Find(former.node))
      return *member != former;
    const ShardMap::Node* const node = map.FindNode(former.node);
    if (!former.voter && node != nullptr && node->live)
      abandoned_[former.node] = {map.now(), entry.second.nanos};
    return true;
  });
  std::erase_if(abandoned_,
                [&](const auto& entry) { return map.FindNode(entry.first) == nullptr; });
}

std::uint64_t Outages::NanosOf(cluster::ShardNumber shard, cluster::NodeId node) const {
  const auto found = outages_.find({shard, node});
  return found == outages_.end() ? 0 : found->second.nanos;
}

Outages::AbandonedLearner Outages::AbandonedOn(cluster::NodeId node) const {
  const auto found = abandoned_.find(node);
  return found == abandoned_.end() ? AbandonedLearner() : found->second;
}

}  // namespace beachdb::sharding
