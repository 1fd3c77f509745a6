#include "sharding/balancer_survey.h"

#include <algorithm>
#include <bit>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using cluster::ReplicaReport;
using cluster::ShardMember;
using cluster::ShardNumber;

// Small shards still cost memory and CPU time, so they are spread by their number.
constexpr double kShardWeightMin = std::uint64_t{1} << 30;
constexpr double kShardWeightMax = std::uint64_t{1} << 50;  // keeps the sums from overflowing

// A node on which a new replica has failed is avoided for this many times replace-after.
constexpr std::uint64_t kAvoidanceFactor = 10;

// Siblings stop sharing their files as they compact, and two purges on one disk have peaked at 2.4
// times the size of their parent.
std::uint64_t BytesToPurge(std::uint64_t parent_bytes) { return parent_bytes / 2 * 3; }

ShardNumber SiblingNumberOf(ShardNumber shard) {
  const ShardNumber parent = cluster::ParentOf(shard);
  return shard == cluster::LowerChildOf(parent) ? cluster::UpperChildOf(parent)
                                                : cluster::LowerChildOf(parent);
}

bool ShowsTroubledNode(const ReplicaReport& replica) {
  using enum cluster::Condition;
  return replica.state != ReplicaReport::State::kDeleted &&
         (replica.condition == kDiskFull || replica.condition == kEngineHangs ||
          replica.condition == kLogHangs || replica.condition == kStopping);
}

std::uint64_t MedianBytesOf(const ShardMap& map, const ShardMap::Shard& shard) {
  std::vector<std::uint64_t> sizes;
  for (const ShardMember& member : shard.members) {
    const ReplicaReport* replica = map.ReportOf(shard, member);
    if (replica != nullptr && replica->state == ReplicaReport::State::kHeld)
      sizes.push_back(replica->bytes);
  }
  std::ranges::sort(sizes);
  return sizes.empty() ? 0 : sizes[(sizes.size() - 1) / 2];
}

double MeanDiskBytesOf(const ShardMap& map) {
  double bytes = 0;
  int disks = 0;
  for (const auto& [id, node] : map.nodes()) {
    if (!node.live || node.report.disk_bytes == 0) continue;
    bytes += static_cast<double>(node.report.disk_bytes);
    ++disks;
  }
  return bytes / std::max(disks, 1);
}

}  // namespace

std::size_t VoterCount(const ShardMap::Shard& shard) {
  return static_cast<std::size_t>(std::ranges::count(shard.members, true, &ShardMember::voter));
}

Survey::Survey(const ShardMap& map, const BalancerOptions& options)
    : map_(map), options_(options), mean_disk_bytes_(MeanDiskBytesOf(map)) {
  std::size_t members = 0;
  for (const auto& [id, node] : map.nodes()) {
    if (node.is_member) ++members;
    if (node.is_member && !node.is_draining) staying_nodes_.push_back(id);
    if (node.live && IsUsableNode(id) &&
        std::ranges::none_of(node.report.replicas, ShowsTroubledNode))
      accepting_nodes_.push_back(id);
  }
  replicas_wanted_ =
      std::max<std::size_t>(1, std::min<std::size_t>(map.settings().replicas, members));
  for (const auto& [number, shard] : map.shards()) {
    bytes_[number] = MedianBytesOf(map, shard);
    if (shard.is_sealed) continue;
    leaves_.push_back(&shard);
    for (const ShardMember& member : shard.members) ++replica_counts_[member.node];
  }
}

bool Survey::IsLive(NodeId node) const {
  const ShardMap::Node* found = map_.FindNode(node);
  return found != nullptr && found->live;
}

std::uint64_t Survey::SilentNanos(NodeId node) const {
  const ShardMap::Node* found = map_.FindNode(node);
  if (found == nullptr) return UINT64_MAX;
  return found->live ? 0 : map_.now() - found->heard_at;
}

bool Survey::IsUsableNode(NodeId node) const {
  const ShardMap::Node* found = map_.FindNode(node);
  return found != nullptr && found->is_member && !found->is_draining &&
         (found->live || SilentNanos(node) < options_.replace_after_nanos);
}

bool Survey::AcceptsReplicas(NodeId node) const {
  return std::ranges::binary_search(accepting_nodes_, node);
}

bool Survey::CanAdd(const Shard& shard, NodeId node) const {
  return HasSpaceFor(shard, node) && SpareReplicas(node) > 0;
}

bool Survey::HasSpaceFor(const Shard& shard, NodeId node) const {
  return shard.Find(node) == nullptr && AcceptsReplicas(node) &&
         map_.FindNode(node)->report.free_bytes > BytesToAdd(shard);
}

std::uint64_t Survey::FailedAt(NodeId node) const {
  const Outages::AbandonedLearner learner = map_.outages().AbandonedOn(node);
  // The nodes' measurements of an outage differ a little, and all must come to the same answer.
  const bool has_failed = learner.outage_nanos > options_.replace_after_nanos / 2;
  const bool is_recent =
      (map_.now() - learner.removed_at) / kAvoidanceFactor < options_.replace_after_nanos;
  return has_failed && is_recent ? learner.removed_at : 0;
}

std::uint64_t Survey::SpareReplicas(NodeId node) const {
  const ShardMap::Node* found = map_.FindNode(node);
  const std::uint64_t limit = found == nullptr ? 0 : found->report.replicas_max;
  const auto count = replica_counts_.find(node);
  return limit - std::min(limit, count == replica_counts_.end() ? 0 : count->second);
}

const std::string& Survey::ZoneOf(NodeId node) const {
  static const std::string kUnknown;
  const ShardMap::Node* found = map_.FindNode(node);
  return found == nullptr ? kUnknown : found->report.zone;
}

bool Survey::IsLost(const Shard& shard, const ShardMember& member) const {
  const ReplicaReport* replica = map_.ReportOf(shard, member);
  return replica != nullptr && (replica->state == ReplicaReport::State::kDeleted ||
                                replica->state == ReplicaReport::State::kDiverged);
}

bool Survey::IsUsable(const Shard& shard, const ShardMember& member) const {
  return IsUsableNode(member.node) && !IsLost(shard, member) &&
         OutageNanos(shard, member) <= options_.replace_after_nanos;
}

bool Survey::IsWorking(const Shard& shard, const ShardMember& member) const {
  const ReplicaReport* replica = map_.ReportOf(shard, member);
  return member.voter && replica != nullptr && IsLive(member.node) &&
         replica->state == ReplicaReport::State::kHeld &&
         cluster::TraitsOf(replica->condition).may_take_over;
}

std::size_t Survey::UsableCount(const Shard& shard) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      shard.members, [&](const ShardMember& member) { return IsUsable(shard, member); }));
}

std::size_t Survey::WorkingCount(const Shard& shard) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      shard.members, [&](const ShardMember& member) { return IsWorking(shard, member); }));
}

bool Survey::KeepsQuorumWithout(const Shard& shard, NodeId node) const {
  std::size_t voters = 0;
  std::size_t working = 0;
  for (const ShardMember& member : shard.members) {
    if (member.node == node || !member.voter) continue;
    ++voters;
    working += IsWorking(shard, member) ? 1 : 0;
  }
  return working > voters / 2;
}

cluster::LeaderRank Survey::RankOf(const Shard& shard, const ShardMember& member) const {
  std::vector<NodeId> voters;
  for (const ShardMember& other : shard.members) {
    if (other.voter) voters.push_back(other.node);
  }
  return map_.links().RankOf(member.node, map_.ReportOf(shard, member)->condition, voters);
}

bool Survey::ReachesWorkingVoters(const Shard& shard, NodeId node) const {
  return std::ranges::all_of(shard.members, [&](const ShardMember& member) {
    return map_.links().AreLinked(node, member.node) || !IsWorking(shard, member);
  });
}

bool Survey::HasSuccessor(const Shard& shard) const {
  return std::ranges::any_of(shard.members, [&](const ShardMember& next) {
    return next.node != shard.leader && IsWorking(shard, next) &&
           ReachesWorkingVoters(shard, next.node);
  });
}

std::size_t Survey::ZonesAfter(const Shard& shard, NodeId from, NodeId to) const {
  std::vector<std::string_view> zones;
  const auto add = [&](NodeId node) {
    if (std::ranges::find(zones, ZoneOf(node)) == zones.end()) zones.emplace_back(ZoneOf(node));
  };
  for (const ShardMember& member : shard.members) {
    if (member.node != from && IsUsable(shard, member)) add(member.node);
  }
  if (to != 0) add(to);
  return zones.size();
}

bool Survey::MayChange(const Shard& shard) const {
  return !shard.is_sealed && shard.leader != 0 && map_.IsRetired(cluster::ParentOf(shard.number));
}

bool Survey::IsSettled(const Shard& shard) const {
  const ReplicaReport* leader = map_.LeaderReportOf(shard);
  return MayChange(shard) && leader != nullptr && leader->members_are_settled &&
         leader->revision == shard.revision && VoterCount(shard) == shard.members.size();
}

bool Survey::IsSound(const Shard& shard, NodeId except) const {
  return IsSettled(shard) && shard.members.size() == replicas_wanted_ &&
         std::ranges::all_of(shard.members, [&](const ShardMember& member) {
           return IsUsable(shard, member) && (member.node == except || IsWorking(shard, member));
         });
}

bool Survey::IsPurged(const Shard& shard) const {
  if (const ReplicaReport* leader = map_.LeaderReportOf(shard)) return leader->is_purged;
  return std::ranges::any_of(shard.members, [&](const ShardMember& member) {
    const ReplicaReport* replica = map_.ReportOf(shard, member);
    return replica != nullptr && replica->is_purged;
  });
}

std::uint64_t Survey::ParentBytesOf(const Shard& shard) const {
  std::uint64_t bytes = 0;
  for (const ShardMember& member : shard.members) {
    if (const ReplicaReport* replica = map_.ReportOf(shard, member))
      bytes = std::max(bytes, replica->parent_bytes);
  }
  return bytes;
}

std::uint64_t Survey::WeightOf(const Shard& shard, NodeId node) const {
  auto weight = static_cast<double>(IsPurged(shard) ? BytesOf(shard) : ParentBytesOf(shard) / 2);
  const ShardMap::Node* found = map_.FindNode(node);
  if (found != nullptr && found->report.disk_bytes != 0)
    weight *= mean_disk_bytes_ / static_cast<double>(found->report.disk_bytes);
  return static_cast<std::uint64_t>(std::clamp(weight, kShardWeightMin, kShardWeightMax));
}

bool Survey::Allows(const Move& move) const {
  const cluster::LinkTable& links = map_.links();
  if (!CanAdd(*move.shard, move.to) || !links.AreLinked(move.shard->leader, move.to)) return false;
  return move.from == 0 || (FailedAt(move.to) == 0 && ReachesWorkingVoters(*move.shard, move.to) &&
                            links.UnheardBy(move.to).size() <= links.UnheardBy(move.from).size());
}

std::vector<Survey::Move> Survey::MovesOf(const Shard& shard, NodeId from,
                                          std::size_t zones) const {
  std::vector<Move> moves;
  for (const NodeId to : staying_nodes_) {
    if (Allows({&shard, from, to}) && ZonesAfter(shard, from, to) >= zones)
      moves.push_back({&shard, from, to});
  }
  return moves;
}

std::vector<NodeId> Survey::NodesWithoutMemoryFor(const Shard& shard) const {
  std::vector<NodeId> nodes;
  for (const NodeId node : staying_nodes_) {
    if (SpareReplicas(node) == 0 && HasSpaceFor(shard, node) && FailedAt(node) == 0 &&
        map_.links().AreLinked(shard.leader, node))
      nodes.push_back(node);
  }
  return nodes;
}

std::vector<Survey::Move> Survey::MovesThatFreeMemoryFor(const Shard& shard) const {
  std::vector<Move> moves;
  for (const NodeId from : NodesWithoutMemoryFor(shard)) {
    for (const Shard* other : leaves_) {
      if (other->Find(from) == nullptr || !IsSound(*other)) continue;
      for (const Move& move : MovesOf(*other, from, ZonesAfter(*other, 0, 0)))
        moves.push_back(move);
    }
  }
  return moves;
}

std::size_t Survey::MissingShards() const {
  const std::size_t wanted = std::bit_ceil(static_cast<std::size_t>(
      std::ranges::count_if(staying_nodes_, [this](NodeId id) { return IsUsableNode(id); })));
  return wanted - std::min(wanted, leaves_.size());
}

bool Survey::IsTooLarge(const Shard& shard) const {
  const std::uint64_t bytes = BytesOf(shard);
  if (bytes <= options_.shard_bytes_max || !IsPurged(shard)) return false;
  // A shard with nine tenths of its parent's data probably has one large slot, which no split can
  // divide. It is tried again when it has doubled.
  const ShardNumber sibling = SiblingNumberOf(shard.number);
  std::uint64_t sibling_bytes = 0;
  for (const Shard* leaf : leaves_) {
    if (leaf->number != sibling && !cluster::DescendsFrom(leaf->number, sibling)) continue;
    if (leaf->number == sibling && !IsPurged(*leaf)) return false;  // Its size is not known yet.
    sibling_bytes += BytesOf(*leaf);
  }
  return bytes < 9 * sibling_bytes || bytes >= 2 * ParentBytesOf(shard);
}

std::vector<const Survey::Shard*> Survey::ShardsToSplit() const {
  std::size_t widest = 0;
  if (MissingShards() > 0) {
    for (const Shard* leaf : leaves_)
      widest = std::max(widest, cluster::SlotsOf(leaf->number).size());
  }
  std::vector<const Shard*> due;
  for (const Shard* leaf : leaves_) {
    if (cluster::SlotsOf(leaf->number).size() == widest || IsTooLarge(*leaf)) due.push_back(leaf);
  }
  return due;
}

Status Survey::CheckSplitLimits(const Shard& shard) const {
  const auto refuse = [](std::string_view reason) {
    return Error(Code::kInvalidArgument, fmt::format("cannot split, because {}", reason));
  };
  if (!cluster::CanSplit(shard.number))
    return refuse("it has a single slot. Spread its keys over more hash tags.");
  if (leaves_.size() >= cluster::kShardsMax) {
    return refuse(fmt::format("the cluster has reached its limit of {} shards. Raise shard-size.",
                              cluster::kShardsMax));
  }
  std::vector<NodeId> cramped;
  for (const ShardMember& member : shard.members) {
    if (!IsLive(member.node)) continue;
    if (SpareReplicas(member.node) == 0) {
      return refuse(fmt::format(
          "{} has no memory for another replica. Raise its option memory, or add a node.",
          NameOf(member.node)));
    }
    if (map_.FindNode(member.node)->report.free_bytes < BytesToPurge(BytesOf(shard)))
      cramped.push_back(member.node);
  }
  if (cramped.empty()) return OkStatus();
  // Each cramped member must pass one child to another node, which only the balancer does.
  std::vector<NodeId> takers;
  for (const NodeId from : cramped) {
    const auto taker = std::ranges::find_if(staying_nodes_, [&](NodeId to) {
      return CanAdd(shard, to) && std::ranges::find(takers, to) == takers.end() &&
             ZonesAfter(shard, from, to) >= ZonesAfter(shard, 0, 0);
    });
    if (taker == staying_nodes_.end() || !map_.settings().balances) {
      return refuse(
          fmt::format("{} needs {} of free space for that. Enlarge its disk, or add "
                      "nodes and keep the balancer on.",
                      NameOf(from), FormatBytes(BytesToPurge(BytesOf(shard)))));
    }
    takers.push_back(*taker);
  }
  return OkStatus();
}

Status Survey::CheckOptionalSplit(const Shard& shard, std::size_t splits) const {
  RETURN_IF_ERROR(CheckSplitLimits(shard));
  struct Capacity {
    std::size_t nodes = 0;
    std::uint64_t replicas = 0;
  };
  const std::uint64_t shards = leaves_.size() + splits + 1;
  Capacity all;
  Capacity largest_node{.nodes = 1};
  std::map<std::string_view, Capacity> zones;
  for (const auto& [id, node] : map_.nodes()) {
    if (!IsUsableNode(id)) continue;
    const std::uint64_t replicas = std::min(node.report.replicas_max, shards);
    largest_node.replicas = std::max(largest_node.replicas, replicas);
    for (Capacity* sum : {&all, &zones[node.report.zone]}) {
      ++sum->nodes;
      sum->replicas += replicas;
    }
  }
  const auto check_loss = [&](std::string_view what, Capacity lost) -> Status {
    if (all.replicas - lost.replicas >= shards * std::min(replicas_wanted_, all.nodes - lost.nodes))
      return OkStatus();
    return Error(Code::kInvalidArgument,
                 fmt::format("cannot split, because the cluster would then lack the memory to "
                             "repair the loss of a {}. Raise the option memory, or add a node.",
                             what));
  };
  RETURN_IF_ERROR(check_loss("node", largest_node));
  // With fewer zones, the loss of one takes the quorums that a repair needs.
  if (zones.size() < 3) return OkStatus();
  for (const auto& [name, zone] : zones) RETURN_IF_ERROR(check_loss("zone", zone));
  return OkStatus();
}

const Survey::Shard* Survey::SiblingOf(const Shard& shard) const {
  const Shard* sibling = map_.FindShard(SiblingNumberOf(shard.number));
  return sibling == nullptr || sibling->is_sealed ? nullptr : sibling;
}

bool Survey::IsCramped(const Shard& shard, NodeId node) const {
  const Shard* sibling = SiblingOf(shard);
  return sibling != nullptr && !IsPurged(shard) && !IsPurged(*sibling) &&
         shard.Find(node) != nullptr && sibling->Find(node) != nullptr && IsLive(node) &&
         map_.FindNode(node)->report.free_bytes < BytesToPurge(ParentBytesOf(shard));
}

std::vector<Survey::Move> Survey::SeparationsOf(const Shard& shard) const {
  std::vector<Move> moves;
  for (const ShardMember& member : shard.members) {
    if (!IsCramped(shard, member.node)) continue;
    for (const NodeId to : staying_nodes_) {
      if (CanAdd(shard, to) && SiblingOf(shard)->Find(to) == nullptr &&
          ZonesAfter(shard, member.node, to) >= ZonesAfter(shard, 0, 0))
        moves.push_back({&shard, member.node, to});
    }
  }
  return moves;
}

std::string Survey::NameOf(NodeId node) const {
  const ShardMap::Node* found = map_.FindNode(node);
  if (found == nullptr || found->addresses.peer.empty()) return "member " + cluster::IdText(node);
  return fmt::format("member {} ({})", cluster::IdText(node),
                     EscapeBytes(found->addresses.peer, 300));
}

}  // namespace beachdb::sharding
