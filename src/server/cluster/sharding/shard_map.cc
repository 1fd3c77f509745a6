#include "sharding/shard_map.h"

#include <algorithm>
#include <cstddef>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using cluster::ReplicaReport;
using cluster::ShardMember;
using cluster::ShardNumber;
using cluster::ShardsReport;

// Splits that begin together can exceed kShardsMax a little, so the map tolerates twice as many.
constexpr std::size_t kMappedShardsMax = 2 * cluster::kShardsMax;
constexpr std::size_t kMappedNodesMax = 2 * cluster::kShardedNodesMax;
constexpr std::size_t kReportedTextMax = 1024;
// The sums and products of sizes up to this limit do not overflow.
constexpr std::uint64_t kReportedBytesMax = std::uint64_t{1} << 48;

Error MalformedReport(std::string_view fault) {
  return {Code::kInvalidArgument, fmt::format("the report of shards {}", fault)};
}

Status CheckReplicaReport(const ReplicaReport& replica) {
  if (!cluster::IsShardNumber(replica.shard))
    return MalformedReport(fmt::format("names the impossible shard {}", replica.shard));
  if (replica.state > ReplicaReport::State::kDeleted)
    return MalformedReport("has a replica in an unknown state");
  if (replica.is_sealed && !cluster::CanSplit(replica.shard))
    return MalformedReport("has sealed a shard with a single slot");
  if (std::max({replica.bytes, replica.parent_bytes, replica.keys, replica.commands_per_second,
                replica.snapshot_bytes, replica.snapshot_bytes_done}) > kReportedBytesMax)
    return MalformedReport("has an impossible size");
  if (replica.members.size() > cluster::kShardedNodesMax)
    return MalformedReport("has a shard with too many members");
  for (const ShardMember& member : replica.members) {
    if (member.node == 0 ||
        std::ranges::count(replica.members, member.node, &ShardMember::node) > 1)
      return MalformedReport("has a member without an ID of its own");
  }
  return OkStatus();
}

// REQUIRES: the replicas are sorted.
Status CheckShardsReport(const ShardsReport& report) {
  if (!report.layout.is_valid()) return MalformedReport("has an unknown layout");
  if (std::max(report.zone.size(), report.cluster_address.size()) > kReportedTextMax)
    return MalformedReport("has a zone or an address that is too long");
  if (std::max({report.replicas.size(), report.sealed.size(), report.retired.size()}) >
      2 * kMappedShardsMax)
    return MalformedReport("names too many shards");
  if (std::ranges::adjacent_find(report.replicas, {}, &ReplicaReport::shard) !=
      report.replicas.end())
    return MalformedReport("has two replicas of one shard");
  for (const ReplicaReport& replica : report.replicas) RETURN_IF_ERROR(CheckReplicaReport(replica));
  for (const auto* list : {&report.sealed, &report.retired}) {
    for (const ShardNumber shard : *list) {
      if (!cluster::IsShardNumber(shard) || !cluster::CanSplit(shard))
        return MalformedReport(fmt::format("says that shard {} has split, which it cannot", shard));
    }
  }
  return OkStatus();
}

// Returns the shards that must have split if the report is true, without their ancestors.
std::vector<ShardNumber> SplitsShownBy(const ShardsReport& report) {
  std::vector<ShardNumber> splits = report.sealed;
  splits.insert(splits.end(), report.retired.begin(), report.retired.end());
  for (const ReplicaReport& replica : report.replicas) {
    if (replica.is_sealed) {
      splits.push_back(replica.shard);
    } else if (replica.shard != cluster::kRootShard) {
      splits.push_back(cluster::ParentOf(replica.shard));
    }
  }
  return splits;
}

bool HasNews(const ShardsReport& before, const ShardsReport& now) {
  const auto milestones = [](const ReplicaReport& replica) {
    return std::tie(replica.shard, replica.generation, replica.state, replica.term, replica.leader,
                    replica.revision, replica.members, replica.has_committed, replica.is_sealed);
  };
  return before.sealed != now.sealed || before.retired != now.retired ||
         !std::ranges::equal(before.replicas, now.replicas, {}, milestones, milestones);
}

bool IsListed(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

const ReplicaReport* ShardMap::Node::Find(ShardNumber shard) const {
  const auto found = std::ranges::lower_bound(report.replicas, shard, {}, &ReplicaReport::shard);
  return found != report.replicas.end() && found->shard == shard ? &*found : nullptr;
}

const ShardMember* ShardMap::Shard::Find(NodeId node) const {
  const auto found = std::ranges::find(members, node, &ShardMember::node);
  return found == members.end() ? nullptr : &*found;
}

ShardMap::ShardMap(NodeId self, std::uint64_t now) : self_(self), now_(now) {
  NoteSeal(cluster::kRootShard);
  RefreshTree();
}

void ShardMap::SetRoot(const cluster::Membership& root, std::uint64_t now) {
  root_ = root;
  const bool has_new_parts = root.sharding && root.sharding->parts != settings_.parts;
  if (root.sharding) settings_ = *root.sharding;
  if (has_new_parts) {
    // The ancestors of restored shards have never had replicas in this cluster.
    for (const cluster::RestoredPart& part : settings_.parts) {
      for (const ShardNumber shard : part.shards) {
        if (cluster::IsShardNumber(shard) && shard != cluster::kRootShard)
          Retire(cluster::ParentOf(shard));
      }
    }
  }
  for (const cluster::Member& member : root.members) {
    Node& node =
        nodes_.try_emplace(member.id, Node{.id = member.id, .heard_at = now}).first->second;
    node.addresses = member.addresses;
  }
}

Status ShardMap::NoteReport(NodeId node, ShardsReport report, std::uint64_t now) {
  std::ranges::sort(report.replicas, {}, &ReplicaReport::shard);
  RETURN_IF_ERROR(CheckShardsReport(report));
  if (root_.sharding && report.layout != settings_.layout)
    return MalformedReport("has other hashed databases than this cluster");
  if (IsListed(settings_.banned, node)) return MalformedReport("comes from a banned node");
  if (node == 0 || (!nodes_.contains(node) && nodes_.size() >= kMappedNodesMax))
    return MalformedReport("comes from a node that is not a member");

  const std::vector<ShardNumber> splits = SplitsShownBy(report);
  std::set<ShardNumber> new_splits;
  for (ShardNumber shard : splits) {
    // The root is always sealed or retired, so this loop ends there at the latest.
    for (; !sealed_.contains(shard) && !IsRetired(shard); shard = cluster::ParentOf(shard))
      new_splits.insert(shard);
  }
  if (sealed_.size() + retired_.size() + new_splits.size() >= kMappedShardsMax)
    return MalformedReport("implies too many shards");

  for (const ShardNumber shard : splits) NoteSeal(shard);
  for (const ShardNumber shard : report.retired) Retire(shard);
  Node& sender = nodes_[node];
  has_news_ = has_news_ || !sender.live || HasNews(sender.report, report);
  sender.id = node;
  sender.has_reported = true;
  sender.heard_at = now;
  sender.report = std::move(report);
  unlinked_.erase(node);
  return OkStatus();
}

void ShardMap::NoteHeartbeat(NodeId node, std::uint64_t now) {
  if (const auto found = nodes_.find(node); found != nodes_.end() && found->second.live)
    found->second.heard_at = now;
}

void ShardMap::NoteLinkDown(NodeId node) {
  if (nodes_.contains(node)) unlinked_.insert(node);
  has_news_ = true;
}

void ShardMap::NoteSeal(ShardNumber shard) {
  if (IsRetired(shard)) return;
  sealed_.insert(shard);
  // A shard splits only after its parent has retired.
  if (shard != cluster::kRootShard) Retire(cluster::ParentOf(shard));
}

void ShardMap::Retire(ShardNumber shard) {
  CHECK(cluster::IsShardNumber(shard) && cluster::CanSplit(shard));
  while (retired_.insert(shard).second) {
    sealed_.erase(shard);
    if (shard != cluster::kRootShard) shard = cluster::ParentOf(shard);
  }
}

bool ShardMap::Refresh(std::uint64_t now) {
  now_ = now;
  has_news_ = false;
  bool has_changed = RefreshNodes();
  has_changed |= RefreshTree();
  has_changed |= RefreshMembers();
  for (auto& [number, shard] : shards_) {
    has_changed |= RefreshLeader(shard);
    const NodeId master = ChooseMaster(shard);
    has_changed |= std::exchange(shard.master, master) != master;
  }
  outages_.Update(*this);
  return has_changed;
}

bool ShardMap::RefreshNodes() {
  bool has_changed = false;
  for (auto& [id, node] : nodes_) {
    const bool is_banned = IsListed(settings_.banned, id);
    node.is_member = root_.Find(id) != nullptr && !is_banned;
    node.is_draining = IsListed(settings_.draining, id);
    node.heard_at = std::min(node.heard_at, now_);
    const bool live = node.has_reported && !is_banned && !unlinked_.contains(id) &&
                      (id == self_ || now_ - node.heard_at < kLiveNanos);
    has_changed |= std::exchange(node.live, live) != live;
  }
  std::erase_if(nodes_,
                [](const auto& entry) { return !entry.second.is_member && !entry.second.live; });
  std::erase_if(unlinked_, [this](NodeId id) { return !nodes_.contains(id); });
  return has_changed;
}

bool ShardMap::RefreshTree() {
  const auto is_retired = [this](const auto& entry) { return IsRetired(entry.first); };
  bool has_changed = std::erase_if(shards_, is_retired) > 0;
  const auto add = [&](ShardNumber number) {
    if (IsRetired(number)) return;
    const auto [entry, is_new] = shards_.try_emplace(number);
    Shard& shard = entry->second;
    if (is_new) shard = {.number = number, .members_since = now_};
    const bool is_newly_sealed = !shard.is_sealed && sealed_.contains(number);
    if (is_newly_sealed) {
      shard.is_sealed = true;
      shard.sealed_since = now_;
    }
    has_changed |= is_new || is_newly_sealed;
  };
  add(cluster::kRootShard);
  for (const auto* parents : {&sealed_, &retired_}) {
    for (const ShardNumber parent : *parents) {
      add(cluster::LowerChildOf(parent));
      add(cluster::UpperChildOf(parent));
    }
  }
  return has_changed;
}

bool ShardMap::RefreshMembers() {
  bool has_changed = false;
  for (const auto& [id, node] : nodes_) {
    for (const ReplicaReport& replica : node.report.replicas) {
      const auto found = shards_.find(replica.shard);
      if (found == shards_.end() || replica.shard == cluster::kRootShard) continue;
      Shard& shard = found->second;
      shard.has_committed |= replica.has_committed;
      if (replica.members.empty() || (replica.revision <= shard.revision && !shard.members.empty()))
        continue;
      shard.revision = replica.revision;
      shard.members = replica.members;
      shard.members_since = now_;
      has_changed = true;
    }
  }
  if (const auto root = shards_.find(cluster::kRootShard); root != shards_.end()) {
    std::vector<ShardMember> members;
    members.reserve(root_.members.size());
    for (const cluster::Member& member : root_.members)
      members.push_back({.node = member.id, .voter = member.voter});
    has_changed |= members != root->second.members;
    root->second.members = std::move(members);
  }
  return has_changed;
}

bool ShardMap::RefreshLeader(Shard& shard) const {
  // A silent node may have reached a term that no other node will ever see, so it does not count.
  std::uint64_t term = 0;
  NodeId leader = 0;
  NodeId unheard_leader = 0;
  for (const ShardMember& member : shard.members) {
    const ReplicaReport* replica = ReportOf(shard, member);
    if (replica == nullptr || replica->state == ReplicaReport::State::kDeleted ||
        !FindNode(member.node)->live || replica->term < term)
      continue;
    if (replica->term > term) {
      term = replica->term;
      leader = 0;
      unheard_leader = 0;
    }
    if (replica->leader == member.node) leader = member.node;
    const Node* followed = FindNode(replica->leader);
    // A leader counts as unheard only while one of its followers still hears it.
    if (replica->leader != 0 && replica->condition != cluster::Condition::kNoLeader &&
        (followed == nullptr || !followed->live))
      unheard_leader = replica->leader;
  }
  if (term == 0) term = shard.term;
  if (leader != 0) unheard_leader = 0;
  const bool has_changed =
      term != shard.term || leader != shard.leader || unheard_leader != shard.unheard_leader;
  if (leader != shard.leader) shard.leader_since = now_;
  shard.term = term;
  shard.leader = leader;
  shard.unheard_leader = unheard_leader;
  return has_changed;
}

// Any node serves all slots, so another one can stand in for a leader.
NodeId ShardMap::ChooseMaster(const Shard& shard) const {
  const auto has_port = [this](NodeId id) {
    const Node* node = FindNode(id);
    return node != nullptr && node->is_member && !node->report.cluster_address.empty();
  };
  const auto may_stand_in = [&](NodeId id) { return has_port(id) && FindNode(id)->live; };
  const NodeId leader = shard.leader != 0 ? shard.leader : shard.unheard_leader;
  if (has_port(leader)) return leader;
  if (leader == 0) {
    // The slots stay where they are during an election or a split.
    if (may_stand_in(shard.master)) return shard.master;
    const Shard* parent =
        shard.number == cluster::kRootShard ? nullptr : FindShard(cluster::ParentOf(shard.number));
    if (parent != nullptr && may_stand_in(parent->master)) return parent->master;
  } else if (const Node* node = FindNode(leader); node == nullptr || !node->has_reported) {
    return 0;  // The leader may have the port, and a stand-in would then not list the slots.
  }
  for (const ShardMember& member : shard.members) {
    if (member.voter && may_stand_in(member.node)) return member.node;
  }
  for (const auto& [id, node] : nodes_) {
    if (may_stand_in(id)) return id;
  }
  return 0;
}

const ShardMap::Node* ShardMap::FindNode(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

const ShardMap::Shard* ShardMap::FindShard(ShardNumber shard) const {
  const auto found = shards_.find(shard);
  return found == shards_.end() ? nullptr : &found->second;
}

const ReplicaReport* ShardMap::ReportOf(const Shard& shard, const ShardMember& member) const {
  const Node* node = FindNode(member.node);
  const ReplicaReport* replica = node == nullptr ? nullptr : node->Find(shard.number);
  return replica != nullptr && replica->generation == member.generation ? replica : nullptr;
}

const ReplicaReport* ShardMap::LeaderReportOf(const Shard& shard) const {
  const ShardMember* leader = shard.Find(shard.leader);
  return leader == nullptr ? nullptr : ReportOf(shard, *leader);
}

bool ShardMap::IsBeingCreated(ShardNumber shard) const {
  const Shard* child = FindShard(shard);
  if (child == nullptr || shard == cluster::kRootShard || child->has_committed) return false;
  const Shard* parent = FindShard(cluster::ParentOf(shard));
  return parent != nullptr && parent->leader != 0 && now_ - parent->sealed_since < kCreationNanos;
}

bool ShardMap::HasSeenSeal(NodeId node, ShardNumber shard) const {
  const Node* sender = FindNode(node);
  if (sender == nullptr) return false;
  const auto proves_seal = [shard](ShardNumber split) {
    return split == shard || cluster::DescendsFrom(split, shard);
  };
  return std::ranges::any_of(sender->report.sealed, proves_seal) ||
         std::ranges::any_of(sender->report.retired, proves_seal);
}

std::vector<ShardNumber> ShardMap::ShardsToRetire() const {
  const auto has_committed = [this](ShardNumber child) {
    const Shard* shard = FindShard(child);
    return shard != nullptr && shard->has_committed;
  };
  std::vector<ShardNumber> due;
  for (const ShardNumber number : sealed_) {
    const Shard* parent = FindShard(number);
    if (parent == nullptr || !parent->is_sealed || !has_committed(cluster::LowerChildOf(number)) ||
        !has_committed(cluster::UpperChildOf(number)))
      continue;
    // A node that only this one cannot hear gets a moment to see the seal.
    const auto is_absent = [&](const Node& node) {
      return FindShard(cluster::LowerChildOf(number))->Find(node.id) == nullptr && !node.live &&
             now_ - node.heard_at >= kAbsenceNanos && now_ - parent->sealed_since >= kLiveNanos;
    };
    const bool all_have_seen =
        !root_.members.empty() && std::ranges::all_of(nodes_, [&](const auto& entry) {
          return !entry.second.is_member || is_absent(entry.second) ||
                 HasSeenSeal(entry.first, number);
        });
    if (all_have_seen || now_ - parent->sealed_since >= kRetirementNanos) due.push_back(number);
  }
  return due;
}

std::vector<ShardNumber> ShardMap::LatestRetired() const {
  std::vector<ShardNumber> latest;
  for (const ShardNumber shard : retired_) {
    if (!IsRetired(cluster::LowerChildOf(shard)) && !IsRetired(cluster::UpperChildOf(shard)))
      latest.push_back(shard);
  }
  return latest;
}

}  // namespace beachdb::sharding
