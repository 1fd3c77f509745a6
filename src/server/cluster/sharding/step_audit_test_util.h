// Checks each step of one balancer against the promises of docs/internals/sharding.md. The audit
// reads the nodes' reports itself instead of using balancer_survey.h, so that it does not share the
// faults of that code. It relies on outages.h, which has its own test.
//
// Thread safety: not thread-safe.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "sharding/balancer.h"

namespace beachdb::sharding {

// Returns a text such as "4: add 2", which adds node 2 to shard 4.
inline std::string StepText(const cluster::ShardStep& step) {
  constexpr const char* kVerbs[] = {"add", "remove", "transfer", "split"};
  const std::string text = fmt::format("{}: {}", step.shard, kVerbs[static_cast<int>(step.what)]);
  return step.node == 0 ? text : fmt::format("{} {}", text, step.node);
}

class StepAudit {
 public:
  // Fails the test if a step breaks a promise. Call this with each result of Balancer::NextSteps.
  void Check(const ShardMap& map, const BalancerOptions& options,
             const std::vector<cluster::ShardStep>& steps) {
    map_ = &map;
    options_ = options;
    std::erase_if(pending_, [&](const Pending& pending) {
      const Shard* shard = map.FindShard(pending.step.shard);
      return shard == nullptr || shard->is_sealed || shard->revision != pending.step.revision ||
             shard->leader != pending.leader || map.now() - pending.at >= kPendingNanos;
    });
    for (const cluster::ShardStep& step : steps) {
      SCOPED_TRACE(fmt::format("second {}, step {}", map.now() / 1'000'000'000, StepText(step)));
      const Shard* shard = map.FindShard(step.shard);
      ASSERT_NE(shard, nullptr);
      CheckStep(*shard, step);
      pending_.push_back({step, shard->leader, map.now()});
    }
  }

 private:
  using NodeId = cluster::NodeId;
  using Member = cluster::ShardMember;
  using Shard = ShardMap::Shard;
  using State = cluster::ReplicaReport::State;
  using What = cluster::ShardStep::What;

  static constexpr std::uint64_t kPendingNanos = 5'000'000'000;
  static constexpr std::uint64_t kStalledNanos = 30'000'000'000;

  // A step that the map does not show yet.
  struct Pending {
    cluster::ShardStep step;
    NodeId leader = 0;
    std::uint64_t at = 0;
  };

  void CheckStep(const Shard& shard, const cluster::ShardStep& step) const {
    ASSERT_FALSE(shard.is_sealed);
    ASSERT_NE(shard.leader, 0U);
    EXPECT_TRUE(map_->IsRetired(cluster::ParentOf(shard.number)));
    EXPECT_EQ(step.revision, shard.revision);
    for (const Pending& pending : pending_)
      EXPECT_NE(pending.step.shard, step.shard) << "a shard has one change at a time";
    if (step.what == What::kAdd) return CheckAddition(shard, step.node);
    if (step.what == What::kSplit) return CheckSplit(shard);
    const Member* member = shard.Find(step.node);
    ASSERT_NE(member, nullptr);
    if (step.what == What::kTransfer) return CheckTransfer(shard, *member);
    if (member->voter) return CheckRemovalOfVoter(shard, *member);
    EXPECT_FALSE(IsUsable(shard, *member)) << "the learner may still catch up";
  }

  void CheckAddition(const Shard& shard, NodeId to) const {
    EXPECT_TRUE(IsSettled(shard));
    EXPECT_LE(shard.members.size(), ReplicasWanted()) << "a surplus voter must go first";
    EXPECT_EQ(shard.Find(to), nullptr);
    ASSERT_TRUE(IsLive(to) && IsStaying(to));
    EXPECT_FALSE(HasTroubledDisk(to));
    EXPECT_TRUE(HasSpareMemory(to));
    EXPECT_GT(map_->FindNode(to)->report.free_bytes, BytesOf(shard) / 4 * 5);
    EXPECT_TRUE(map_->links().AreLinked(shard.leader, to));
    const std::set<NodeId> occupied = OccupiedNodes();
    EXPECT_FALSE(occupied.contains(to)) << "the receiver has another snapshot or split";
    EXPECT_FALSE(occupied.contains(shard.leader)) << "the sender has another snapshot or split";
    if (NeedsRepair(shard)) return;

    EXPECT_TRUE(ReachesWorkingVoters(shard, to));
    EXPECT_GE(WorkingCount(shard) + 1, shard.members.size()) << "only the source may be ailing";
    // A move may free the memory for the repair of another shard.
    EXPECT_TRUE(map_->settings().balances ||
                std::ranges::any_of(Leaves(), [&](const Shard* s) { return NeedsRepair(*s); }));
  }

  void CheckRemovalOfVoter(const Shard& shard, const Member& member) const {
    const bool works = Works(shard, member);
    const std::size_t working = WorkingCount(shard) - (works ? 1 : 0);
    const std::size_t voters = CountOf(shard, [](const Member& other) { return other.voter; }) - 1;
    EXPECT_GT(2 * working, voters) << "the remaining voters have no quorum";
    if (IsLost(shard, member)) return;

    EXPECT_TRUE(IsSettled(shard));
    if (works) {
      EXPECT_EQ(working, voters) << "a working voter stays until all others work";
    }
    if (IsUsable(shard, member)) {
      EXPECT_EQ(UsableCount(shard), shard.members.size()) << "an unusable voter goes first";
    }
    if (works && member.node == shard.leader) {
      EXPECT_TRUE(std::ranges::any_of(shard.members, [&](const Member& next) {
        return next != member && ReachesWorkingVoters(shard, next.node);
      })) << "the leader has no successor";
    }
    if (shard.members.size() > ReplicasWanted()) return;
    EXPECT_FALSE(IsStaying(member.node)) << "the voter is not surplus";
    for (const auto& [id, node] : map_->nodes())
      EXPECT_FALSE(IsStaying(id) && shard.Find(id) == nullptr) << id << " has no replica yet";
  }

  void CheckTransfer(const Shard& shard, const Member& to) const {
    EXPECT_TRUE(map_->settings().balances);
    EXPECT_TRUE(IsSettled(shard));
    EXPECT_LE(shard.members.size(), ReplicasWanted());
    EXPECT_NE(to.node, shard.leader);
    ASSERT_TRUE(Works(shard, to) && IsUsable(shard, to));
    const cluster::Condition condition = map_->ReportOf(shard, to)->condition;
    EXPECT_EQ(condition, cluster::Condition::kFit);
    std::vector<NodeId> voters;
    voters.reserve(shard.members.size());
    for (const Member& member : shard.members) voters.push_back(member.node);
    EXPECT_LE(map_->links().RankOf(to.node, condition, voters),
              map_->links().RankOf(shard.leader, map_->LeaderReportOf(shard)->condition, voters));
    for (const Pending& pending : pending_) {
      if (pending.step.what != What::kTransfer) continue;
      for (const NodeId node : {pending.leader, pending.step.node})
        EXPECT_TRUE(node != to.node && node != shard.leader) << node << " has another transfer";
    }
  }

  void CheckSplit(const Shard& shard) const {
    EXPECT_TRUE(map_->settings().balances);
    EXPECT_TRUE(IsSettled(shard));
    EXPECT_TRUE(map_->LeaderReportOf(shard)->is_purged);
    EXPECT_EQ(shard.members.size(), ReplicasWanted());
    const std::set<NodeId> occupied = OccupiedNodes();
    for (const Member& member : shard.members) {
      ASSERT_TRUE(Works(shard, member) && IsUsable(shard, member)) << member.node;
      EXPECT_TRUE(HasSpareMemory(member.node)) << member.node;
      EXPECT_FALSE(occupied.contains(member.node)) << member.node << " has a snapshot or split";
    }
    const std::vector<const Shard*> leaves = Leaves();
    std::size_t shards = leaves.size();
    for (const Pending& pending : pending_) shards += pending.step.what == What::kSplit ? 1 : 0;
    EXPECT_LT(shards, cluster::kShardsMax);
    if (BytesOf(shard) > options_.shard_bytes_max) return;

    std::size_t nodes = 0;
    for (const auto& [id, node] : map_->nodes()) nodes += IsUsableNode(id) ? 1 : 0;
    EXPECT_LT(shards, std::bit_ceil(nodes)) << "there are enough shards";
    EXPECT_EQ(cluster::SlotsOf(shard.number).size(),
              cluster::SlotsOf(leaves.front()->number).size());
  }

  // Returns the nodes that send or receive a snapshot, or take part in a split. Work that has
  // stalled does not count.
  std::set<NodeId> OccupiedNodes() const {
    std::set<NodeId> nodes;
    for (const Pending& pending : pending_) {
      if (pending.step.what == What::kAdd) nodes.insert({pending.leader, pending.step.node});
      if (pending.step.what != What::kSplit) continue;
      for (const Member& member : map_->FindShard(pending.step.shard)->members)
        nodes.insert(member.node);
    }
    for (const auto& [number, shard] : map_->shards()) {
      for (const Member& member : shard.members) {
        if (shard.is_sealed) {
          if (map_->now() - shard.sealed_since < kStalledNanos) nodes.insert(member.node);
          continue;
        }
        const cluster::ReplicaReport* replica = map_->ReportOf(shard, member);
        const bool fetches = !member.voter || (replica != nullptr && replica->snapshot_bytes > 0);
        if (fetches && IsLive(member.node) &&
            map_->outages().NanosOf(number, member.node) <
                std::min(kStalledNanos, options_.replace_after_nanos))
          nodes.insert({member.node, shard.leader});
      }
    }
    return nodes;
  }

  bool IsLive(NodeId id) const { return map_->FindNode(id) != nullptr && map_->FindNode(id)->live; }
  bool IsStaying(NodeId id) const {
    const ShardMap::Node* node = map_->FindNode(id);
    return node != nullptr && node->is_member && !node->is_draining;
  }
  bool IsUsableNode(NodeId id) const {
    return IsStaying(id) &&
           map_->now() - map_->FindNode(id)->heard_at < options_.replace_after_nanos;
  }
  bool HasTroubledDisk(NodeId id) const {
    using enum cluster::Condition;
    return std::ranges::any_of(map_->FindNode(id)->report.replicas, [](const auto& replica) {
      return replica.state != State::kDeleted &&
             std::set{kDiskFull, kEngineHangs, kLogHangs, kStopping}.contains(replica.condition);
    });
  }
  bool HasSpareMemory(NodeId id) const {
    const auto held =
        std::ranges::count_if(Leaves(), [&](const Shard* s) { return s->Find(id) != nullptr; });
    return std::cmp_less(held, map_->FindNode(id)->report.replicas_max);
  }
  std::size_t ReplicasWanted() const {
    std::size_t members = 0;
    for (const auto& [id, node] : map_->nodes()) members += node.is_member ? 1 : 0;
    return std::min<std::size_t>(members, map_->settings().replicas);
  }
  // Returns the unsealed shards, the widest first.
  std::vector<const Shard*> Leaves() const {
    std::vector<const Shard*> leaves;
    for (const auto& [number, shard] : map_->shards()) {
      if (!shard.is_sealed) leaves.push_back(&shard);
    }
    return leaves;
  }

  bool HasState(const Shard& shard, const Member& member, State state) const {
    const cluster::ReplicaReport* replica = map_->ReportOf(shard, member);
    return replica != nullptr && replica->state == state;
  }
  bool IsLost(const Shard& shard, const Member& member) const {
    return HasState(shard, member, State::kDeleted) || HasState(shard, member, State::kDiverged);
  }
  bool Works(const Shard& shard, const Member& member) const {
    return member.voter && IsLive(member.node) && HasState(shard, member, State::kHeld) &&
           cluster::TraitsOf(map_->ReportOf(shard, member)->condition).may_take_over;
  }
  bool IsUsable(const Shard& shard, const Member& member) const {
    return IsUsableNode(member.node) && !IsLost(shard, member) &&
           map_->outages().NanosOf(shard.number, member.node) <= options_.replace_after_nanos;
  }
  bool ReachesWorkingVoters(const Shard& shard, NodeId id) const {
    return std::ranges::none_of(shard.members, [&](const Member& member) {
      return Works(shard, member) && !map_->links().AreLinked(id, member.node);
    });
  }

  template <typename Predicate>
  static std::size_t CountOf(const Shard& shard, const Predicate& predicate) {
    return static_cast<std::size_t>(std::ranges::count_if(shard.members, predicate));
  }
  std::size_t WorkingCount(const Shard& shard) const {
    return CountOf(shard, [&](const Member& member) { return Works(shard, member); });
  }
  std::size_t UsableCount(const Shard& shard) const {
    return CountOf(shard, [&](const Member& member) { return IsUsable(shard, member); });
  }
  bool NeedsRepair(const Shard& shard) const { return UsableCount(shard) < ReplicasWanted(); }
  bool IsSettled(const Shard& shard) const {
    const cluster::ReplicaReport* leader = map_->LeaderReportOf(shard);
    return leader->members_are_settled && leader->revision == shard.revision &&
           std::ranges::all_of(shard.members, &Member::voter);
  }
  // Returns the lower median of the replicas' sizes.
  std::uint64_t BytesOf(const Shard& shard) const {
    std::vector<std::uint64_t> sizes;
    for (const Member& member : shard.members) {
      if (HasState(shard, member, State::kHeld))
        sizes.push_back(map_->ReportOf(shard, member)->bytes);
    }
    std::ranges::sort(sizes);
    return sizes.empty() ? 0 : sizes[(sizes.size() - 1) / 2];
  }

  const ShardMap* map_ = nullptr;  // is valid only during Check
  BalancerOptions options_;
  std::vector<Pending> pending_;
};

}  // namespace beachdb::sharding
