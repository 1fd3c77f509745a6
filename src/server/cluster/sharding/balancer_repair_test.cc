// Checks the steps that rules 1 to 3 of balancer.h choose, on both sides of each condition.
#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "sharding/balancer.h"
#include "sharding/staged_cluster_test_util.h"

namespace beachdb::sharding::balancer_repair_test {
namespace {

using enum cluster::Condition;
using State = StagedCluster::State;

constexpr std::uint64_t kGiB = StagedCluster::kGiB;
constexpr std::uint64_t kDelay = StagedCluster::kReplaceAfterSeconds;

// Repairs do not need the balancer to be on, so the cases run without the other rules.
void ExpectRepairs(StagedCluster base, const std::vector<StagedCase>& cases) {
  base.settings.balances = false;
  ExpectSteps(base, cases);
}

// Node 3 holds only shard 2, and only node 4 can take that replica.
StagedCluster FourNodes() { return {4, {{1, 2, 3}, {2, 1, 4}}}; }

TEST(BalancerRepairTest, AHopelessMemberIsRemovedUnlessTheQuorumNeedsIt) {
  ExpectRepairs(
      FourNodes(),
      {
          {"healthy", [](StagedCluster&) {}, ""},
          {"deleted", [](StagedCluster& c) { c.At(2, 3).state = State::kDeleted; }, "2: remove 3"},
          {"diverged", [](StagedCluster& c) { c.At(2, 3).state = State::kDiverged; },
           "2: remove 3"},
          {"diverged, and another voter is silent",
           [](StagedCluster& c) {
             c.At(2, 3).state = State::kDiverged;
             c.nodes[2].is_up = false;
           },
           "2: add 4"},
          {"diverged, while a learner catches up",
           [](StagedCluster& c) {
             c.At(2, 3).state = State::kDiverged;
             c.AddLearner(2, 4);
           },
           "2: remove 3"},
          {"a learner without progress for replace-after",
           [](StagedCluster& c) {
             c.AddLearner(2, 4);
             c.Pass(kDelay);
           },
           ""},
          {"a learner without progress for longer",
           [](StagedCluster& c) {
             c.AddLearner(2, 4);
             c.Pass(kDelay + 1);
           },
           "2: remove 4"},
          {"a hopeless learner, even if few voters work",
           [](StagedCluster& c) {
             c.AddLearner(2, 4);
             c.At(2, 4).state = State::kDeleted;
             c.At(2, 2).condition = c.At(2, 3).condition = kDiskFull;
           },
           "2: remove 4"},
          {"a learner on a draining node",
           [](StagedCluster& c) {
             c.nodes[5] = {};
             c.AddLearner(2, 5);
             c.settings.draining = {5};
           },
           "2: remove 5"},
      });
}

TEST(BalancerRepairTest, AnUnusableReplicaGetsAReplacement) {
  ExpectRepairs(
      FourNodes(),
      {
          {"draining", [](StagedCluster& c) { c.settings.draining = {3}; }, "2: add 4"},
          {"removed from the root", [](StagedCluster& c) { c.nodes.erase(3); }, "2: add 4"},
          {"removed from the root, but still running",
           [](StagedCluster& c) { c.nodes[3].is_member = false; }, "2: add 4"},
          {"banned",
           [](StagedCluster& c) {
             c.nodes[3].is_up = false;
             c.settings.banned = {3};
           },
           "2: add 4"},
          {"silent for almost replace-after",
           [](StagedCluster& c) {
             c.nodes[3].is_up = false;
             c.Pass(kDelay - 2);
           },
           ""},
          {"silent for replace-after",
           [](StagedCluster& c) {
             c.nodes[3].is_up = false;
             c.Pass(kDelay - 1);
           },
           "2: add 4"},
          {"never reported",
           [](StagedCluster& c) {
             c.At(2, 3).is_reported = false;
             c.Pass(kDelay + 1);
           },
           "2: add 4"},
          {"slow but working",
           [](StagedCluster& c) {
             c.At(2, 3).condition = kSlowSyncs;
             c.Pass(kDelay + 1);
           },
           ""},
          {"every other node has a replica",
           [](StagedCluster& c) {
             c.nodes.erase(4);
             c.Remove(3, 4);
             c.AddVoter(3, 3);
             c.settings.draining = {3};
           },
           "2: remove 3, 3: remove 3"},
      });
}

TEST(BalancerRepairTest, OnlyASuitableNodeGetsTheReplica) {
  StagedCluster base = FourNodes();
  base.settings.draining = {3};
  ExpectRepairs(
      base,
      {
          {"silent", [](StagedCluster& c) { c.nodes[4].is_up = false; }, ""},
          {"full disk", [](StagedCluster& c) { c.At(3, 4).condition = kDiskFull; }, ""},
          {"hung engine", [](StagedCluster& c) { c.At(3, 4).condition = kEngineHangs; }, ""},
          {"hung log", [](StagedCluster& c) { c.At(3, 4).condition = kLogHangs; }, ""},
          {"stopping", [](StagedCluster& c) { c.At(3, 4).condition = kStopping; }, ""},
          {"one damaged replica", [](StagedCluster& c) { c.At(3, 4).condition = kDamaged; },
           "2: add 4"},
          {"the last condition of a deleted replica",
           [](StagedCluster& c) {
             c.At(3, 4) = {.node = 4, .state = State::kDeleted, .condition = kDiskFull};
           },
           "3: remove 4, 2: add 4"},
          {"too little space", [](StagedCluster& c) { c.nodes[4].free_bytes = kGiB / 4 * 5; }, ""},
          {"just enough space", [](StagedCluster& c) { c.nodes[4].free_bytes = kGiB / 4 * 5 + 1; },
           "2: add 4"},
          {"space for the median replica",
           [](StagedCluster& c) {
             c.nodes[4].free_bytes = 2 * kGiB;
             c.At(2, 1).bytes = 9 * kGiB;
           },
           "2: add 4"},
          {"space only for the smallest replica",
           [](StagedCluster& c) {
             c.nodes[4].free_bytes = 2 * kGiB;
             c.At(2, 1).bytes = c.At(2, 2).bytes = 9 * kGiB;
           },
           ""},
          {"space only for replicas without data",
           [](StagedCluster& c) {
             c.nodes[4].free_bytes = kGiB;
             for (const cluster::NodeId node : {2U, 3U})
               c.At(2, node) = {.node = node, .state = State::kEmpty, .bytes = 0};
           },
           ""},
          {"no memory", [](StagedCluster& c) { c.nodes[4].replicas_max = 1; }, ""},
          {"just enough memory", [](StagedCluster& c) { c.nodes[4].replicas_max = 2; }, "2: add 4"},
          {"no link to the leader",
           [](StagedCluster& c) {
             c.broken_links = {{1, 4}};
           },
           ""},
          {"no link to a follower",
           [](StagedCluster& c) {
             c.broken_links = {{2, 4}};
           },
           "2: add 4"},
      });
}

// Lets shard 3 give up a learner on node 3 that has made no progress for this long.
void AbandonLearner(StagedCluster& staged, std::uint64_t seconds) {
  staged.AddLearner(3, 3);
  staged.Pass(seconds);
  staged.Remove(3, 3);
  staged.Pass(1);
}

// Shard 3 lacks a replica. Node 3 holds 1 GiB, and node 4 holds 2 GiB.
TEST(BalancerRepairTest, TheBestFreeNodeGetsTheReplica) {
  StagedCluster base(4, {{1, 2}, {2, 1, 3}, {1, 2, 4}});
  base.shards[5].bytes = 2 * kGiB;
  ExpectRepairs(
      base, {
                {"the emptiest", [](StagedCluster&) {}, "3: add 3"},
                {"the emptiest, whatever its ID is",
                 [](StagedCluster& c) { c.shards[4].bytes = 3 * kGiB; }, "3: add 4"},
                {"one in a new zone", [](StagedCluster& c) { c.nodes[4].zone = "b"; }, "3: add 4"},
                {"one that is about as empty as a busy one",
                 [](StagedCluster& c) { c.StartFetch(4, 3); }, "3: add 4"},
                {"not one that is much fuller than a busy one",
                 [](StagedCluster& c) {
                   c.StartFetch(4, 3);
                   c.shards[5].bytes = 3 * kGiB;
                 },
                 ""},
                {"one whose snapshot has stalled",
                 [](StagedCluster& c) {
                   c.StartFetch(4, 3);
                   c.Pass(30);
                 },
                 "3: add 3"},
                {"none while the leader sends another snapshot",
                 [](StagedCluster& c) { c.StartFetch(5, 4); }, ""},
                {"any if the receiver of that snapshot is silent",
                 [](StagedCluster& c) {
                   c.StartFetch(5, 4);
                   c.Pass(1);
                   c.nodes[4].is_up = false;
                 },
                 "3: add 3"},
                {"not one that has failed, even in a new zone",
                 [](StagedCluster& c) {
                   AbandonLearner(c, kDelay);
                   c.nodes[3].zone = "b";
                   c.Jump(10 * kDelay - 2);
                 },
                 "3: add 4"},
                {"one that has failed long ago",
                 [](StagedCluster& c) {
                   AbandonLearner(c, kDelay);
                   c.Jump(10 * kDelay - 1);
                 },
                 "3: add 3"},
                {"one that has failed, if there is no other",
                 [](StagedCluster& c) {
                   AbandonLearner(c, kDelay);
                   c.nodes[4].free_bytes = 0;
                 },
                 "3: add 3"},
                {"one whose learner was removed early",
                 [](StagedCluster& c) { AbandonLearner(c, kDelay / 4); }, "3: add 3"},
                {"the weakest shard goes first",
                 [](StagedCluster& c) {
                   c.Remove(5, 2);
                   c.Remove(5, 4);
                 },
                 "5: add 4"},
            });
}

// Shard 2 lacks a replica, and the only other nodes, 3 and 4, have no memory for it.
TEST(BalancerRepairTest, AnotherShardMovesToFreeTheMemoryForARepair) {
  StagedCluster staged(4, {{1, 2}, {3, 4, 1}});
  staged.settings.balances = false;
  staged.nodes[3].replicas_max = staged.nodes[4].replicas_max = 1;
  staged.nodes[3].free_bytes = 0;
  ExpectSteps(staged, {
                          {"the leader has no link to the node",
                           [](StagedCluster& c) {
                             c.broken_links = {{1, 4}};
                           },
                           ""},
                          {"a learner has failed on the node",
                           [](StagedCluster& c) {
                             c.AddLearner(2, 4);
                             c.Pass(kDelay);
                             c.Remove(2, 4);
                           },
                           ""},
                      });
  ASSERT_EQ(staged.NextStepsText(), "3: add 2");
  const cluster::ShardingStatus status = DescribeShards(staged.map(), staged.options);
  EXPECT_EQ(status.blocked_shards, 0U) << "the repair needs no new node";
  staged.AddVoter(3, 2);
  ASSERT_EQ(staged.NextStepsText(), "3: remove 4");
  staged.Remove(3, 4);
  EXPECT_EQ(staged.NextStepsText(), "2: add 4");
}

// Shard 3 has a surplus voter. Its newest one, node 4, is the fullest, and node 3 is the next.
TEST(BalancerRepairTest, TheLeastUsefulSurplusVoterIsRemoved) {
  ExpectRepairs(
      {6, {{1, 2, 3, 4}, {3, 4, 5}, {4, 5, 6}}},
      {
          {"the fullest except the newest", [](StagedCluster&) {}, "3: remove 3"},
          {"one that shares its zone",
           [](StagedCluster& c) {
             c.nodes[1].zone = "a";
             c.nodes[3].zone = "b";
           },
           "3: remove 2"},
          {"a draining one", [](StagedCluster& c) { c.settings.draining = {2}; }, "3: remove 2"},
          {"a stuck one", [](StagedCluster& c) { c.At(3, 2).condition = kDiskFull; },
           "3: remove 2"},
          {"none while one has been silent only briefly",
           [](StagedCluster& c) {
             c.nodes[2].is_up = false;
             c.Pass(3);
           },
           ""},
          {"one that stays silent",
           [](StagedCluster& c) {
             c.nodes[2].is_up = false;
             c.Pass(4);
           },
           "3: remove 2"},
          {"none while one fetches a snapshot", [](StagedCluster& c) { c.StartFetch(3, 2); }, ""},
          {"none while a draining one is needed for a silent one",
           [](StagedCluster& c) {
             c.settings.draining = {1};
             c.nodes[2].is_up = false;
             c.Pass(10);
           },
           ""},
          {"of two unusable ones, the one that does not work",
           [](StagedCluster& c) {
             c.settings.draining = {1, 2};
             c.StartFetch(3, 2);
           },
           "3: remove 2"},
          {"a draining leader", [](StagedCluster& c) { c.settings.draining = {1}; }, "3: remove 1"},
          {"no leader without a successor",
           [](StagedCluster& c) {
             c.settings.draining = {1};
             c.broken_links = {{2, 3}, {3, 4}};
           },
           ""},
          {"a follower, which needs no successor",
           [](StagedCluster& c) {
             c.settings.draining = {2};
             c.broken_links = {{2, 3}, {3, 4}};
           },
           "3: remove 2"},
          {"none while an operator may finish a move",
           [](StagedCluster& c) {
             c.Remove(3, 4);
             c.Pass(1);
             c.AddVoter(3, 4);
             c.Pass(4);
           },
           ""},
          {"one after the operator has had the time",
           [](StagedCluster& c) {
             c.Remove(3, 4);
             c.Pass(1);
             c.AddVoter(3, 4);
             c.Pass(5);
           },
           "3: remove 3"},
          {"an unusable one at once",
           [](StagedCluster& c) {
             c.Remove(3, 4);
             c.Pass(1);
             c.AddVoter(3, 4);
             c.settings.draining = {2};
           },
           "3: remove 2"},
      });
}

TEST(BalancerRepairTest, AStepWithoutEffectIsRepeatedAfterFiveSeconds) {
  StagedCluster staged = FourNodes();
  staged.settings.balances = false;
  staged.At(2, 3).state = State::kDeleted;
  for (int second = 0; second <= 10; ++second)
    EXPECT_EQ(staged.NextStepsText(), second % 5 == 0 ? "2: remove 3" : "") << second;
}

TEST(BalancerRepairTest, ALeaderIsRemovedAsSoonAsItHasHandedOver) {
  StagedCluster staged(6, {{1, 2, 3, 4}, {4, 5, 6}});
  staged.settings.balances = false;
  staged.settings.draining = {1};
  ASSERT_EQ(staged.NextStepsText(), "2: remove 1");
  staged.shards[2].leader = 2;
  ASSERT_EQ(staged.NextStepsText(), "2: remove 1");
  staged.shards[2].leader = 3;
  EXPECT_EQ(staged.NextStepsText(), "") << "the second step does not move the leadership";
}

}  // namespace
}  // namespace beachdb::sharding::balancer_repair_test
