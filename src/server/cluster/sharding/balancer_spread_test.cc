// Checks the splits, moves and transfers with which the balancer spreads a healthy cluster's load
// (rules 4 to 6 of balancer.h, and the moves between zones), on both sides of each condition.
#include <algorithm>
#include <cstdint>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "sharding/balancer.h"
#include "sharding/staged_cluster_test_util.h"

namespace beachdb::sharding::balancer_spread_test {
namespace {

using enum cluster::Condition;

constexpr std::uint64_t kGiB = StagedCluster::kGiB;

// The first three nodes hold the shards 4 to 7, and any others are empty.
StagedCluster FourShards(cluster::NodeId nodes) {
  return {nodes, {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 2, 3}}};
}

// The nodes 1 to 3 hold the shards 8 to 11, and the nodes 4 to 6 hold the shards 12 to 15.
StagedCluster TwoGroups() {
  return {6,
          {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 2, 3}, {4, 5, 6}, {5, 6, 4}, {6, 4, 5}, {4, 5, 6}}};
}

TEST(BalancerSpreadTest, ALargeShardSplitsIfItsMembersHaveTheResources) {
  StagedCluster base = FourShards(3);
  base.shards[4].bytes = 90 * kGiB;
  ExpectSteps(
      base,
      {
          {"exactly shard-size", [](StagedCluster& c) { c.options.shard_bytes_max = 90 * kGiB; },
           ""},
          {"above shard-size", [](StagedCluster& c) { c.options.shard_bytes_max = 90 * kGiB - 1; },
           "4: split"},
          {"only one replica is that large",
           [](StagedCluster& c) { c.At(4, 2).bytes = c.At(4, 3).bytes = kGiB; }, ""},
          {"one split at a time", [](StagedCluster& c) { c.shards[6].bytes = 90 * kGiB; },
           "4: split"},
          {"another split is in progress",
           [](StagedCluster& c) {
             c.Seal(6);
             c.Pass(29);
           },
           ""},
          {"another split has stalled",
           [](StagedCluster& c) {
             c.Seal(6);
             c.Pass(30);
           },
           "4: split"},
          {"no memory", [](StagedCluster& c) { c.nodes[2].replicas_max = 4; }, ""},
          {"just enough memory", [](StagedCluster& c) { c.nodes[2].replicas_max = 5; }, "4: split"},
          {"a sealed shard needs no memory",
           [](StagedCluster& c) {
             c.Seal(6);
             c.Pass(30);
             c.nodes[2].replicas_max = 6;
           },
           "4: split"},
          {"no memory to repair the loss of a node",
           [](StagedCluster& c) { c.nodes[4] = {.replicas_max = 0}; }, ""},
          {"a draining node is not needed for that repair",
           [](StagedCluster& c) {
             c.nodes[4] = {.replicas_max = 0};
             c.settings.draining = {4};
           },
           "4: split"},
          {"no space for the purges",
           [](StagedCluster& c) { c.nodes[2].free_bytes = 135 * kGiB - 1; }, ""},
          {"just enough space", [](StagedCluster& c) { c.nodes[2].free_bytes = 135 * kGiB; },
           "4: split"},
          {"the size of its sibling is unknown",
           [](StagedCluster& c) { c.shards[5].is_purged = false; }, ""},
          {"nine tenths of its parent",
           [](StagedCluster& c) {
             c.shards[4].parent_bytes = 100 * kGiB;
             c.shards[5].bytes = 10 * kGiB;
           },
           ""},
          {"less than nine tenths of its parent",
           [](StagedCluster& c) {
             c.shards[4].parent_bytes = 100 * kGiB;
             c.shards[5].bytes = 11 * kGiB;
           },
           "4: split"},
          {"its sibling has split too",
           [](StagedCluster& c) {
             c.shards[4].parent_bytes = 100 * kGiB;
             c.shards[5].bytes = 6 * kGiB;
             c.Seal(5);
             c.Retire(5);
           },
           "4: split"},
      });
}

TEST(BalancerSpreadTest, TheWidestShardSplitsWhileThereAreTooFewForTheNodes) {
  EXPECT_EQ(StagedCluster(3, {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}).NextStepsText(), "3: split");

  StagedCluster base = FourShards(5);
  base.nodes[4].free_bytes = base.nodes[5].free_bytes = 0;  // This prevents moves.
  ExpectSteps(
      base,
      {
          {"five nodes", [](StagedCluster&) {}, "4: split"},
          {"one is draining", [](StagedCluster& c) { c.settings.draining = {5}; }, ""},
          {"one is restarting", [](StagedCluster& c) { c.nodes[5].is_up = false; }, "4: split"},
          {"one is lost",
           [](StagedCluster& c) {
             c.nodes[5].is_up = false;
             c.Jump(StagedCluster::kReplaceAfterSeconds);
           },
           ""},
      });
}

// Six nodes call for eight shards. Of the seven, the two widest have no member in common.
TEST(BalancerSpreadTest, SimultaneousSplitsAddOnlyTheMissingShards) {
  StagedCluster staged(6, {{1, 2, 3}, {4, 5, 6}, {1, 2, 3}, {4, 5, 6}});
  for (const cluster::ShardNumber parent : {6U, 7U, 15U}) {
    staged.Seal(parent);
    staged.Retire(parent);
  }
  EXPECT_EQ(std::ranges::count(staged.NextSteps(), cluster::ShardStep::What::kSplit,
                               &cluster::ShardStep::what),
            1);
}

// Node 3 lacks the space to purge both children of shard 4. The nodes 5 and 6 have the space for
// one child, but for no other shard, and node 2 has no memory for another split.
StagedCluster CrampedSiblings() {
  StagedCluster staged(6, {{1, 2, 3}, {2, 1, 4}, {4, 1, 2}, {4, 1, 2}});
  staged.Seal(4);
  staged.Retire(4);
  staged.shards[9].leader = 3;
  for (const cluster::ShardNumber other : {5U, 6U, 7U}) staged.shards[other].bytes = 2 * kGiB;
  staged.nodes[2].replicas_max = 5;
  staged.nodes[3].free_bytes = kGiB / 2 * 3 - 1;
  staged.nodes[4].free_bytes = 0;
  staged.nodes[5].free_bytes = staged.nodes[6].free_bytes = 2 * kGiB;
  return staged;
}

TEST(BalancerSpreadTest, OnlyOneSiblingLeavesACrampedNode) {
  StagedCluster staged = CrampedSiblings();
  ASSERT_EQ(staged.NextStepsText(), "8: add 5");
  staged.AddVoter(8, 5);
  staged.shards[8].is_settled = false;
  ASSERT_EQ(staged.NextStepsText(), "");
  staged.shards[8].is_settled = true;
  EXPECT_EQ(staged.NextStepsText(), "8: remove 3");
}

TEST(BalancerSpreadTest, PurgesWaitExactlyWhileAMoveCanSeparateCrampedSiblings) {
  const std::vector<StagedCase> cases = {
      {"before the move", [](StagedCluster&) {}, "8 9"},
      {"during the move",
       [](StagedCluster& c) {
         c.AddLearner(8, 5);
         c.nodes[6].free_bytes = 0;
       },
       "8 9"},
      {"after the move",
       [](StagedCluster& c) {
         c.AddVoter(8, 5);
         c.Remove(8, 3);
       },
       ""},
      {"just enough space", [](StagedCluster& c) { ++c.nodes[3].free_bytes; }, ""},
      {"enough space, and a move for another reason",
       [](StagedCluster& c) {
         ++c.nodes[3].free_bytes;
         c.AddLearner(8, 5);
       },
       ""},
      {"the balancer is off", [](StagedCluster& c) { c.settings.balances = false; }, ""},
      {"one sibling is purged", [](StagedCluster& c) { c.shards[9].is_purged = true; }, ""},
      {"the cramped node is silent",
       [](StagedCluster& c) {
         c.Pass(1);
         c.nodes[3].is_up = false;
       },
       ""},
      {"no node can take a sibling",
       [](StagedCluster& c) { c.nodes[5].free_bytes = c.nodes[6].free_bytes = 0; }, ""},
      {"each taker has the other sibling",
       [](StagedCluster& c) {
         c.nodes[6].free_bytes = c.nodes[2].free_bytes = 0;
         c.Remove(9, 2);
         c.AddVoter(9, 5);
       },
       ""},
      {"the move would cost a zone", [](StagedCluster& c) { c.nodes[3].zone = "b"; }, ""},
  };
  for (const StagedCase& c : cases) {
    StagedCluster staged = CrampedSiblings();
    c.change(staged);
    staged.Pass(1);
    const auto waiting = ShardsWhosePurgeWaits(staged.map(), staged.options);
    EXPECT_EQ(fmt::format("{}", fmt::join(waiting, " ")), c.want) << c.name;
  }
}

TEST(BalancerSpreadTest, AnEmptyNodeGetsAReplicaUnlessARepairNeedsIt) {
  ExpectSteps(FourShards(4),
              {
                  {"healthy", [](StagedCluster&) {}, "4: add 4"},
                  {"the shard that leaves the smallest gap",
                   [](StagedCluster& c) { c.shards[6].bytes = 2 * kGiB; }, "6: add 4"},
                  {"not a shard that is being purged",
                   [](StagedCluster& c) { c.shards[4].is_purged = false; }, "5: add 4"},
                  {"not a shard whose leader is busy", [](StagedCluster& c) { c.StartFetch(7, 2); },
                   "6: add 4"},
                  {"not a shard that waits to split",
                   [](StagedCluster& c) {
                     c.shards[4].bytes = 2 * kGiB;
                     c.options.shard_bytes_max = kGiB;
                     c.StartFetch(5, 3);
                   },
                   "7: add 4"},
                  {"a replica that neither works nor has a link to the node",
                   [](StagedCluster& c) {
                     c.At(5, 1).condition = kDamaged;
                     c.broken_links = {{1, 4}};
                   },
                   "5: add 4"},
                  {"a repair waits for the node",
                   [](StagedCluster& c) {
                     c.StartFetch(7, 2);
                     c.Remove(4, 2);
                   },
                   ""},
                  {"the node has no link to a voter",
                   [](StagedCluster& c) {
                     c.broken_links = {{2, 4}};
                   },
                   ""},
                  {"a learner has failed on the node",
                   [](StagedCluster& c) {
                     c.AddLearner(4, 4);
                     c.Pass(StagedCluster::kReplaceAfterSeconds);
                     c.Remove(4, 4);
                   },
                   ""},
              });
}

TEST(BalancerSpreadTest, AMoveMustGainFivePercentAndCostNoLinks) {
  StagedCluster staged = TwoGroups();
  staged.shards[8].bytes = 57 * kGiB;  // Each node of the first group holds 60 GiB.
  staged.shards[12].bytes = 53 * kGiB + 1;
  EXPECT_EQ(staged.NextStepsText(), "");
  staged.shards[12].bytes = 53 * kGiB;  // Each of the others would hold 57 GiB after a move.
  staged.broken_links = {{4, 5}, {5, 6}};
  staged.shards[13].leader = 6;
  EXPECT_EQ(staged.NextStepsText(), "");
  staged.broken_links = {};
  staged.shards[13].leader = 5;
  EXPECT_EQ(staged.NextStepsText(), "9: add 4, 10: add 5, 11: add 6");
}

// The empty node 7 has no space, and pulls the mean below the loads of all other nodes.
TEST(BalancerSpreadTest, AMoveOnOneSideOfTheMeanWaitsUntilNothingElseHappens) {
  StagedCluster base = TwoGroups();
  base.nodes[7] = {.free_bytes = 0};
  base.shards[8].bytes = 57 * kGiB;
  base.shards[12].bytes = 53 * kGiB;
  ExpectSteps(base,
              {
                  {"at rest", [](StagedCluster&) {}, "9: add 4, 10: add 5, 11: add 6"},
                  {"during a purge", [](StagedCluster& c) { c.shards[13].is_purged = false; }, ""},
                  {"during a snapshot", [](StagedCluster& c) { c.StartFetch(15, 5); }, ""},
                  {"during a removal",
                   [](StagedCluster& c) { c.At(15, 5).state = StagedCluster::State::kDeleted; },
                   "15: remove 5"},
                  {"a silent node does not count towards the mean",
                   [](StagedCluster& c) {
                     c.shards[13].is_purged = false;
                     c.nodes[7].is_up = false;
                   },
                   "9: add 4, 10: add 5, 11: add 6"},
              });
}

TEST(BalancerSpreadTest, AMoveToANewZoneEndsWithTheRemovalOfItsSource) {
  StagedCluster staged = TwoGroups();
  staged.nodes[4].zone = "b";
  staged.nodes[1].zone = staged.nodes[2].zone = staged.nodes[5].zone = "a";
  ASSERT_EQ(staged.NextStepsText(), "8: add 4");
  staged.settings.balances = false;
  ExpectSteps(
      staged,
      {
          {"the new replica catches up", [](StagedCluster& c) { c.AddLearner(8, 4); }, ""},
          {"the new replica votes", [](StagedCluster& c) { c.AddVoter(8, 4); }, "8: remove 1"},
          {"the step takes effect a round later",
           [](StagedCluster& c) {
             c.NextSteps();
             c.AddVoter(8, 4);
           },
           "8: remove 1"},
          {"the step was lost, and an operator has begun a move",
           [](StagedCluster& c) {
             c.Pass(5);
             c.NextSteps();
             c.AddVoter(8, 4);
           },
           ""},
      });
}

// Node 1 leads three shards, node 2 leads shard 7, and node 3 leads none.
TEST(BalancerSpreadTest, ALeadershipGoesToAFitVoterThatLeadsTwoFewer) {
  ExpectSteps(
      {3, {{1, 2, 3}, {1, 2, 3}, {1, 2, 3}, {2, 3, 1}}},
      {
          {"the voter that leads the fewest", [](StagedCluster&) {}, "4: transfer 3"},
          {"a difference of one", [](StagedCluster& c) { c.shards[4].leader = 3; }, ""},
          {"a difference of two", [](StagedCluster& c) { c.shards[6].leader = 2; },
           "4: transfer 3"},
          {"not a degraded voter", [](StagedCluster& c) { c.At(4, 3).condition = kSlowSyncs; },
           "4: transfer 2"},
          {"not even if the leader is degraded too",
           [](StagedCluster& c) { c.At(4, 1).condition = c.At(4, 3).condition = kSlowSyncs; },
           "4: transfer 2"},
          {"not a voter with worse links",
           [](StagedCluster& c) {
             c.broken_links = {{2, 3}};
           },
           ""},
          {"not during a change of members",
           [](StagedCluster& c) { c.shards[4].is_settled = false; }, "5: transfer 3"},
      });
}

TEST(BalancerSpreadTest, TheNextTransferStartsAsSoonAsTheMapShowsThePreviousOne) {
  StagedCluster staged(3, {{1, 2, 3}, {1, 2, 3}, {1, 2, 3}, {1, 2, 3}});
  ASSERT_EQ(staged.NextStepsText(), "4: transfer 2");
  ASSERT_EQ(staged.NextStepsText(), "");
  staged.shards[4].leader = 2;
  EXPECT_EQ(staged.NextStepsText(), "5: transfer 3");
}

}  // namespace
}  // namespace beachdb::sharding::balancer_spread_test
