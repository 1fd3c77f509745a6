#include "sharding/leader_duties.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "service/time_units.h"
#include "sharding/node_sender.h"

namespace beachdb::sharding {
namespace {

using cluster::ReplicaReport;
using cluster::ShardMember;

// The balancer and the operator's request both repeat a step sooner.
constexpr std::uint64_t kSplitRequestNanos = 7 * service::kSecond;
constexpr std::uint64_t kPrepareInterval = 500 * service::kMillisecond;

}  // namespace

void LeaderDuties::OnStep(const Holdings& holdings, const cluster::ShardStep& step) {
  const OpenReplica* const open = holdings.Find(step.shard);
  // The children of a split change no members until their parent is retired.
  if (open == nullptr || !map_.IsRetired(cluster::ParentOf(step.shard))) return;
  if (step.what != cluster::ShardStep::What::kSplit) return open->replica().Request(step);
  if (!cluster::CanSplit(step.shard)) return;
  Split& split = splits_[step.shard];
  split.step = step;
  split.expires_at = map_.now() + kSplitRequestNanos;
}

void LeaderDuties::SendNotices(const Holdings& holdings, cluster::NodeId node) {
  const ShardMap::Node* const sender = map_.FindNode(node);
  if (sender == nullptr) return;
  for (const ReplicaReport& replica : sender->report.replicas) {
    const OpenReplica* const open = holdings.Find(replica.shard);
    if (open != nullptr && replica.state != ReplicaReport::State::kDeleted &&
        open->replica().HasRemoved(node, replica.generation))
      SendToNode(links_, node, EncodeNodeMessage(RemovalNotice{replica.shard, replica.generation}));
  }
}

void LeaderDuties::Advance(const Holdings& holdings) {
  for (auto split = splits_.begin(); split != splits_.end();)
    split = AdvanceSplit(holdings, split->second) ? std::next(split) : splits_.erase(split);
  CampaignInChildren(holdings);
}

bool LeaderDuties::AdvanceSplit(const Holdings& holdings, Split& split) {
  const OpenReplica* const open = holdings.Find(split.step.shard);
  const ShardMap::Shard* const shard = map_.FindShard(split.step.shard);
  if (open == nullptr || shard == nullptr || shard->is_sealed || shard->leader != map_.self() ||
      shard->revision != split.step.revision || map_.now() >= split.expires_at)
    return false;
  if (!open->shard().is_purged) return true;
  if (map_.now() >= split.ask_at) {
    split.ask_at = map_.now() + kPrepareInterval;
    const std::string request = EncodeNodeMessage(PrepareSplit{shard->number});
    for (const ShardMember& member : shard->members) SendToNode(links_, member.node, request);
  }
  const bool all_are_prepared = std::ranges::all_of(shard->members, [&](const ShardMember& member) {
    const ReplicaReport* const replica = map_.ReportOf(*shard, member);
    return member.voter && replica != nullptr && map_.FindNode(member.node)->live &&
           replica->state == ReplicaReport::State::kHeld && replica->is_prepared;
  });
  if (all_are_prepared) open->replica().Request(split.step);
  return !all_are_prepared;
}

// A member drops the requests for its vote until it has created the child, so the campaign is
// repeated for each member that appears. The election timeout covers a parent without a leader.
void LeaderDuties::CampaignInChildren(const Holdings& holdings) {
  std::erase_if(campaigns_, [this](const auto& entry) {
    return map_.IsRetired(cluster::ParentOf(entry.first));
  });
  for (const auto& [number, open] : holdings.open) {
    const ShardMap::Shard* const parent = map_.FindShard(cluster::ParentOf(number));
    const ShardMap::Shard* const child = map_.FindShard(number);
    if (parent == nullptr || child == nullptr || parent->leader != map_.self() ||
        child->leader != 0 || child->has_committed)
      continue;
    const auto started = static_cast<std::size_t>(
        std::ranges::count_if(child->members, [&](const ShardMember& member) {
          const ReplicaReport* const replica = map_.ReportOf(*child, member);
          return member.node != map_.self() && replica != nullptr &&
                 replica->state == ReplicaReport::State::kHeld;
        }));
    if (started <= campaigns_[number]) continue;
    campaigns_[number] = started;
    open->replica().Campaign();
  }
}

}  // namespace beachdb::sharding
