// Checks when an operator's request to split, move or drain proceeds, waits or is refused.
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sharding/balancer.h"
#include "sharding/staged_cluster_test_util.h"

namespace beachdb::sharding::balancer_guidance_test {
namespace {

using enum cluster::Condition;
using cluster::NodeId;

constexpr std::uint64_t kGiB = StagedCluster::kGiB;

std::string TextOf(const Status& status) { return status.ok() ? "accepted" : status.ToString(); }

std::string TextOf(const Result<Guidance>& guidance) {
  if (!guidance.ok()) return std::string(guidance.error().message());
  if (guidance->is_done) return "<done>";
  return guidance->step ? StepText(*guidance->step) : "<wait>";
}

// Applies each case to a copy of `base`, and looks for its text in the answer of `ask`.
template <typename Ask>
void ExpectAnswers(const StagedCluster& base, const Ask& ask,
                   const std::vector<StagedCase>& cases) {
  for (const StagedCase& c : cases) {
    StagedCluster staged = base;
    c.change(staged);
    staged.Pass(1);
    EXPECT_THAT(TextOf(ask(staged.map())), testing::HasSubstr(c.want)) << c.name;
  }
}

StagedCluster FourNodes() { return {4, {{1, 2, 3}, {2, 1, 4}}}; }

TEST(BalancerGuidanceTest, ASplitNeedsASoundShardAndTheResourcesForItsChildren) {
  const auto ask = [](const ShardMap& map) { return GuideSplit(map, 2); };
  ExpectAnswers(
      FourNodes(), ask,
      {
          {"healthy", [](StagedCluster&) {}, "2: split"},
          {"sealed", [](StagedCluster& c) { c.Seal(2); }, "<wait>"},
          {"retired",
           [](StagedCluster& c) {
             c.Seal(2);
             c.Retire(2);
           },
           "<done>"},
          {"not purged", [](StagedCluster& c) { c.shards[2].is_purged = false; }, "<wait>"},
          {"a voter fetches a snapshot", [](StagedCluster& c) { c.StartFetch(2, 3); }, "<wait>"},
          {"a voter is silent", [](StagedCluster& c) { c.nodes[3].is_up = false; },
           "0003 is silent"},
          {"no memory", [](StagedCluster& c) { c.nodes[3].replicas_max = 1; },
           "no memory for another replica"},
          {"a cramped member can pass a child on",
           [](StagedCluster& c) { c.nodes[3].free_bytes = 0; }, "2: split"},
          {"two cramped members have only one taker",
           [](StagedCluster& c) { c.nodes[2].free_bytes = c.nodes[3].free_bytes = 0; },
           "of free space"},
          {"the taker would cost a zone",
           [](StagedCluster& c) { c.nodes[3] = {.zone = "b", .free_bytes = 0}; }, "of free space"},
          {"no balancer would pass a child on",
           [](StagedCluster& c) {
             c.nodes[3].free_bytes = 0;
             c.settings.balances = false;
           },
           "keep the balancer on"},
      });
}

TEST(BalancerGuidanceTest, AMoveAddsTheNewReplicaBeforeItRemovesTheOldOne) {
  const auto ask = [](const ShardMap& map) { return GuideMove(map, 2, 3, 4); };
  ExpectAnswers(
      FourNodes(), ask,
      {
          {"healthy", [](StagedCluster&) {}, "2: add 4"},
          {"the shard has split", [](StagedCluster& c) { c.Seal(2); }, "has split"},
          {"the shard is retired",
           [](StagedCluster& c) {
             c.Seal(2);
             c.Retire(2);
           },
           "has split"},
          {"the source has no replica", [](StagedCluster& c) { c.Remove(2, 3); },
           "has no replica of shard 2"},
          {"the target is draining", [](StagedCluster& c) { c.settings.draining = {4}; },
           "silent, draining"},
          {"the target has no memory", [](StagedCluster& c) { c.nodes[4].replicas_max = 1; },
           "no memory"},
          {"the target has no space", [](StagedCluster& c) { c.nodes[4].free_bytes = kGiB; },
           "of free space"},
          {"another move is not finished",
           [](StagedCluster& c) {
             c.nodes[5] = {};
             c.AddVoter(2, 5);
           },
           "<wait>"},
          {"the target is a learner", [](StagedCluster& c) { c.AddLearner(2, 4); }, "<wait>"},
          {"the learner is briefly silent",
           [](StagedCluster& c) {
             c.AddLearner(2, 4);
             c.nodes[4].is_up = false;
             c.Jump(28);
           },
           "<wait>"},
          {"the learner stays silent",
           [](StagedCluster& c) {
             c.AddLearner(2, 4);
             c.nodes[4].is_up = false;
             c.Jump(29);
           },
           "has become silent"},
          {"the target is a voter", [](StagedCluster& c) { c.AddVoter(2, 4); }, "2: remove 3"},
          {"the target is a silent voter",
           [](StagedCluster& c) {
             c.AddVoter(2, 4);
             c.nodes[4].is_up = false;
             c.Jump(29);
           },
           "2: remove 3"},
          {"the target has replaced another voter",
           [](StagedCluster& c) {
             c.AddVoter(2, 4);
             c.Remove(2, 2);
           },
           "still needs"},
          {"the removal is not settled",
           [](StagedCluster& c) {
             c.AddVoter(2, 4);
             c.Remove(2, 3);
             c.shards[2].is_settled = false;
           },
           "<wait>"},
          {"the removal is settled",
           [](StagedCluster& c) {
             c.AddVoter(2, 4);
             c.Remove(2, 3);
           },
           "<done>"},
      });
}

TEST(BalancerGuidanceTest, AMoveRemovesItsSourceExactlyIfAMajorityOfTheOthersWorks) {
  for (NodeId others = 2; others <= 6; ++others) {
    for (NodeId working = 1; working <= others; ++working) {
      const NodeId source = others + 1;
      StagedCluster staged(source, {{1}, {1}});
      staged.settings.replicas = static_cast<std::uint32_t>(others);
      for (NodeId id = 2; id <= source; ++id) staged.AddVoter(2, id);
      for (NodeId id = working + 1; id <= others; ++id) staged.At(2, id).condition = kDiskFull;
      staged.Pass(1);
      EXPECT_EQ(TextOf(GuideMove(staged.map(), 2, source, others)),
                2 * working > others ? "2: remove " + std::to_string(source) : "<wait>")
          << working << " of " << others;
    }
  }
}

TEST(BalancerGuidanceTest, ADrainMustLeaveAQuorumAndAPlaceForEachReplica) {
  const auto ask = [](const ShardMap& map) { return CheckDrain(map, 3); };
  ExpectAnswers(FourNodes(), ask,
                {
                    {"healthy", [](StagedCluster&) {}, "accepted"},
                    {"the node itself is silent",
                     [](StagedCluster& c) { c.nodes[3].is_up = false; }, "accepted"},
                    {"one other voter is silent",
                     [](StagedCluster& c) { c.nodes[2].is_up = false; }, "accepted"},
                    {"the only taker is silent", [](StagedCluster& c) { c.nodes[4].is_up = false; },
                     "no other live member"},
                    {"the node with the most space has no memory",
                     [](StagedCluster& c) {
                       c.nodes[4].replicas_max = 1;
                       c.nodes[5] = {.free_bytes = 2 * kGiB};
                     },
                     "accepted"},
                    {"the only taker has no memory",
                     [](StagedCluster& c) { c.nodes[4].replicas_max = 1; }, "no other live member"},
                    {"all others are draining",
                     [](StagedCluster& c) {
                       c.settings.draining = {1, 2, 4};
                     },
                     "no other member would remain"},
                    {"half of the root would be silent",
                     [](StagedCluster& c) {
                       c.settings.draining = {4};
                       c.nodes[2].is_up = false;
                     },
                     "quorum of the root"},
                    {"most of a shard would be silent",
                     [](StagedCluster& c) {
                       c.nodes[5] = c.nodes[6] = {};
                       c.nodes[1].is_up = c.nodes[2].is_up = false;
                     },
                     "quorum of shard 2"},
                    {"the cluster shrinks to two nodes",
                     [](StagedCluster& c) { c.settings.draining = {4}; }, "accepted"},
                    {"another drain has counted on the silent node",
                     [](StagedCluster& c) {
                       c.settings.draining = {4};
                       c.nodes[3].is_up = false;
                     },
                     "--cancel"},
                    {"the other draining node is silent too",
                     [](StagedCluster& c) {
                       c.settings.draining = {4};
                       c.nodes[3].is_up = c.nodes[4].is_up = false;
                     },
                     "accepted"},
                    {"enough nodes remain after both drains",
                     [](StagedCluster& c) {
                       c.nodes[5] = {};
                       c.settings.draining = {4};
                       c.nodes[3].is_up = false;
                     },
                     "accepted"},
                });
}

TEST(BalancerGuidanceTest, ANodeIsDrainedWhenNoShardCanNeedItsVote) {
  StagedCluster base = FourNodes();
  base.Remove(2, 3);
  const auto ask = [](const ShardMap& map) {
    return Result<Guidance>(Guidance{.is_done = IsDrained(map, 3)});
  };
  ExpectAnswers(
      base, ask,
      {
          {"it is still a learner", [](StagedCluster& c) { c.AddLearner(2, 3); }, "<wait>"},
          {"it is a member of a sealed shard",
           [](StagedCluster& c) {
             c.AddVoter(2, 3);
             c.Seal(2);
             c.Remove(4, 3);
             c.Remove(5, 3);
           },
           "<wait>"},
          {"it has deleted its replica", [](StagedCluster& c) { c.shards[2].is_settled = false; },
           "<done>"},
          {"it is silent, and the removal is settled",
           [](StagedCluster& c) { c.nodes[3].is_up = false; }, "<done>"},
          {"it is silent, and the removal is not settled",
           [](StagedCluster& c) {
             c.Pass(1);
             c.nodes[3].is_up = false;
             c.shards[2].is_settled = false;
           },
           "<wait>"},
          {"it is silent, and the leader has not reported the removal",
           [](StagedCluster& c) {
             c.nodes[3].is_up = false;
             c.At(2, 1).knows_revision = false;
           },
           "<wait>"},
          {"the members of a shard are unknown",
           [](StagedCluster& c) {
             c.Seal(3);
             c.shards.erase(6);
           },
           "<wait>"},
      });
}

}  // namespace
}  // namespace beachdb::sharding::balancer_guidance_test
