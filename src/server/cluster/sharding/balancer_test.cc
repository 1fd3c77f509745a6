#include "sharding/balancer.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "sharding/balancer_test_util.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using ModelNodes = std::vector<ClusterModel::Node>;
using StepKind = cluster::ShardStep::What;

constexpr std::uint64_t kModelGiB = ClusterModel::kGiB;

ClusterModel RestedModel(std::size_t nodes, std::uint64_t bytes) {
  ClusterModel model(1, ModelNodes(3), bytes);
  while (model.nodes.size() < nodes) model.Join({});
  EXPECT_GT(model.RunUntilRest(), 0);
  return model;
}

// Returns the fraction of the data that the fullest node holds.
double BusiestShare(const ClusterModel& model) {
  std::uint64_t total = 0;
  std::uint64_t busiest = 0;
  for (const auto& [number, shard] : model.shards) total += shard.owned_bytes;
  for (const auto& [id, node] : model.nodes) busiest = std::max(busiest, model.BytesOn(id));
  return static_cast<double>(busiest) / static_cast<double>(total);
}

// Checks the replica counts, the zones and the leaderships of a cluster whose nodes are all up.
void ExpectTidy(const ClusterModel& model) {
  std::set<std::string> all_zones;
  std::map<NodeId, int> leaderships;
  for (const auto& [id, node] : model.nodes) all_zones.insert(node.zone);
  for (const auto& [number, shard] : model.shards) ++leaderships[shard.leader];
  const std::size_t wanted = std::min<std::size_t>(model.settings.replicas, model.nodes.size());
  EXPECT_GE(model.shards.size(), model.nodes.size());
  for (const auto& [number, shard] : model.shards) {
    SCOPED_TRACE(fmt::format("shard {}", number));
    EXPECT_EQ(shard.members.size(), wanted);
    EXPECT_TRUE(shard.lost.empty());
    std::set<std::string> zones;
    for (const cluster::ShardMember& member : shard.members) {
      ASSERT_TRUE(member.voter && model.nodes.contains(member.node));
      zones.insert(model.nodes.at(member.node).zone);
      EXPECT_LE(leaderships[shard.leader], leaderships[member.node] + 1);
    }
    EXPECT_EQ(zones.size(), std::min(wanted, all_zones.size()));
  }
  EXPECT_EQ(model.Describe().problems, std::vector<std::string>());
}

testing::AssertionResult Mentions(const std::vector<std::string>& sentences,
                                  std::string_view text) {
  const std::string all = fmt::format("{}", fmt::join(sentences, "\n"));
  return testing::AssertionResult(all.find(text) != std::string::npos) << all;
}

TEST(BalancerTest, SixNodesHoldHalfOfTheDataEach) {
  for (CampaignSeeds seeds(SampleSize(20, 2)); const auto seed = seeds.Next();) {
    for (const std::uint64_t skew : {0U, 3U}) {
      SCOPED_TRACE(fmt::format("BEACHDB_SEED={}, skew {}", *seed, skew));
      ClusterModel model(*seed, ModelNodes(3), (*seed % 2 == 0 ? 100 : 1) * kModelGiB);
      model.skew_percent = skew;
      ASSERT_GT(model.RunUntilRest(), 0);
      for (int i = 0; i < 3; ++i) model.Join({});
      ASSERT_GT(model.RunUntilRest(), 0);
      ExpectTidy(model);
      EXPECT_LE(BusiestShare(model), skew == 0 ? 0.52 : 0.6);
      EXPECT_LE(model.steps[StepKind::kAdd], 14) << "twelve moves are enough";
      model.noise_percent = 5;
      EXPECT_EQ(model.Run(100), 0);
    }
  }
}

// Disturbs the cluster in one random way that cannot destroy a quorum for good.
void DisturbModel(ClusterModel& model, std::uint64_t zones) {
  Random& random = model.random();
  const auto any_of = [&](auto& map) {
    return std::next(map.begin(), static_cast<std::ptrdiff_t>(random.Uniform(map.size())));
  };
  auto& [id, node] = *any_of(model.nodes);
  ClusterModel::Shard& shard = any_of(model.shards)->second;
  switch (random.Uniform(7)) {
    case 0:
      if (model.nodes.size() < 12) model.Join({.zone = std::to_string(random.Uniform(zones))});
      break;
    case 1:
      if (CheckDrain(model.map(), id).ok() && model.settings.draining.size() < 3)
        model.settings.draining.push_back(id);
      break;
    case 2:
      node.is_up = false;
      break;
    case 3:
      for (auto& [other_id, other] : model.nodes) other.is_up = true;
      break;
    case 4:
      if (shard.lost.empty() && shard.is_purged && shard.members.size() > 3)
        shard.lost.insert(shard.members[random.Uniform(shard.members.size())].node);
      break;
    case 5:
      shard.owned_bytes += random.Uniform(30) * kModelGiB;
      break;
    default:
      model.RestartBalancer();
  }
}

TEST(BalancerTest, ComesToRestAfterRandomFaults) {
  for (CampaignSeeds seeds(SampleSize(30, 3)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    const std::uint64_t zones = 1 + *seed % 4;
    ModelNodes nodes(*seed % 3 == 0 ? 5 : 3);
    for (std::size_t i = 0; i < nodes.size(); ++i) nodes[i].zone = std::to_string(i / 2 % zones);
    ClusterModel model(*seed, nodes, *seed % 7 * 40 * kModelGiB);
    model.skew_percent = *seed % 5 * 10;
    model.loses_steps = true;
    for (int i = 0; i < 40; ++i) {
      DisturbModel(model, zones);
      model.Run(1 + static_cast<int>(model.random().Uniform(model.random().OneIn(8) ? 90 : 8)));
    }
    for (auto& [id, node] : model.nodes) node.is_up = true;
    ASSERT_GT(model.RunUntilRest(), 0) << fmt::format("{}", model.Describe().problems);
    EXPECT_EQ(model.Run(70), 0);
    for (const NodeId node : model.settings.draining) EXPECT_FALSE(model.nodes.contains(node));
    ExpectTidy(model);
    ASSERT_FALSE(HasFailure());
  }
}

NodeId AnyNodeOf(ClusterModel& model) { return 1 + model.random().Uniform(model.nodes.size()); }

// Returns a cluster that has just grown to `size` nodes with unequal disks.
ClusterModel GrowingModel(std::uint64_t seed, std::size_t size) {
  Random random(seed);
  const std::uint64_t zones = 1 + random.Uniform(4);
  const auto draw = [&] {
    return ClusterModel::Node{.zone = std::to_string(random.Uniform(zones)),
                              .disk_bytes = (1 + random.Uniform(3)) * 1000 * kModelGiB};
  };
  const ModelNodes first = {draw(), draw(), draw()};
  ClusterModel model(seed, first, random.Uniform(3) * 100 * kModelGiB);
  model.loses_steps = true;
  model.options.replace_after_nanos = 20 * ClusterModel::kRoundNanos;
  while (model.nodes.size() < size) model.Join(draw());
  return model;
}

// Returns a number that grows with every step of the balancer, and with every new leader.
std::uint64_t ChangesIn(const ClusterModel& model) {
  auto changes = static_cast<std::uint64_t>(model.StepCount());
  for (const auto& [number, shard] : model.shards) changes += shard.term;
  return changes;
}

bool RegainsAllReplicas(ClusterModel& model) {
  const auto is_whole = [&](const auto& entry) {
    const ClusterModel::Shard& shard = entry.second;
    return shard.leader != 0 && model.VotersReachedBy(shard, shard.leader).size() >= 3;
  };
  for (int round = 0; round < 1000; ++round) {
    model.RunRound();
    if (std::ranges::all_of(model.shards, is_whole)) return true;
  }
  return false;
}

TEST(BalancerTest, ComesToRestUnderAnyFixedSetOfBrokenLinks) {
  for (CampaignSeeds seeds(SampleSize(60, 3)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ClusterModel model = GrowingModel(*seed, 3 + *seed % 5);
    model.Run(static_cast<int>(model.random().Uniform(100)));
    if (model.random().OneIn(3)) model.settings.draining = {AnyNodeOf(model)};
    const std::uint64_t links = 1 + model.random().Uniform(model.nodes.size());
    while (model.broken_links.size() < links) {
      const std::pair link{AnyNodeOf(model), AnyNodeOf(model)};
      if (link.first != link.second) model.broken_links.insert(link);
    }
    bool rests = false;
    for (int attempt = 0; attempt < 5 && !rests; ++attempt) {
      const std::uint64_t before = ChangesIn(model);
      model.Run(250);  // A failed node is tried again within this time.
      rests = ChangesIn(model) == before;
    }
    ASSERT_TRUE(rests);
  }
}

TEST(BalancerTest, ReplacesAReplicaWhateverHasStoppedIt) {
  using enum cluster::Condition;
  constexpr cluster::Condition kTroubles[] = {kDiskFull, kLogHangs, kEngineHangs, kDamaged};
  for (CampaignSeeds seeds(SampleSize(100, 6)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ClusterModel model = GrowingModel(*seed, 5 + *seed / 6 % 4);
    model.Run(static_cast<int>(model.random().Uniform(200)));
    model.settings.balances = model.random().OneIn(2);
    ClusterModel::Node& slow = model.nodes[AnyNodeOf(model)];
    slow.catches_up = false;
    slow.rounds_to_setback = 1 + *seed % 5 * 3;
    const NodeId sick = AnyNodeOf(model);
    const std::uint64_t fault = *seed % 6;
    if (fault < 4) model.nodes[sick].condition = kTroubles[fault];
    model.nodes[sick].is_up = fault != 4;
    for (const auto& [id, node] : model.nodes) {
      if (fault == 5 && id != sick) model.broken_links.insert({sick, id});
    }
    ASSERT_TRUE(RegainsAllReplicas(model)) << fmt::format("{}", model.Describe().problems);
  }
}

TEST(BalancerTest, SplitsLeaveTheMemoryToRepairTheLossOfANodeOrAZone) {
  for (CampaignSeeds seeds(SampleSize(60, 3)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    const bool has_zones = *seed % 2 == 0;
    const auto nth = [&](std::uint64_t n) {
      return ClusterModel::Node{.zone = has_zones ? std::to_string(n % 3) : "",
                                .replicas_max = 2 + *seed / 2 % 4};
    };
    ClusterModel model(*seed, {nth(0), nth(1), nth(2)}, kModelGiB);
    while (model.nodes.size() < 5 + *seed % 7) model.Join(nth(model.nodes.size()));
    ASSERT_GT(model.RunUntilRest(), 0);
    const NodeId lost = AnyNodeOf(model);
    for (auto& [id, node] : model.nodes)
      node.is_up = has_zones ? node.zone != model.nodes[lost].zone : id != lost;
    ASSERT_TRUE(RegainsAllReplicas(model)) << fmt::format("{}", model.Describe().problems);
  }
}

TEST(BalancerTest, ReplicasFillEqualFractionsOfUnequalDisks) {
  ClusterModel model(1, ModelNodes(3, {.disk_bytes = 4000 * kModelGiB}), 1000 * kModelGiB);
  for (int i = 0; i < 3; ++i) model.Join({.disk_bytes = 1000 * kModelGiB});
  ASSERT_GT(model.RunUntilRest(), 0);
  for (const auto& [id, node] : model.nodes)
    EXPECT_NEAR(static_cast<double>(model.BytesOn(id)) / static_cast<double>(node.disk_bytes), 0.2,
                0.04)
        << "node " << id;
}

TEST(BalancerTest, AStuckReplicaIsReplacedAfterTheDelayWhoeverRunsTheBalancer) {
  ClusterModel model = RestedModel(4, kModelGiB);
  model.steps.clear();
  model.nodes[1].condition = cluster::Condition::kDiskFull;
  model.Run(55);
  EXPECT_EQ(model.steps[StepKind::kAdd], 0);
  model.RestartBalancer();
  model.Run(10);
  EXPECT_GT(model.steps[StepKind::kAdd], 0);
}

TEST(BalancerTest, ALearnerThatStaysBehindDelaysOtherRepairsOnlyBriefly) {
  ClusterModel model = RestedModel(3, kModelGiB);
  model.settings.balances = false;
  model.options = {};
  const NodeId slow = model.Join({.replicas_max = 1, .catches_up = false});
  for (auto& [number, shard] : model.shards) shard.leader = 1;
  model.Send({StepKind::kAdd, 4, slow, model.shards[4].revision});
  model.Run(5);
  model.shards[5].lost.insert(2);
  model.Run(50);
  EXPECT_EQ(model.VotersReachedBy(model.shards[5], 1).size(), 3U);
  EXPECT_TRUE(Mentions(model.Describe().problems, "is new and makes no progress"));
}

TEST(BalancerTest, DrainingKeepsTheReplicasOfANodeThatRestarts) {
  for (const std::size_t size : {3U, 4U, 5U}) {
    SCOPED_TRACE(fmt::format("{} nodes", size));
    ClusterModel model = RestedModel(size, kModelGiB);
    const std::uint64_t bytes = model.BytesOn(1);
    model.nodes[1].is_up = false;
    model.settings.draining = {2};
    model.Run(size == 3 ? 200 : 55);  // A cluster of three has no spare node for a repair.
    EXPECT_EQ(model.BytesOn(1), bytes);
    for (const auto& [number, shard] : model.shards) EXPECT_GE(shard.members.size(), 3U);
    model.nodes[1].is_up = true;
    ASSERT_GT(model.RunUntilRest(), 0);
    model.Run(20);
    EXPECT_FALSE(model.nodes.contains(2));
    ExpectTidy(model);
  }
}

TEST(BalancerTest, BalancesThirtyTwoNodesWith256Shards) {
  if (SampleSize(1, 0) == 0) GTEST_SKIP() << "a sanitizer adds nothing to this test";
  ModelNodes nodes;
  for (const char* zone : {"a", "b", "c"}) nodes.push_back({.zone = zone});
  ClusterModel model(1, nodes, kModelGiB * 256 * 60);
  model.options.shard_bytes_max = 40 * kModelGiB;  // The limit on shards ends the splits.
  for (int i = 3; i < 32; ++i) model.Join({.zone = std::to_string(i % 5)});
  const int rounds = model.RunUntilRest();
  ASSERT_GT(rounds, 0);
  fmt::print(
      "32 nodes and {} shards after {} rounds: {} splits, {} moves, {} transfers; the "
      "fullest node has {:.3f} times its share\n",
      model.shards.size(), rounds, model.steps[StepKind::kSplit], model.steps[StepKind::kAdd],
      model.steps[StepKind::kTransfer], BusiestShare(model) * 32 / 3);
  EXPECT_EQ(model.shards.size(), cluster::kShardsMax);
  EXPECT_LE(BusiestShare(model) * 32 / 3, 1.1);
  EXPECT_TRUE(Mentions(model.Describe().advice, "limit of 256 shards"));
  ExpectTidy(model);
  EXPECT_EQ(model.Run(10), 0);
}

TEST(BalancerTest, SilentNodeIsReplacedOnlyAfterTheDelay) {
  ClusterModel model = RestedModel(4, kModelGiB);
  const int moves = model.steps[StepKind::kAdd];
  model.nodes[1].is_up = false;
  model.Run(55);
  EXPECT_EQ(model.steps[StepKind::kAdd], moves);
  EXPECT_TRUE(Mentions(model.Describe().problems, "is silent"));
  ASSERT_GT(model.RunUntilRest(), 0);
  for (const auto& [number, shard] : model.shards) EXPECT_FALSE(ClusterModel::Holds(shard, 1));
  EXPECT_TRUE(model.Describe().problems.empty());
}

TEST(BalancerTest, LostReplicaIsRebuiltOnItsOwnNodeEvenIfTheBalancerIsOff) {
  ClusterModel model = RestedModel(3, kModelGiB);
  model.settings.balances = false;
  model.shards[4].lost.insert(2);
  model.Run(1);
  EXPECT_TRUE(Mentions(model.Describe().problems, "missing from its disk"));
  ASSERT_GT(model.RunUntilRest(), 0);
  EXPECT_EQ(model.shards[4].members.size(), 3U);
  EXPECT_TRUE(model.shards[4].lost.empty());
  model.Join({});
  EXPECT_EQ(model.Run(20), 0);
}

TEST(BalancerTest, StatusExplainsMissingQuorumAndMissingNodes) {
  ClusterModel model = RestedModel(3, kModelGiB);
  model.nodes[1].is_up = false;
  model.Run(70);
  EXPECT_TRUE(Mentions(model.Describe().problems, "shards 4, 5, 6, 7 needs another replica"));
  EXPECT_EQ(model.Describe().blocked_shards, 4U);
  model.nodes[2].is_up = false;
  EXPECT_EQ(model.Run(70), 0);
  EXPECT_TRUE(Mentions(model.Describe().problems, "no quorum: this node reaches 1 of its 3"));
  EXPECT_FALSE(model.Describe().is_balanced);
}

TEST(BalancerTest, SplitWithoutSpaceWaitsForNodesThatTakeOneChild) {
  ClusterModel model = RestedModel(3, 4 * kModelGiB);
  for (auto& [id, node] : model.nodes) node.disk_bytes = 120 * kModelGiB;
  EXPECT_EQ(model.Describe().blocked_shards, 0U);
  model.shards[4].owned_bytes = 80 * kModelGiB;
  EXPECT_EQ(model.Run(20), 0);
  EXPECT_TRUE(Mentions(model.Describe().advice, "Shard 4 cannot split, because member"));
  EXPECT_EQ(model.Describe().blocked_shards, 1U);
  EXPECT_FALSE(GuideSplit(model.map(), 4).ok());

  for (int i = 0; i < 3; ++i) model.Join({});
  for (int round = 0; round < 300; ++round) {
    model.RunRound();
    if (!model.shards.contains(8) || !model.shards.contains(9)) continue;
    if (model.shards[8].is_purged || model.shards[9].is_purged) break;
  }
  ASSERT_TRUE(model.shards.contains(8) && model.shards.contains(9));
  for (const NodeId node : {1U, 2U, 3U}) {
    EXPECT_FALSE(ClusterModel::Holds(model.shards[8], node) &&
                 ClusterModel::Holds(model.shards[9], node));
  }
  ASSERT_GT(model.RunUntilRest(), 0);
  ExpectTidy(model);
}

TEST(BalancerTest, ShardWithOneLargeSlotSplitsOnlyWhenItHasDoubled) {
  ClusterModel model = RestedModel(3, 0);
  model.shards[4].parent_bytes = model.shards[4].owned_bytes = 100 * kModelGiB;
  EXPECT_EQ(model.Run(20), 0);
  model.shards[4].owned_bytes *= 2;
  model.Run(20);
  EXPECT_FALSE(model.shards.contains(4));
}

TEST(BalancerTest, DrainingWaitsForANewReplicaThatFallsBehind) {
  ClusterModel model = RestedModel(3, kModelGiB);
  model.settings.balances = false;
  const NodeId successor = model.Join({.condition = cluster::Condition::kNeedsSnapshot});
  model.settings.draining = {1};
  model.steps.clear();
  model.Run(40);
  EXPECT_EQ(model.steps[StepKind::kRemove], 0);

  model.nodes[successor].condition = cluster::Condition::kFit;
  model.Run(40);
  EXPECT_FALSE(model.nodes.contains(1));
  EXPECT_EQ(model.steps[StepKind::kAdd], std::ssize(model.shards));
}

// The shards have equal sizes, so the order in which the balancer moves them does not matter. If a
// second node is draining, there are only two new nodes, so that no replica has a choice.
TEST(BalancerTest, ADrainIsAcceptedExactlyIfTheBalancerCanCompleteIt) {
  for (CampaignSeeds seeds(SampleSize(40, 4)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ClusterModel model = RestedModel(3, kModelGiB);
    model.settings.balances = false;
    for (auto& [number, shard] : model.shards) shard.owned_bytes = kModelGiB;
    Random random(*seed);
    const bool drains_two = random.OneIn(3);
    const std::uint64_t new_nodes = drains_two ? 2 : 1 + random.Uniform(3);
    // Each limit is near the number of replicas that a new node must take on average.
    const std::uint64_t share = model.shards.size() / (drains_two ? 1 : new_nodes);
    for (std::uint64_t i = 0; i < new_nodes; ++i) {
      model.Join({.disk_bytes = (share - 1) * kModelGiB + (1 + random.Uniform(24)) * kModelGiB / 8,
                  .replicas_max = share - 1 + random.Uniform(5)});
    }
    model.RunRound();
    if (drains_two) model.settings.draining = {2};
    // The other drain may be at any stage.
    model.Run(static_cast<int>(1 + random.Uniform(20)));

    const Status accepted = CheckDrain(model.map(), 1);
    model.settings.draining.push_back(1);
    model.Run(120);
    const bool is_complete = std::ranges::none_of(
        model.settings.draining, [&](NodeId node) { return model.nodes.contains(node); });
    ASSERT_EQ(accepted.ok(), is_complete) << accepted.ToString();
    for (const auto& [id, node] : model.nodes) ASSERT_LT(model.BytesOn(id), node.disk_bytes);
  }
}

// One new node takes all replicas, in an order that the check cannot know.
TEST(BalancerTest, AnAcceptedDrainOfUnequalShardsCompletes) {
  for (CampaignSeeds seeds(SampleSize(40, 4)); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ClusterModel model = RestedModel(3, kModelGiB);
    model.settings.balances = false;
    Random random(*seed);
    for (auto& [number, shard] : model.shards) shard.owned_bytes = kModelGiB << random.Uniform(6);
    const std::uint64_t percent = 90 + random.Uniform(45);
    model.Join({.disk_bytes = model.BytesOn(1) / 100 * percent});
    model.RunRound();
    if (!CheckDrain(model.map(), 1).ok()) {
      ASSERT_LE(percent, 125U) << "a new replica needs only a quarter more than its size";
      continue;
    }
    model.settings.draining = {1};
    model.Run(120);
    ASSERT_FALSE(model.nodes.contains(1)) << fmt::format("{}", model.Describe().problems);
  }
}

TEST(BalancerTest, MemoryLimitsSplitsMovesAndDraining) {
  ClusterModel model(1, ModelNodes(3, {.replicas_max = 3}), kModelGiB);
  ASSERT_GT(model.RunUntilRest(), 0);
  EXPECT_EQ(model.shards.size(), 3U);
  EXPECT_TRUE(Mentions(model.Describe().advice, "no memory for another replica"));
  const NodeId small = model.Join({.replicas_max = 1});
  ASSERT_GT(model.RunUntilRest(), 0);
  EXPECT_EQ(model.map().FindNode(small)->report.replicas.size(), 1U);
  EXPECT_FALSE(CheckDrain(model.map(), 1).ok());
}

TEST(BalancerTest, OperatorsMoveAndSplitAreCarriedOut) {
  ClusterModel model = RestedModel(4, kModelGiB);
  model.settings.balances = false;
  const auto follow = [&](const auto& guide) {
    for (int round = 0; round < 100; ++round) {
      const Result<Guidance> guidance = guide();
      if (!guidance.ok() || guidance->is_done) return guidance.ok();
      if (guidance->step) model.Send(*guidance->step);
      model.RunRound();
    }
    return false;
  };
  NodeId to = 1;
  while (ClusterModel::Holds(model.shards[5], to)) ++to;
  const NodeId from = to % 4 + 1;
  EXPECT_FALSE(CheckMove(model.map(), 5, to, from).ok());
  EXPECT_FALSE(CheckMove(model.map(), 2, from, to).ok());
  EXPECT_FALSE(CheckMove(model.map(), 0, from, to).ok());
  ASSERT_TRUE(CheckMove(model.map(), 5, from, to).ok());
  EXPECT_TRUE(follow([&] { return GuideMove(model.map(), 5, from, to); }));
  EXPECT_TRUE(ClusterModel::Holds(model.shards[5], to));
  EXPECT_FALSE(ClusterModel::Holds(model.shards[5], from));
  EXPECT_TRUE(follow([&] { return GuideSplit(model.map(), 5); }));
  EXPECT_TRUE(model.shards.contains(10) && !model.shards.contains(5));
}

}  // namespace
}  // namespace beachdb::sharding
