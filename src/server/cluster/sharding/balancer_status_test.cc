// Checks the status that operators see: its problems, its blocked shards, and when it is balanced.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sharding/balancer.h"
#include "sharding/staged_cluster_test_util.h"

namespace beachdb::sharding::balancer_status_test {
namespace {

using enum cluster::Condition;
using State = StagedCluster::State;

// Node 3 holds only shard 2, and node 5 is empty. The balancer is off, so the cluster rests.
cluster::ShardingStatus StatusAfter(const StagedCase& c) {
  StagedCluster staged(5, {{1, 2, 3}, {2, 1, 4}});
  staged.settings.balances = false;
  c.change(staged);
  staged.Pass(1);
  return DescribeShards(staged.map(), staged.options);
}

TEST(BalancerStatusTest, EachFaultIsOneProblemAndEndsTheBalance) {
  // An empty text stands for a passing state, which is no problem.
  const std::vector<StagedCase> cases = {
      {"an election",
       [](StagedCluster& c) {
         c.shards[2].leader = 0;
         c.At(2, 3).condition = kNoLeader;
       },
       "has no leader, although this node reaches 3 of its 3 voters"},
      {"a voter without its leader", [](StagedCluster& c) { c.At(2, 3).condition = kNoLeader; },
       "that has no leader"},
      {"a deleted replica", [](StagedCluster& c) { c.At(2, 3).state = State::kDeleted; },
       "missing from its disk"},
      {"a replica that was told of its removal",
       [](StagedCluster& c) {
         c.At(2, 3) = {.node = 3, .state = State::kDiverged, .condition = kRemoved};
       },
       "missing from its disk"},
      {"a diverged replica", [](StagedCluster& c) { c.At(2, 3).state = State::kDiverged; },
       "differs from the others"},
      {"an empty voter", [](StagedCluster& c) { c.At(2, 3).state = State::kEmpty; },
       "has no data yet"},
      {"a full disk", [](StagedCluster& c) { c.At(2, 3).condition = kDiskFull; },
       "has a full disk. Free some space"},
      {"a silent voter", [](StagedCluster& c) { c.nodes[3].is_up = false; }, "is silent"},
      {"a missing voter", [](StagedCluster& c) { c.Remove(2, 3); }, "has only 2 of 3 voters"},
      {"a new learner",
       [](StagedCluster& c) {
         c.AddLearner(2, 5);
         c.Pass(29);
       },
       ""},
      {"a stalled learner",
       [](StagedCluster& c) {
         c.AddLearner(2, 5);
         c.Pass(30);
       },
       "makes no progress"},
      {"a split",
       [](StagedCluster& c) {
         c.Seal(2);
         c.Pass(1);
         c.Jump(118);
       },
       ""},
      {"a stalled split",
       [](StagedCluster& c) {
         c.Seal(2);
         c.Pass(1);
         c.Jump(119);
       },
       "have not both started"},
      {"a purge", [](StagedCluster& c) { c.shards[2].is_purged = false; }, ""},
      {"an unsettled change", [](StagedCluster& c) { c.shards[2].is_settled = false; }, ""},
      {"a surplus voter", [](StagedCluster& c) { c.AddVoter(2, 5); }, ""},
      {"a drain", [](StagedCluster& c) { c.settings.draining = {3}; }, ""},
      {"a silent node without replicas", [](StagedCluster& c) { c.nodes[5].is_up = false; }, ""},
  };
  for (const StagedCase& c : cases) {
    SCOPED_TRACE(c.name);
    const cluster::ShardingStatus status = StatusAfter(c);
    EXPECT_FALSE(status.is_balanced);
    EXPECT_EQ(status.blocked_shards, 0U);
    if (std::string(c.want).empty()) {
      EXPECT_THAT(status.problems, testing::IsEmpty());
    } else {
      EXPECT_THAT(status.problems, testing::ElementsAre(testing::HasSubstr(c.want)));
    }
  }
  EXPECT_TRUE(StatusAfter({"healthy", [](StagedCluster&) {}, ""}).is_balanced);
}

TEST(BalancerStatusTest, AShardWithoutALeaderIsExplainedByWhatThisNodeHears) {
  const std::vector<StagedCase> cases = {
      {"only the followers hear the leader", [](StagedCluster& c) { c.nodes[1].is_up = false; },
       "Shard 2 has a leader that this node does not hear"},
      {"half of the voters are lost",
       [](StagedCluster& c) {
         c.shards[2].leader = 0;
         c.AddVoter(2, 5);
         c.nodes[5].is_up = false;
         c.At(2, 3).state = State::kDeleted;
       },
       "Shard 2 has no quorum: this node reaches 2 of its 4 voters and needs 3"},
      {"a learner does not help",
       [](StagedCluster& c) {
         c.shards[2].leader = 0;
         c.At(2, 2).voter = false;
         c.nodes[3].is_up = false;
       },
       "Shard 2 has no quorum: this node reaches 1 of its 2 voters and needs 2"},
      {"a child does not exist yet",
       [](StagedCluster& c) {
         c.Seal(2);
         c.shards.erase(4);
       },
       "Shard 4 has no replica that this node hears of"},
  };
  for (const StagedCase& c : cases)
    EXPECT_THAT(StatusAfter(c).problems, testing::Contains(testing::StartsWith(c.want))) << c.name;
}

TEST(BalancerStatusTest, AShardIsBlockedOnlyIfALimitStopsAStepThatIsDue) {
  StagedCluster staged(3, {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 2, 3}});
  const auto describe = [&] {
    staged.Pass(1);
    return DescribeShards(staged.map(), staged.options);
  };
  staged.shards[4].bytes = 100 * StagedCluster::kGiB;
  EXPECT_EQ(describe().blocked_shards, 0U);
  staged.nodes[3].replicas_max = 4;
  EXPECT_EQ(describe().blocked_shards, 1U);
  staged.settings.balances = false;
  EXPECT_EQ(describe().blocked_shards, 0U);
  EXPECT_THAT(describe().advice, testing::ElementsAre(testing::StartsWith("The balancer is off")));

  staged.Remove(5, 3);
  staged.nodes[3].replicas_max = 3;
  EXPECT_EQ(describe().blocked_shards, 1U);
  EXPECT_THAT(describe().problems,
              testing::ElementsAre(testing::StartsWith("Shard 5 needs another replica")));
  staged.shards[5].leader = 0;
  EXPECT_EQ(describe().blocked_shards, 0U);
}

TEST(BalancerStatusTest, TheStatusListsTheMembersAndOrdersTheShardsBySlot) {
  StagedCluster staged(4, {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}});
  staged.nodes[4].is_member = false;
  staged.nodes[2].is_up = false;
  staged.Pass(3);
  const cluster::ShardingStatus status = DescribeShards(staged.map(), staged.options);
  ASSERT_EQ(status.nodes.size(), 3U);
  EXPECT_FALSE(status.nodes[1].live);
  EXPECT_EQ(status.nodes[1].silent_ms, 3000U);
  const auto has_number = [](cluster::ShardNumber number) {
    return testing::Field(&cluster::ShardingStatus::Shard::number, number);
  };
  EXPECT_THAT(status.shards, testing::ElementsAre(has_number(4), has_number(5), has_number(3)));
}

}  // namespace
}  // namespace beachdb::sharding::balancer_status_test
