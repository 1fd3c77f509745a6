// Turns an operator's request to split, move or drain into steps, or into the reason for a refusal.
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "sharding/balancer.h"
#include "sharding/balancer_survey.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using cluster::ShardMember;
using cluster::ShardNumber;
using cluster::ShardStep;

template <typename... Args>
Error RefusedGuidance(fmt::format_string<Args...> format, Args&&... args) {
  return {Code::kInvalidArgument, fmt::format(format, std::forward<Args>(args)...)};
}

Result<const ShardMap::Shard*> FindLeaf(const ShardMap& map, ShardNumber number) {
  const ShardMap::Shard* shard = map.FindShard(number);
  if (shard != nullptr && !shard->is_sealed) return shard;
  return RefusedGuidance(
      "shard {} {}; `beach cluster status` lists the shards", number,
      shard != nullptr || map.IsRetired(number) ? "has split" : "does not exist");
}

Status CheckMoveTarget(const Survey& survey, const ShardMap::Shard& shard, NodeId to) {
  if (!survey.AcceptsReplicas(to)) {
    return RefusedGuidance("{} is silent, draining or has a problem with its disk; choose another",
                           survey.NameOf(to));
  }
  if (survey.SpareReplicas(to) == 0) {
    return RefusedGuidance("{} has no memory for another replica; raise its option memory",
                           survey.NameOf(to));
  }
  if (!survey.CanAdd(shard, to)) {
    return RefusedGuidance("{} needs more than {} of free space for shard {}; enlarge its disk",
                           survey.NameOf(to), FormatBytes(survey.BytesToAdd(shard)), shard.number);
  }
  return OkStatus();
}

Guidance GuidanceToStart(ShardStep::What what, const ShardMap::Shard& shard, NodeId node) {
  return {.step = ShardStep{what, shard.number, node, shard.revision}};
}

// Returns an error unless a majority of the voters that a group keeps without `node` is alive.
Status CheckQuorumAfterDrain(const Survey& survey, NodeId node, ShardNumber shard,
                             const std::vector<NodeId>& voters) {
  const auto live = std::ranges::count_if(voters, [&](NodeId id) { return survey.IsLive(id); });
  if (2 * live > std::ssize(voters)) return OkStatus();
  return RefusedGuidance(
      "removing node {} would lose the quorum of {}: only {} of the remaining {} voters would be "
      "alive; first remove or restart the members that do not answer",
      cluster::IdText(node),
      shard == cluster::kRootShard ? std::string("the root") : fmt::format("shard {}", shard), live,
      voters.size());
}

// Returns an error if the members that stay are too few, or too few of them are alive.
Status CheckRemainingMembers(const Survey& survey, NodeId node) {
  std::vector<NodeId> remaining = survey.staying_nodes();
  std::erase(remaining, node);
  if (remaining.empty())
    return RefusedGuidance("no other member would remain to hold the data; add a node first");
  // The earlier removal of a live node has counted on this one, which has failed since.
  for (const NodeId other : survey.map().settings().draining) {
    if (remaining.size() >= survey.map().settings().replicas || survey.IsLive(node) ||
        !survey.IsLive(other))
      continue;
    return RefusedGuidance(
        "node {0} is being removed too, so each shard would keep only {1} of its replicas; first "
        "add a node, or run: beach cluster remove {0} --cancel",
        cluster::IdText(other), remaining.size());
  }
  return CheckQuorumAfterDrain(survey, node, cluster::kRootShard, remaining);
}

}  // namespace

Result<Guidance> GuideSplit(const ShardMap& map, ShardNumber shard) {
  if (map.IsRetired(shard)) return Guidance{.is_done = true};
  if (const ShardMap::Shard* sealed = map.FindShard(shard); sealed != nullptr && sealed->is_sealed)
    return Guidance{};
  ASSIGN_OR_RETURN(const ShardMap::Shard* leaf, FindLeaf(map, shard));
  const Survey survey(map, {});
  if (const Status limits = survey.CheckSplitLimits(*leaf); !limits.ok())
    return RefusedGuidance("shard {} {}", shard, limits.error().message());
  for (const ShardMember& member : leaf->members) {
    if (member.voter && !survey.IsLive(member.node)) {
      return RefusedGuidance(
          "shard {} cannot split while {} is silent; start it, or wait until it is replaced", shard,
          survey.NameOf(member.node));
    }
  }
  if (!survey.IsSound(*leaf) || !survey.IsPurged(*leaf)) return Guidance{};
  return GuidanceToStart(ShardStep::What::kSplit, *leaf, 0);
}

Status CheckMove(const ShardMap& map, ShardNumber shard, NodeId from, NodeId to) {
  ASSIGN_OR_RETURN(const ShardMap::Shard* leaf, FindLeaf(map, shard));
  const Survey survey(map, {});
  if (leaf->Find(from) == nullptr) {
    return RefusedGuidance("{} has no replica of shard {}; `beach cluster status` lists them",
                           survey.NameOf(from), shard);
  }
  if (leaf->Find(to) != nullptr) {
    return RefusedGuidance("{} already has a replica of shard {}; choose another member",
                           survey.NameOf(to), shard);
  }
  return CheckMoveTarget(survey, *leaf, to);
}

Result<Guidance> GuideMove(const ShardMap& map, ShardNumber shard, NodeId from, NodeId to) {
  ASSIGN_OR_RETURN(const ShardMap::Shard* leaf, FindLeaf(map, shard));
  const Survey survey(map, {});
  const ShardMember* target = leaf->Find(to);
  if (target == nullptr) RETURN_IF_ERROR(CheckMove(map, shard, from, to));
  if (target != nullptr && !target->voter && survey.SilentNanos(to) >= Survey::kStalledNanos) {
    return RefusedGuidance("{} has become silent; the move continues if it returns",
                           survey.NameOf(to));
  }
  if (!survey.IsSettled(*leaf)) return Guidance{};
  const bool has_surplus = leaf->members.size() > survey.replicas_wanted();
  if (target == nullptr)
    return has_surplus ? Guidance{} : GuidanceToStart(ShardStep::What::kAdd, *leaf, to);
  if (leaf->Find(from) == nullptr) return Guidance{.is_done = true};
  if (!has_surplus) {
    return RefusedGuidance(
        "{} now has a replica of shard {}, but the shard still needs the one on {}; move that to "
        "another member",
        survey.NameOf(to), shard, survey.NameOf(from));
  }
  if (!survey.KeepsQuorumWithout(*leaf, from)) return Guidance{};
  return GuidanceToStart(ShardStep::What::kRemove, *leaf, from);
}

Status CheckDrain(const ShardMap& map, NodeId node) {
  const Survey survey(map, {});
  RETURN_IF_ERROR(CheckRemainingMembers(survey, node));
  struct Capacity {
    std::uint64_t bytes = 0;
    std::uint64_t replicas = 0;
    // The most that a placed replica needs beyond its size. The balancer may add that one last.
    std::uint64_t margin_bytes = 0;
  };
  std::map<NodeId, Capacity> capacities;
  for (const NodeId other : survey.staying_nodes()) {
    if (other == node) continue;
    capacities[other] =
        survey.AcceptsReplicas(other)
            ? Capacity{map.FindNode(other)->report.free_bytes, survey.SpareReplicas(other)}
            : Capacity{};
  }
  const std::size_t wanted = std::min<std::size_t>(map.settings().replicas, capacities.size());

  // Place the largest shards first, each on the node with the most free space. The replicas of
  // other draining nodes need places too.
  std::vector<const ShardMap::Shard*> shards = survey.leaves();
  std::ranges::stable_sort(shards, std::greater(),
                           [&](const ShardMap::Shard* shard) { return survey.BytesOf(*shard); });
  for (const ShardMap::Shard* shard : shards) {
    std::vector<NodeId> holders;
    for (const ShardMember& member : shard->members) {
      if (capacities.contains(member.node)) holders.push_back(member.node);
    }
    while (holders.size() < wanted) {
      const auto usable_bytes = [&](const auto& entry) {
        const bool is_holder = std::ranges::find(holders, entry.first) != holders.end();
        return is_holder || entry.second.replicas == 0 ? 0 : entry.second.bytes;
      };
      const auto best = std::ranges::max_element(capacities, {}, usable_bytes);
      const std::uint64_t needed =
          std::max(survey.BytesToAdd(*shard), survey.BytesOf(*shard) + best->second.margin_bytes);
      if (usable_bytes(*best) <= needed) {
        return RefusedGuidance(
            "no other live member has the memory and the {} of free space for a replica of shard "
            "{}; start the silent members, or add a node first",
            FormatBytes(needed), shard->number);
      }
      best->second.margin_bytes = needed - survey.BytesOf(*shard);
      best->second.bytes -= survey.BytesOf(*shard);
      --best->second.replicas;
      holders.push_back(best->first);
    }
    if (shard->Find(node) != nullptr)
      RETURN_IF_ERROR(CheckQuorumAfterDrain(survey, node, shard->number, holders));
  }
  return OkStatus();
}

bool IsDrained(const ShardMap& map, NodeId node) {
  const ShardMap::Node* sender = map.FindNode(node);
  return std::ranges::all_of(map.shards(), [&](const auto& entry) {
    const ShardMap::Shard& shard = entry.second;
    if (shard.members.empty() || shard.Find(node) != nullptr) return false;
    if (shard.is_sealed) return true;
    // A node deletes its replica only when its vote can never be needed again.
    if (sender != nullptr && sender->live) {
      const cluster::ReplicaReport* replica = sender->Find(shard.number);
      if (replica == nullptr || replica->state == cluster::ReplicaReport::State::kDeleted)
        return true;
    }
    const cluster::ReplicaReport* leader = map.LeaderReportOf(shard);
    return leader != nullptr && leader->members_are_settled && leader->revision == shard.revision;
  });
}

}  // namespace beachdb::sharding
