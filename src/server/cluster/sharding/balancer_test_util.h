// A model of a sharded cluster without Raft, in which a round is one second. Steps take effect
// after random delays. Every round checks the balancer's steps against the model's true state, and
// against the reports (step_audit_test_util.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "sharding/balancer.h"
#include "sharding/step_audit_test_util.h"

namespace beachdb::sharding {

class ClusterModel {
 public:
  using NodeId = cluster::NodeId;
  using ShardNumber = cluster::ShardNumber;
  using ShardStep = cluster::ShardStep;

  static constexpr std::uint64_t kGiB = std::uint64_t{1} << 30;
  static constexpr std::uint64_t kRoundNanos = 1'000'000'000;

  struct Node {
    std::string zone = {};
    std::uint64_t disk_bytes = 100'000 * kGiB;
    std::uint64_t replicas_max = 1000;
    bool is_up = true;
    cluster::Condition condition = cluster::Condition::kFit;  // of its replicas that have a leader
    bool catches_up = true;  // Otherwise its learners apply entries, but keep their lag.
    // If it does not catch up, its learners advance, but lose that progress after this many rounds.
    std::uint64_t rounds_to_setback = 1;
  };
  struct Shard {
    std::vector<cluster::ShardMember> members = {};
    std::set<NodeId> lost = {};  // the members whose replicas are deleted
    std::uint64_t revision = 1;
    std::uint64_t term = 1;
    NodeId leader = 0;
    std::uint64_t owned_bytes = 0;
    std::uint64_t parent_bytes = 0;
    std::uint64_t fetched = 0;  // the rounds for which the learner has fetched its snapshot
    bool is_purged = false;
    bool is_sealed = false;
  };

  // Starts just after `beach cluster shard`.
  ClusterModel(std::uint64_t seed, const std::vector<Node>& first_nodes, std::uint64_t bytes)
      : random_(seed) {
    Shard root{.leader = 1, .owned_bytes = bytes};
    for (const Node& node : first_nodes) root.members.push_back({Join(node), 1, true});
    settings.replicas = first_nodes.size() >= 5 ? 5 : 3;
    CreateChildren(cluster::kRootShard, root);
    Report();
  }

  NodeId Join(Node node) {
    nodes[++last_id_] = std::move(node);
    return last_id_;
  }
  void RestartBalancer() {
    balancer_ = {};
    audit_ = {};
    for (Delivery& delivery : in_flight_) delivery.is_remembered = false;
  }
  void Send(const ShardStep& step) {
    in_flight_.push_back({step, round_ + 1 + random_.Uniform(3), shards.at(step.shard).term});
  }

  void RunRound() {
    ++round_;
    std::erase_if(in_flight_, [this](const Delivery& delivery) {
      if (delivery.due <= round_ && !(loses_steps && random_.OneIn(10))) Apply(delivery.step);
      return delivery.due <= round_;
    });
    const std::vector<ShardNumber> waiting = ShardsWhosePurgeWaits(map_, options);
    for (auto& [number, shard] : shards) {
      Advance(shard);
      if (shard.leader != 0 && map_.IsRetired(cluster::ParentOf(number)) && random_.OneIn(3) &&
          std::ranges::find(waiting, number) == waiting.end())
        shard.is_purged = true;
    }
    for (const ShardNumber number : map_.ShardsToRetire()) {
      map_.Retire(number);
      shards.erase(number);
    }
    for (const NodeId node : settings.draining) {
      if (nodes.contains(node) && IsDrained(map_, node)) nodes.erase(node);
    }
    Report();
    const std::vector<ShardStep> next_steps = balancer_.NextSteps(map_, options);
    audit_.Check(map_, options, next_steps);
    for (const ShardStep& step : next_steps) {
      CheckStep(step);
      ++steps[step.what];
      Send(step);
      in_flight_.back().is_remembered = true;
    }
  }

  // Returns the number of rounds that the balancer has needed, or -1 if it does not come to rest.
  int RunUntilRest(int rounds_max = 5000) {
    // The departure of a drained node can lower the number of replicas, which allows more steps.
    const auto is_leaving = [this](NodeId id) { return nodes.contains(id) && IsDrained(map_, id); };
    for (int rounds = 1; rounds <= rounds_max; ++rounds) {
      RunRound();
      if (in_flight_.empty() && std::ranges::none_of(settings.draining, is_leaving) &&
          Describe().is_balanced)
        return rounds;
    }
    return -1;
  }

  // Returns the number of steps that the balancer has started in these rounds.
  int Run(int rounds) {
    const int before = StepCount();
    for (int i = 0; i < rounds; ++i) RunRound();
    return StepCount() - before;
  }

  int StepCount() const {
    int count = 0;
    for (const auto& [what, number] : steps) count += number;
    return count;
  }
  std::uint64_t BytesOn(NodeId node) const {
    std::uint64_t bytes = 0;
    for (const auto& [number, shard] : shards) {
      if (!Holds(shard, node) || shard.is_sealed) continue;
      // Siblings share their files until they are purged.
      const auto sibling = shards.find(number ^ 1);
      const bool shares = sibling != shards.end() && Holds(sibling->second, node);
      bytes += shard.is_purged ? shard.owned_bytes : shard.parent_bytes / (shares ? 2 : 1);
    }
    return bytes;
  }
  static bool Holds(const Shard& shard, NodeId node) {
    return std::ranges::count(shard.members, node, &cluster::ShardMember::node) > 0;
  }
  bool AreLinked(NodeId one, NodeId other) const {
    return !broken_links.contains({one, other}) && !broken_links.contains({other, one});
  }
  // Returns the working voters that have a link to the node `leader`.
  std::vector<NodeId> VotersReachedBy(const Shard& shard, NodeId leader) const {
    std::vector<NodeId> voters = WorkingVoters(shard);
    std::erase_if(voters, [&](NodeId node) { return !AreLinked(leader, node); });
    return voters;
  }
  const ShardMap& map() const { return map_; }
  cluster::ShardingStatus Describe() const { return DescribeShards(map_, options); }
  Random& random() { return random_; }

  std::map<NodeId, Node> nodes;  // the members of the root
  std::map<ShardNumber, Shard> shards;
  std::set<std::pair<NodeId, NodeId>> broken_links;  // The balancer still hears both ends.
  cluster::ShardingSettings settings;
  BalancerOptions options{.replace_after_nanos = 60 * kRoundNanos};
  std::uint64_t skew_percent = 0;   // A split may give a child this much more than half.
  std::uint64_t noise_percent = 0;  // A report may overstate a size by this much.
  bool loses_steps = false;
  std::map<ShardStep::What, int> steps;

 private:
  struct Delivery {
    ShardStep step;
    std::uint64_t due = 0;
    std::uint64_t term = 0;
    bool is_remembered = false;  // The current balancer has started the step.
  };

  bool Works(const Shard& shard, NodeId node) const {
    return nodes.contains(node) && nodes.at(node).is_up && !shard.lost.contains(node) &&
           cluster::VerdictOf(nodes.at(node).condition) != cluster::Verdict::kStuck;
  }
  std::vector<NodeId> WorkingVoters(const Shard& shard, NodeId except = 0) const {
    std::vector<NodeId> working;
    for (const cluster::ShardMember& member : shard.members) {
      if (member.voter && member.node != except && Works(shard, member.node))
        working.push_back(member.node);
    }
    return working;
  }
  bool HasQuorum(const Shard& shard, NodeId except) const {
    const auto voters = std::ranges::count_if(
        shard.members, [&](const auto& member) { return member.voter && member.node != except; });
    return std::ssize(WorkingVoters(shard, except)) > voters / 2;
  }
  bool CanLead(const Shard& shard, NodeId node) const {
    return Works(shard, node) &&
           std::ssize(VotersReachedBy(shard, node)) >
               std::ranges::count(shard.members, true, &cluster::ShardMember::voter) / 2;
  }
  cluster::LeaderRank RankOf(const Shard& shard, NodeId node) const {
    std::vector<NodeId> voters;
    for (const cluster::ShardMember& member : shard.members) {
      if (member.voter) voters.push_back(member.node);
    }
    return map_.links().RankOf(node, nodes.at(node).condition, voters);
  }
  // Returns the followers with the best rank.
  std::vector<NodeId> Successors(const Shard& shard) const {
    std::vector<NodeId> voters = VotersReachedBy(shard, shard.leader);
    std::erase_if(voters,
                  [&](NodeId node) { return node == shard.leader || !CanLead(shard, node); });
    if (voters.empty()) return voters;
    const auto rank = [&](NodeId node) { return RankOf(shard, node); };
    const cluster::LeaderRank best = rank(std::ranges::min(voters, {}, rank));
    std::erase_if(voters, [&](NodeId node) { return rank(node) != best; });
    return voters;
  }
  void HandOverIfOutranked(Shard& shard) {
    const std::vector<NodeId> best = Successors(shard);
    if (!best.empty() && RankOf(shard, best.front()) < RankOf(shard, shard.leader) &&
        random_.OneIn(2))
      Elect(shard, best);
  }
  void Elect(Shard& shard, std::vector<NodeId> candidates) {
    std::erase_if(candidates, [&](NodeId node) { return !CanLead(shard, node); });
    if (candidates.empty()) return;
    shard.leader = candidates[random_.Uniform(candidates.size())];
    ++shard.term;
  }

  void CreateChildren(ShardNumber number, const Shard& parent) {
    Shard child{.members = parent.members,
                .leader = parent.leader,
                .owned_bytes = parent.owned_bytes / 100 * (50 + random_.Uniform(skew_percent + 1)),
                .parent_bytes = parent.owned_bytes};
    for (cluster::ShardMember& member : child.members) member.generation = 1;
    shards[cluster::LowerChildOf(number)] = child;
    child.owned_bytes = parent.owned_bytes - child.owned_bytes;
    shards[cluster::UpperChildOf(number)] = child;
  }

  void CheckStep(const ShardStep& step) {
    const Shard& shard = shards.at(step.shard);
    SCOPED_TRACE(testing::Message() << "round " << round_ << ", shard " << step.shard);
    for (const Delivery& earlier : in_flight_) {
      // A step is outdated if the members or the leader have changed for another reason.
      EXPECT_FALSE(earlier.is_remembered && earlier.step.shard == step.shard &&
                   earlier.step.revision == step.revision && earlier.term == shard.term)
          << "an earlier step is still on its way";
    }
    if (step.what == ShardStep::What::kRemove) {
      EXPECT_TRUE(HasQuorum(shard, step.node)) << "the quorum needs node " << step.node;
    }
    if (step.what == ShardStep::What::kSplit) {
      EXPECT_TRUE(shard.is_purged);
      EXPECT_EQ(WorkingVoters(shard).size(), shard.members.size());
    }
  }

  void Apply(const ShardStep& step) {
    const auto found = shards.find(step.shard);
    if (found == shards.end()) return;
    Shard& shard = found->second;
    if (shard.is_sealed || shard.leader == 0 || shard.revision != step.revision) return;
    switch (step.what) {
      case ShardStep::What::kAdd:
        shard.members.push_back({step.node, ++shard.revision, false});
        shard.fetched = 0;
        break;
      case ShardStep::What::kRemove:
        if (step.node == shard.leader) return Elect(shard, Successors(shard));
        std::erase_if(shard.members, [&](const auto& member) { return member.node == step.node; });
        shard.lost.erase(step.node);
        ++shard.revision;
        break;
      case ShardStep::What::kTransfer:
        if (!Works(shard, step.node)) return;
        shard.leader = step.node;
        ++shard.term;
        break;
      case ShardStep::What::kSplit:
        if (WorkingVoters(shard).size() != shard.members.size()) return;
        shard.is_sealed = true;
        CreateChildren(step.shard, shard);
        break;
    }
  }

  void Advance(Shard& shard) {
    if (shard.leader != 0 && !CanLead(shard, shard.leader)) {
      shard.leader = 0;
      return;
    }
    if (shard.leader == 0) return Elect(shard, WorkingVoters(shard));
    if (!broken_links.empty()) HandOverIfOutranked(shard);
    cluster::ShardMember& newest = shard.members.back();
    if (!newest.voter && Works(shard, newest.node) && AreLinked(shard.leader, newest.node) &&
        nodes.at(newest.node).catches_up && ++shard.fetched >= 2 && random_.OneIn(2)) {
      newest.voter = true;
      ++shard.revision;
    }
  }

  cluster::ReplicaReport ReportOn(ShardNumber number, const cluster::ShardMember& member) {
    using State = cluster::ReplicaReport::State;
    const Shard& shard = shards.at(number);
    if (shard.lost.contains(member.node))
      return {.shard = number, .generation = member.generation, .state = State::kDeleted};
    const std::uint64_t bytes = shard.is_purged ? shard.owned_bytes : shard.parent_bytes;
    const auto node = nodes.find(member.node);
    const bool has_leader =
        shard.leader != 0 && node != nodes.end() && AreLinked(shard.leader, member.node);
    const std::uint64_t passing_gain =
        has_leader && !node->second.catches_up ? round_ % node->second.rounds_to_setback : 0;
    return {.shard = number,
            .generation = member.generation,
            .state = member.voter ? State::kHeld : State::kEmpty,
            .condition = has_leader ? node->second.condition : cluster::Condition::kNoLeader,
            .term = shard.term,
            .leader = shard.leader,
            .revision = shard.revision,
            .members = shard.members,
            .members_are_settled = member.node == shard.leader,
            .commit_index = round_ + 100,
            .applied_index = member.voter ? round_ + 100 : round_ + passing_gain,
            .has_committed = shard.leader != 0,
            .snapshot_bytes_done = member.voter ? 0 : shard.fetched + passing_gain,
            .bytes = bytes + bytes / 100 * random_.Uniform(noise_percent + 1),
            .parent_bytes = shard.parent_bytes,
            .is_purged = shard.is_purged,
            .is_sealed = shard.is_sealed};
  }

  cluster::LinkTable Links() const {
    std::vector<cluster::MemberStatus> members;
    for (const auto& [id, node] : nodes) {
      cluster::NodeHealth health;
      for (const auto& [other_id, other] : nodes) {
        if (!other.is_up || !AreLinked(id, other_id)) health.silent_voters.push_back(other_id);
      }
      members.push_back({.member = {id, true, {}},
                         .live = node.is_up,
                         .report = cluster::NodeReport{.health = health}});
    }
    return cluster::LinkTable(members);
  }

  void Report() {
    const std::uint64_t now = round_ * kRoundNanos;
    cluster::Membership root;
    root.sharding = settings;
    for (const auto& [id, node] : nodes) root.members.push_back({id, true, {}});
    map_.SetRoot(root, now);
    map_.SetLinks(Links());
    cluster::ShardsReport common{.layout = {}, .retired = map_.LatestRetired()};
    if (!map_.IsRetired(cluster::kRootShard)) common.sealed.push_back(cluster::kRootShard);
    std::map<NodeId, std::vector<cluster::ReplicaReport>> replicas;
    for (const auto& [number, shard] : shards) {
      if (shard.is_sealed) common.sealed.push_back(number);
      for (const auto& member : shard.members)
        replicas[member.node].push_back(ReportOn(number, member));
    }
    for (const auto& [id, node] : nodes) {
      if (!node.is_up) continue;
      cluster::ShardsReport report = common;
      report.replicas = std::move(replicas[id]);
      report.zone = node.zone;
      report.free_bytes = node.disk_bytes - std::min(node.disk_bytes, BytesOn(id));
      report.disk_bytes = node.disk_bytes;
      report.replicas_max = node.replicas_max;
      EXPECT_TRUE(map_.NoteReport(id, std::move(report), now).ok());
    }
    map_.Refresh(now);
  }

  Random random_;
  std::uint64_t round_ = 0;
  NodeId last_id_ = 0;
  ShardMap map_{0, 0};  // No node is the map's own, so any of them can fall silent.
  Balancer balancer_;
  StepAudit audit_;
  std::vector<Delivery> in_flight_;
};

}  // namespace beachdb::sharding
