#include "sharding/readiness.h"

#include <algorithm>
#include <memory>
#include <string>

#include "service/time_units.h"
#include "sharding/node_sender.h"

namespace beachdb::sharding {
namespace {

// Returns whether the node says that it does not hear this one. A link that works in only one
// direction still delivers reports and digests for several seconds.
bool IsUnheardBy(const cluster::ClusterStatus& root, cluster::NodeId node) {
  return std::ranges::any_of(root.members, [&](const cluster::MemberStatus& other) {
    return other.member.id == node && other.live && other.report && other.report->health &&
           std::ranges::count(other.report->health->silent_voters, root.self) > 0;
  });
}

}  // namespace

// An election or a split only delays requests, so it must not take the node out of service.
void Readiness::Extend() {
  ready_until_ = context_.Now() + context_.StallNanos();
  is_ready_ = true;
}

void Readiness::OnNotice(cluster::NodeId from, ServingNotice notice) {
  heard_[from] = {notice.slots, context_.Now()};
}

std::uint64_t Readiness::OwnSlots(const cluster::ClusterStatus& root,
                                  const Observers& observers) const {
  std::uint64_t slots = 0;
  for (const auto& [number, shard] : map_.shards()) {
    if (shard.is_sealed) continue;
    const bool serves = shard.leader != 0
                            ? observers.IsReady(number) && !IsUnheardBy(root, shard.leader)
                            : is_ready_ && map_.IsBeingCreated(number);
    if (serves) slots += cluster::SlotsOf(number).size();
  }
  return slots;
}

std::uint64_t Readiness::SlotsServedBy(const cluster::MemberStatus& other) const {
  const ShardMap::Node* const node = map_.FindNode(other.member.id);
  if (node == nullptr || !node->live || node->id == map_.self()) return 0;
  if (const auto notice = heard_.find(node->id); notice != heard_.end())
    return notice->second.slots;
  // Without a recent notice, a node that is ready counts as reaching every leader.
  if (other.report && other.report->health && !other.report->health->ready) return 0;
  std::uint64_t slots = 0;
  for (const auto& [number, shard] : map_.shards()) {
    if (!shard.is_sealed && (shard.leader != 0 || shard.unheard_leader != 0))
      slots += cluster::SlotsOf(number).size();
  }
  return slots;
}

void Readiness::Announce(const cluster::ClusterStatus& root, std::uint64_t slots) {
  const std::uint64_t now = context_.Now();
  if (slots == sent_.slots && now - sent_.at < service::kSecond) return;
  sent_ = {slots, now};
  const std::string encoded = EncodeNodeMessage(ServingNotice{slots});
  for (const cluster::MemberStatus& other : root.members) {
    if (other.member.id != root.self && other.report)
      SendToNode(context_.root.links(), other.member.id, encoded);
  }
}

void Readiness::Update(const Observers& observers) {
  const std::shared_ptr<const cluster::ClusterStatus> root = context_.root.status();
  const std::uint64_t now = context_.Now();
  std::erase_if(heard_,
                [&](const auto& notice) { return now - notice.second.at > context_.StallNanos(); });
  const bool is_removed = root->role == cluster::Role::kRemoved;
  const std::uint64_t slots = is_removed ? 0 : OwnSlots(*root, observers);
  Announce(*root, context_.service.stopping ? 0 : slots);

  const auto serves_more = [&](const auto& other) { return SlotsServedBy(other) > slots; };
  if (slots > 0 && std::ranges::none_of(root->members, serves_more)) Extend();
  is_ready_ = !is_removed && now < ready_until_;
}

}  // namespace beachdb::sharding
