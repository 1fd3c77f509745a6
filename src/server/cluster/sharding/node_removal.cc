#include "sharding/node_removal.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "replication/membership/admin_calls.h"
#include "service/errors.h"
#include "sharding/balancer.h"
#include "sharding/balancer_survey.h"

namespace beachdb::sharding {
namespace {

using cluster::IdText;
using cluster::MemberStatus;
using cluster::NodeId;
using cluster::ResolveMember;
using service::InvalidArgument;

// Returns whether another member has reported that it hears the node. Reports name only voters.
bool IsHeardByOthers(const cluster::ClusterStatus& status, const cluster::Member& node) {
  return node.voter && std::ranges::any_of(status.members, [&](const MemberStatus& other) {
           return other.live && other.member.voter && other.report && other.report->health &&
                  std::ranges::count(other.report->health->silent_voters, node.id) == 0;
         });
}

// Returns an obstacle if no shard has advanced for a while, counted from `since`. All shards count,
// because a node takes part in one snapshot or split at a time.
std::string ObstacleToMoves(const ShardMap& map, std::uint64_t since) {
  for (const auto& [number, shard] : map.shards()) {
    since = std::max(since, shard.is_sealed ? shard.sealed_since + ShardMap::kRetirementNanos
                                            : shard.members_since);
    for (const cluster::ShardMember& member : shard.members) {
      if (!member.voter && shard.leader != 0)
        since = std::max(since, map.now() - map.outages().NanosOf(number, member.node));
    }
  }
  return map.now() < since + Survey::kStalledNanos ? "" : "no replica is moving";
}

}  // namespace

Status NodeRemoval::ConfirmLoss(NodeId node, const std::string& consequence) const {
  // The members notice a failure at slightly different times.
  const std::uint64_t agreed_at = context_.Now() + context_.StallNanos();
  return call_.Await(kNothingHasChanged, [&]() -> Result<Progress> {
    const std::shared_ptr<const cluster::ClusterStatus> status = context_.root.status();
    const auto lost = std::ranges::find(status->members, node,
                                        [](const MemberStatus& one) { return one.member.id; });
    if (lost == status->members.end())
      return Progress{context_.root.members().Find(node) == nullptr, "the status is outdated"};
    const bool is_late = context_.Now() >= agreed_at;
    // Right after this node's start, a live member may not have reported yet.
    if (!lost->live && !IsHeardByOthers(*status, lost->member))
      return Progress{.is_done = lost->report.has_value() || is_late};
    if (!is_late) return Progress{};
    return InvalidArgument(fmt::format("node {} is alive, and {}", IdText(node), consequence));
  });
}

Status NodeRemoval::AwaitSuccessor(NodeId node) const {
  const std::uint64_t deadline = context_.Now() + call_.TimeoutNanos();
  return call_.Await(kNothingHasChanged, [&]() -> Result<Progress> {
    const cluster::Membership members = context_.root.members();
    if (members.Find(node) == nullptr || members.IsLeaving(node)) return Progress{.is_done = true};
    const auto others = static_cast<std::size_t>(
        std::ranges::count_if(members.members, [&](const cluster::Member& member) {
          return member.voter && member.id != node && !members.IsLeaving(member.id);
        }));
    const std::shared_ptr<const ShardMap> map = call_.map();
    // A smaller cluster normally has an odd number of voters, which then includes the new one.
    Status ready = CheckDrain(*map, node);
    if (others < map->settings().replicas && others % 2 == 0) {
      ready = InvalidArgument(fmt::format(
          "no new node has joined to replace node {0}; start one with --cluster join first, or "
          "shrink the cluster with: beach cluster remove {0}",
          IdText(node)));
    }
    if (!ready.ok() && context_.Now() > deadline) return ready.error();
    return Progress{.is_done = ready.ok()};
  });
}

Status NodeRemoval::Drain(NodeId node) const {
  return call_.ChangeSettings([&](cluster::ShardingSettings& settings) -> Status {
    const cluster::Membership members = context_.root.members();
    if (members.Find(node) == nullptr || members.IsLeaving(node)) return OkStatus();
    // The map may not show another request's draining node yet.
    ShardMap map = *call_.map();
    map.SetRoot(members, map.now());
    map.Refresh(map.now());
    RETURN_IF_ERROR(CheckDrain(map, node));
    settings.draining.push_back(node);
    return OkStatus();
  });
}

Status NodeRemoval::Ban(NodeId node) const {
  RETURN_IF_ERROR(ConfirmLoss(
      node,
      "--force would discard its replicas; remove it without --force, which moves them first"));
  return call_.ChangeSettings([node](cluster::ShardingSettings& settings) {
    if (std::ranges::count(settings.banned, node) == 0) settings.banned.push_back(node);
    return OkStatus();
  });
}

Status NodeRemoval::AwaitRemoval(NodeId node) const {
  const std::uint64_t began_at = context_.Now();
  return call_.Await(kContinuesByItself, [&]() -> Result<Progress> {
    const std::shared_ptr<const cluster::ClusterStatus> status = context_.root.status();
    const cluster::Membership members = context_.root.members();
    if (members.Find(node) == nullptr ||
        (node == status->self && status->role == cluster::Role::kRemoved))
      return Progress{.is_done = true};
    if (!members.IsLeaving(node)) {
      return InvalidArgument(
          fmt::format("the removal was cancelled, and node {} stays a member", IdText(node)));
    }
    if (status->leader == 0) return Progress{.obstacle = "the root has no leader"};
    const std::shared_ptr<const ShardMap> map = call_.map();
    if (request_.force || IsDrained(*map, node))
      return Progress{.obstacle = "the root has not removed the node"};
    for (const auto& [number, shard] : map->shards()) {
      if (shard.Find(node) != nullptr && shard.leader == 0)
        return Progress{.obstacle = ObstacleIn(*map, number)};
    }
    return Progress{.obstacle = ObstacleToMoves(*map, began_at)};
  });
}

Status NodeRemoval::AwaitRepairs() const {
  const std::uint64_t began_at = context_.Now();
  return call_.Await(kContinuesByItself, [&]() -> Result<Progress> {
    const std::shared_ptr<const ShardMap> map = call_.map();
    const cluster::Membership root = context_.root.members();
    const auto wanted = std::min<std::int64_t>(
        map->settings().replicas, std::ranges::count_if(root.members, [&](const auto& member) {
          return member.voter && !root.IsLeaving(member.id);
        }));
    const auto is_former = [&](const cluster::ShardMember& member) {
      return root.Find(member.node) == nullptr;
    };
    for (const auto& [number, shard] : map->shards()) {
      if (shard.is_sealed) continue;
      if (shard.leader == 0) return Progress{.obstacle = ObstacleIn(*map, number)};
      if (std::ranges::any_of(shard.members, is_former) ||
          std::ranges::count_if(shard.members, &cluster::ShardMember::voter) < wanted)
        return Progress{.obstacle = ObstacleToMoves(*map, began_at)};
    }
    return Progress{.is_done = true};
  });
}

Result<std::string> NodeRemoval::Remove() const {
  // A removed node cannot catch up, but can confirm its own removal if the request is repeated.
  if (context_.root.status()->role != cluster::Role::kRemoved)
    RETURN_IF_ERROR(call_.CatchUpWithRoot());
  ASSIGN_OR_RETURN(const NodeId node, ResolveMember(context_.root.members(), request_.from));
  RETURN_IF_ERROR(request_.force ? Ban(node) : Drain(node));
  RETURN_IF_ERROR(AwaitRemoval(node));
  // Another request may have banned the node while it was draining.
  const cluster::Membership members = context_.root.members();
  if (members.sharding && std::ranges::count(members.sharding->banned, node) > 0) {
    return fmt::format(
        "Node {} was removed and banned. The balancer replaces its replicas in each shard that has "
        "a quorum.",
        IdText(node));
  }
  return fmt::format("Node {} was drained and removed. Stop its process if it still runs.",
                     IdText(node));
}

Result<std::string> NodeRemoval::Replace() const {
  RETURN_IF_ERROR(call_.CatchUpWithRoot());
  cluster::Membership candidates = context_.root.members();
  if (!ResolveMember(candidates, request_.from).ok()) {
    // A new node may share the address of the member that it replaces.
    const std::shared_ptr<const cluster::ClusterStatus> status = context_.root.status();
    candidates.members.clear();
    for (const MemberStatus& one : status->members) {
      if (!one.live) candidates.members.push_back(one.member);
    }
  }
  if (const Result<NodeId> node = ResolveMember(candidates, request_.from); node.ok()) {
    const std::string refusal = "only a lost member can be replaced; see: beach cluster status";
    RETURN_IF_ERROR(ConfirmLoss(*node, refusal));
    RETURN_IF_ERROR(AwaitSuccessor(*node));
    RETURN_IF_ERROR(ConfirmLoss(*node, refusal));  // It may have returned during the wait.
    RETURN_IF_ERROR(Drain(*node));
    RETURN_IF_ERROR(AwaitRemoval(*node));
    RETURN_IF_ERROR(AwaitRepairs());
    return fmt::format("Node {} was removed. Stop its process if it still runs.", IdText(*node));
  }
  // Only the root's log can tell a former member from a mistyped name.
  ASSIGN_OR_RETURN(std::string removed,
                   context_.root.Administer({.what = cluster::AdminRequest::What::kReplace,
                                             .target = request_.from,
                                             .is_abandoned = request_.is_abandoned}));
  RETURN_IF_ERROR(AwaitRepairs());
  return removed;
}

// The root's log orders a cancellation and the removal, and its leader removes only a node that is
// still leaving (see MembershipChanges::Remove).
Result<std::string> NodeRemoval::Cancel() const {
  RETURN_IF_ERROR(call_.CatchUpWithRoot());
  ASSIGN_OR_RETURN(const NodeId node, ResolveMember(context_.root.members(), request_.from));
  RETURN_IF_ERROR(call_.ChangeSettings([&](cluster::ShardingSettings& settings) -> Status {
    if (context_.root.members().Find(node) == nullptr ||
        std::ranges::count(settings.banned, node) > 0) {
      return InvalidArgument(fmt::format(
          "node {} is already removed or banned; to add it again, start it with an empty directory",
          IdText(node)));
    }
    std::erase(settings.draining, node);
    return OkStatus();
  }));
  return fmt::format("Node {} stays a member, and may get replicas again.", IdText(node));
}

}  // namespace beachdb::sharding
