// A sharded cluster whose state only the test changes. Unlike the model in balancer_test_util.h, it
// carries out no step, so it can show the balancer any state, including one that lasts only for a
// moment in a real cluster.
//
// Thread safety: not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "sharding/balancer.h"
#include "sharding/step_audit_test_util.h"

namespace beachdb::sharding {

class StagedCluster {
 public:
  using NodeId = cluster::NodeId;
  using ShardNumber = cluster::ShardNumber;
  using State = cluster::ReplicaReport::State;

  static constexpr std::uint64_t kGiB = std::uint64_t{1} << 30;
  static constexpr std::uint64_t kSecond = 1'000'000'000;
  static constexpr std::uint64_t kReplaceAfterSeconds = 60;

  struct Node {
    std::string zone = {};
    std::uint64_t free_bytes = 10'000 * kGiB;
    std::uint64_t replicas_max = 100;
    bool is_up = true;
    bool is_member = true;  // of the root
  };
  struct Replica {
    NodeId node = 0;
    bool voter = true;
    State state = State::kHeld;
    cluster::Condition condition = cluster::Condition::kFit;
    std::uint64_t applied_index = 0;
    std::uint64_t snapshot_bytes_done = 0;
    std::uint64_t snapshot_bytes = 0;
    std::optional<std::uint64_t> bytes = {};  // overrides the size of the shard
    bool is_reported = true;
    bool knows_revision = true;  // Otherwise it reports the previous revision.
  };
  struct Shard {
    std::vector<Replica> replicas = {};  // in the order in which they were added
    NodeId leader = 0;
    std::uint64_t commit_index = 1000;
    std::uint64_t bytes = kGiB;
    std::uint64_t parent_bytes = 0;
    bool is_settled = true;
    bool is_purged = true;
    bool is_sealed = false;
  };

  // Starts with healthy nodes that are numbered from 1, and with n shards that are numbered from n.
  // `placement` lists the voters of each shard, with its leader first. REQUIRES: n >= 2.
  StagedCluster(NodeId node_count, const std::vector<std::vector<NodeId>>& placement) {
    for (NodeId id = 1; id <= node_count; ++id) nodes[id] = {};
    auto number = static_cast<ShardNumber>(placement.size());
    for (const std::vector<NodeId>& voters : placement) {
      map_.Retire(cluster::ParentOf(number));
      Shard& shard = shards[number++];
      shard.leader = voters.front();
      for (const NodeId node : voters) shard.replicas.push_back({.node = node});
    }
    Report();
    Jump(100);
  }

  Replica& At(ShardNumber shard, NodeId node) {
    std::vector<Replica>& replicas = shards.at(shard).replicas;
    const auto found = std::ranges::find(replicas, node, &Replica::node);
    CHECK(found != replicas.end());
    return *found;
  }
  void AddVoter(ShardNumber shard, NodeId node) {
    shards.at(shard).replicas.push_back({.node = node});
  }
  void AddLearner(ShardNumber shard, NodeId node) {
    shards.at(shard).replicas.push_back({.node = node, .voter = false, .state = State::kEmpty});
  }
  void Remove(ShardNumber shard, NodeId node) {
    std::erase_if(shards.at(shard).replicas, [&](const Replica& r) { return r.node == node; });
  }
  // Makes a voter fetch a snapshot, without any progress.
  void StartFetch(ShardNumber shard, NodeId node) {
    At(shard, node).condition = cluster::Condition::kNeedsSnapshot;
    At(shard, node).snapshot_bytes = kGiB;
  }
  // Seals the shard, and creates its children, which are not purged yet.
  void Seal(ShardNumber shard) {
    Shard child = shards.at(shard);
    child.parent_bytes = child.bytes;
    child.is_purged = false;
    shards[cluster::LowerChildOf(shard)] = shards[cluster::UpperChildOf(shard)] = child;
    shards.at(shard).is_sealed = true;
  }
  void Retire(ShardNumber shard) {
    map_.Retire(shard);
    shards.erase(shard);
  }

  // Lets time pass. The nodes report their state at the end of each second.
  void Pass(std::uint64_t seconds) {
    for (std::uint64_t i = 0; i < seconds; ++i) Jump(1);
  }
  // Works like Pass, but the nodes report only at the end.
  void Jump(std::uint64_t seconds) {
    now_ += seconds * kSecond;
    Report();
  }

  // Lets a second pass, and returns the balancer's steps after an audit.
  std::vector<cluster::ShardStep> NextSteps() {
    Pass(1);
    std::vector<cluster::ShardStep> steps = balancer_.NextSteps(map_, options);
    audit_.Check(map_, options, steps);
    return steps;
  }
  // Works like NextSteps, but returns a text such as "2: add 4, 3: split".
  std::string NextStepsText() {
    std::string text;
    for (const cluster::ShardStep& step : NextSteps())
      text += (text.empty() ? "" : ", ") + StepText(step);
    return text;
  }

  const ShardMap& map() const { return map_; }

  std::map<NodeId, Node> nodes;
  std::map<ShardNumber, Shard> shards;
  std::set<std::pair<NodeId, NodeId>> broken_links;  // The balancer still hears both ends.
  cluster::ShardingSettings settings;
  BalancerOptions options{.replace_after_nanos = kReplaceAfterSeconds * kSecond};

 private:
  // Returns the part of a report that all replicas of the shard share. It raises the revision if
  // the test has changed the members.
  cluster::ReplicaReport CommonReportOn(ShardNumber number, const Shard& shard) {
    std::vector<cluster::ShardMember> members;
    members.reserve(shard.replicas.size());
    for (const Replica& replica : shard.replicas)
      members.push_back({replica.node, 1, replica.voter});
    auto& [revision, previous] = memberships_[number];
    if (std::exchange(previous, members) != members) ++revision;
    return {.shard = number,
            .generation = 1,
            .term = now_ + 1,  // Any report may name a new leader.
            .leader = shard.leader,
            .revision = revision,
            .members = members,
            .commit_index = shard.commit_index,
            .has_committed = true,
            .parent_bytes = shard.parent_bytes,
            .is_purged = shard.is_purged,
            .is_sealed = shard.is_sealed};
  }

  cluster::LinkTable Links() const {
    std::vector<cluster::MemberStatus> members;
    for (const auto& [id, node] : nodes) {
      cluster::NodeHealth health;
      for (const auto& [other_id, other] : nodes) {
        if (!other.is_up || broken_links.contains({id, other_id}) ||
            broken_links.contains({other_id, id}))
          health.silent_voters.push_back(other_id);
      }
      members.push_back({.member = {id, true, {}},
                         .live = node.is_up,
                         .report = cluster::NodeReport{.health = health}});
    }
    return cluster::LinkTable(members);
  }

  void Report() {
    cluster::Membership root;
    root.sharding = settings;
    for (const auto& [id, node] : nodes) {
      if (node.is_member) root.members.push_back({id, true, {}});
    }
    map_.SetRoot(root, now_);
    map_.SetLinks(Links());
    std::map<NodeId, cluster::ShardsReport> reports;
    for (const auto& [number, shard] : shards) {
      const cluster::ReplicaReport common = CommonReportOn(number, shard);
      for (const Replica& replica : shard.replicas) {
        if (!replica.is_reported) continue;
        cluster::ReplicaReport& report = reports[replica.node].replicas.emplace_back(common);
        report.state = replica.state;
        report.condition = replica.condition;
        report.revision -= replica.knows_revision ? 0 : 1;
        report.members_are_settled = shard.is_settled && replica.node == shard.leader;
        report.applied_index = replica.applied_index;
        report.snapshot_bytes_done = replica.snapshot_bytes_done;
        report.snapshot_bytes = replica.snapshot_bytes;
        report.bytes = replica.bytes.value_or(shard.bytes);
      }
    }
    for (const auto& [id, node] : nodes) {
      if (!node.is_up) continue;
      cluster::ShardsReport& report = reports[id];
      report.zone = node.zone;
      report.free_bytes = node.free_bytes;
      report.replicas_max = node.replicas_max;
      EXPECT_TRUE(map_.NoteReport(id, std::move(report), now_).ok());
    }
    map_.Refresh(now_);
  }

  std::uint64_t now_ = 0;
  // The revision and the members that each shard has reported last.
  std::map<ShardNumber, std::pair<std::uint64_t, std::vector<cluster::ShardMember>>> memberships_;
  ShardMap map_{0, 0};  // No node is the map's own, so any of them can fall silent.
  Balancer balancer_;
  StepAudit audit_;
};

// One row of a table of tests: a change of a staged cluster, and a text that describes the result.
struct StagedCase {
  const char* name;
  void (*change)(StagedCluster&);
  const char* want;
};

// Applies each case to a copy of `base`, and compares the balancer's next steps.
inline void ExpectSteps(const StagedCluster& base, const std::vector<StagedCase>& cases) {
  for (const StagedCase& c : cases) {
    SCOPED_TRACE(c.name);
    StagedCluster staged = base;
    c.change(staged);
    EXPECT_EQ(staged.NextStepsText(), c.want);
  }
}

}  // namespace beachdb::sharding
