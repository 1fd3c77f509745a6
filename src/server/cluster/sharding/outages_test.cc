#include "sharding/outages.h"

#include <cstdint>

#include <gtest/gtest.h>

#include "sharding/staged_cluster_test_util.h"

namespace beachdb::sharding::outages_test {
namespace {

using enum cluster::Condition;

constexpr std::uint64_t kSecond = StagedCluster::kSecond;

// The tests watch the replica of shard 2 on node 3.
StagedCluster ThreeNodes() { return {3, {{1, 2, 3}, {1, 2, 3}}}; }

std::uint64_t OutageSeconds(const StagedCluster& staged) {
  return staged.map().outages().NanosOf(2, 3) / kSecond;
}

TEST(OutagesTest, OnlyProgressThatHelpsTheShardRestartsTheClock) {
  // The leader commits ten entries per second.
  const struct {
    const char* name;
    bool voter;
    cluster::Condition condition;
    std::uint64_t entries_per_second;
    std::uint64_t bytes_per_second;
    std::uint64_t seconds_to_setback;
    std::uint64_t want_seconds;
  } cases[] = {
      {"a fit voter", true, kFit, 0, 0, 99, 0},
      {"a degraded voter", true, kLowOnSpace, 0, 0, 99, 0},
      {"a voter that applies nothing", true, kBacklog, 0, 0, 99, 9},
      {"a voter that applies slowly", true, kBacklog, 1, 0, 99, 0},
      {"a voter that applies the same entries again", true, kBacklog, 1, 0, 4, 6},
      {"a stuck voter that applies", true, kDiskFull, 20, 0, 99, 9},
      {"a voter that fetches", true, kNeedsSnapshot, 0, 1, 99, 0},
      {"a fetch that starts again", true, kNeedsSnapshot, 0, 1, 4, 6},
      {"a learner that fetches", false, kJoining, 0, 1, 99, 0},
      {"a learner that keeps its lag", false, kFit, 10, 0, 99, 9},
      {"a learner that gains", false, kFit, 11, 0, 99, 0},
      {"a learner that loses its gain", false, kFit, 11, 0, 4, 6},
  };
  for (const auto& c : cases) {
    StagedCluster staged = ThreeNodes();
    for (std::uint64_t second = 0; second < 10; ++second) {
      const std::uint64_t advance = second % c.seconds_to_setback;
      staged.shards[2].commit_index += 10;
      staged.At(2, 3) = {.node = 3,
                         .voter = c.voter,
                         .condition = c.condition,
                         .applied_index = advance * c.entries_per_second,
                         .snapshot_bytes_done = advance * c.bytes_per_second};
      staged.Pass(1);
    }
    EXPECT_EQ(OutageSeconds(staged), c.want_seconds) << c.name;
  }
}

TEST(OutagesTest, TheClockRunsOnlyWhileTheShardHasALeaderAndThisNodeRuns) {
  StagedCluster staged = ThreeNodes();
  staged.nodes[3].is_up = false;
  staged.Pass(6);
  ASSERT_EQ(OutageSeconds(staged), 5U);
  staged.shards[2].leader = 0;
  staged.Pass(10);
  EXPECT_EQ(OutageSeconds(staged), 5U);
  staged.shards[2].leader = 2;
  staged.Pass(1);
  EXPECT_EQ(OutageSeconds(staged), 6U);
  staged.Jump(1000);
  EXPECT_EQ(OutageSeconds(staged), 7U);
  staged.nodes[3].is_up = true;
  staged.Pass(1);
  EXPECT_EQ(OutageSeconds(staged), 0U);
}

TEST(OutagesTest, APromotionRestartsTheClock) {
  StagedCluster staged = ThreeNodes();
  staged.At(2, 3) = {.node = 3, .voter = false, .condition = kBacklog};
  staged.Pass(6);
  ASSERT_EQ(OutageSeconds(staged), 5U);
  staged.At(2, 3).voter = true;
  staged.Pass(1);
  EXPECT_EQ(OutageSeconds(staged), 0U);
  EXPECT_EQ(staged.map().outages().AbandonedOn(3).removed_at, 0U);
}

TEST(OutagesTest, OnlyALearnerOnALiveNodeCountsAsAbandoned) {
  for (const bool voter : {false, true}) {
    for (const bool is_up : {false, true}) {
      SCOPED_TRACE(testing::Message() << "voter " << voter << ", up " << is_up);
      StagedCluster staged = ThreeNodes();
      staged.At(2, 3) = {.node = 3, .voter = voter, .condition = kDiskFull};
      staged.nodes[3].is_up = is_up;
      staged.Pass(6);
      staged.Remove(2, 3);
      staged.Pass(1);
      const Outages::AbandonedLearner learner = staged.map().outages().AbandonedOn(3);
      EXPECT_EQ(learner.removed_at, !voter && is_up ? staged.map().now() : 0);
      EXPECT_EQ(learner.outage_nanos, !voter && is_up ? 5 * kSecond : 0);
      EXPECT_EQ(OutageSeconds(staged), 0U);

      staged.nodes.erase(3);
      staged.Pass(1);
      EXPECT_EQ(staged.map().outages().AbandonedOn(3).removed_at, 0U);
    }
  }
}

}  // namespace
}  // namespace beachdb::sharding::outages_test
