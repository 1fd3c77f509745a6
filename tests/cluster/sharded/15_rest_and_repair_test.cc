// Checks two properties of the balancer under faults that never end:
//
// - Under any fixed set of broken links, leaders and replicas come to rest.
// - With enough sound nodes, every shard returns to its full number of working replicas, whatever
//   has made one stop working.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

void RunWithEachSeed(std::uint64_t count,
                     const std::function<void(ShardedCluster&, Random&)>& body) {
  for (CampaignSeeds seeds(count); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ShardedCluster sim(*seed);
    Random random(*seed);
    sim.RunChecked([&] { body(sim, random); });
    if (testing::Test::HasFailure()) return;
  }
}

// ---- coming to rest -----------------------------------------------------------------------------

void BlockBothWays(ShardedCluster& sim, int one, int other) {
  sim.Block(one, other);
  sim.Block(other, one);
}

// The quiet time exceeds replace-after and every delay of the balancer and of a handover.
void AwaitRest(ShardedCluster& sim) {
  std::uint64_t changes = 0;
  std::uint64_t changed_ms = 0;
  sim.WaitFor("leaders and replicas are at rest", [&] {
    const std::uint64_t now = sim.history().member_changes() + sim.terms_with_leader();
    if (std::exchange(changes, now) != now) changed_ms = sim.NowMs();
    return sim.NowMs() > changed_ms + 12'000 ? "" : fmt::format("one changed at {} ms", changed_ms);
  });
}

void ExpectWritesThroughAllNodes(ShardedCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    for (const ShardNumber shard : sim.Leaves())
      ASSERT_EQ(sim.Ask(i, "SET " + KeyIn(shard, "a") + " 1"), "OK") << shard << " on node " << i;
  }
}

TEST(RestTest, LeadersAndReplicasRestUnderAnyBrokenLinks) {
  RunWithEachSeed(SampleSize(3, 1), [](ShardedCluster& sim, Random& random) {
    const std::uint64_t nodes = 3 + random.Uniform(3);
    sim.FormSharded();
    sim.GrowTo(static_cast<int>(nodes));
    sim.SetEverywhere(&service::Settings::replace_after, 6 * kSecond);
    sim.Pass(random.Uniform(6000));  // The links may break during the first splits and moves.
    const std::uint64_t links = 1 + random.Uniform(nodes - 1);
    for (std::uint64_t link = 0; link < links; ++link) {
      const std::uint64_t one = random.Uniform(nodes);
      const auto from = static_cast<int>(one);
      const auto to = static_cast<int>((one + 1 + random.Uniform(nodes - 1)) % nodes);
      sim.Note(fmt::format("breaking the link from node {} to node {}", from, to));
      random.OneIn(4) ? sim.Block(from, to) : BlockBothWays(sim, from, to);
    }
    AwaitRest(sim);
    if (links == 1) ExpectWritesThroughAllNodes(sim);
    sim.Heal();
  });
}

SHARDED_TEST(RestTest, TheOnlyNodeThatReachesAllKeepsAllLeaderships) {
  FormSharded();
  AwaitBalanced();
  BlockBothWays(*this, 0, 2);
  AwaitRest(*this);
  for (const ShardNumber shard : Leaves()) EXPECT_EQ(LeaderOf(shard), 1) << shard;
  ExpectWritesThroughAllNodes(*this);
  Heal();
}

SHARDED_TEST(RestTest, AnIdleLeaderHandsOverForANodeWithoutAReplica) {
  FormFixed();
  Pass(5000);
  BlockBothWays(*this, LeaderOf(4), kOutsider);
  Pass(5000);
  ExpectWritesThroughAllNodes(*this);
  Heal();
}

// ---- repairs ------------------------------------------------------------------------------------

int CountWorkingReplicas(ShardedCluster& sim, ShardNumber shard, int except) {
  int working = 0;
  for (const int i : sim.MembersOf(shard)) {
    const auto replica = i < 0 || i == except ? std::nullopt : sim.ReportOf(i, shard);
    if (replica && cluster::VerdictOf(replica->condition) <= cluster::Verdict::kDegraded &&
        sim.StatusOf(i, shard).role != Role::kLearner)
      ++working;
  }
  return working;
}

// Waits until the shard has three members, which all work. None of them is the node `except`.
void AwaitFullStrength(ShardedCluster& sim, ShardNumber shard, int except = -1) {
  sim.WaitFor(fmt::format("shard {} has three working replicas", shard), [&] {
    const int working = CountWorkingReplicas(sim, shard, except);
    const std::size_t members = sim.MembersOf(shard).size();
    return working == 3 && members == 3 ? "" : fmt::format("{} of {} work", working, members);
  });
}

// Writes to the shard until the node's replica has run into the fault of its disk.
void WriteUntilStuck(ShardedCluster& sim, ShardNumber shard, int sick) {
  const std::string value = RandomLetters(32u << 10);
  sim.WaitFor("the replica is stuck", [&]() -> std::string {
    const auto replica = sim.ReportOf(sick, shard);
    if (!replica || cluster::VerdictOf(replica->condition) == cluster::Verdict::kStuck) return "";
    return sim.Connect((sick + 1) % 3, kSecond).AskWords({"SET", KeyIn(shard, "filler"), value});
  });
}

void FailWritesOfTables(ShardedCluster& sim, int i) {
  sim.machine(i).faults().Inject({.ops = {FileOp::kWrite}, .name = ".sst", .code = Code::kIoError});
}

struct Breakdown {
  const char* name;
  // Stops at least the node's replica of shard 4. Returns whether the node may keep that shard.
  std::function<bool(ShardedCluster&, int sick, const std::shared_ptr<bool>& healed)> begin;
};

void PrintTo(const Breakdown& breakdown, std::ostream* out) { *out << breakdown.name; }

std::vector<Breakdown> Breakdowns() {
  return {{"Dead",
           [](auto& sim, int sick, auto&) {
             sim.CutPower(sick);
             return false;
           }},
          {"CutOff",
           [](auto& sim, int sick, auto&) {
             sim.Isolate(sick);
             return false;
           }},
          {"CutOffFromItsShards",
           [](auto& sim, int sick, auto&) {
             for (const int step : {1, 2}) BlockBothWays(sim, sick, (sick + step) % 3);
             return false;
           }},
          {"FullDisk",
           [](auto& sim, int sick, auto&) {
             sim.machine(sick).faults().LimitSpace(0);
             WriteUntilStuck(sim, 4, sick);
             return true;
           }},
          {"HungDisk",
           [](auto& sim, int sick, auto&) {
             sim.machine(sick).StallDisk();
             WriteUntilStuck(sim, 4, sick);
             return false;
           }},
          {"HungEngine",
           [](auto& sim, int sick, auto& healed) {
             HangEngine(sim, sick, healed);
             WriteUntilStuck(sim, 4, sick);
             return false;
           }},
          {"Damaged", [](auto& sim, int sick, auto&) {
             sim.Stop(sick);
             sim.machine(sick).disk().SetContents(DirectoryOfShard(4) + "/CURRENT", "damaged\n");
             sim.Start(sick);
             return true;
           }}};
}

using RepairPropertyTest = testing::TestWithParam<Breakdown>;

TEST_P(RepairPropertyTest, EveryShardRegainsItsWorkingReplicas) {
  RunWithEachSeed(1, [](ShardedCluster& sim, Random& random) {
    sim.FormFixed();
    WriteSample(sim, 0);
    sim.SetEverywhere(&service::Settings::replace_after, (2 + random.Uniform(4)) * kSecond);
    sim.Pass(random.Uniform(3000));
    const int sick = static_cast<int>(random.Uniform(3));
    const auto healed = std::make_shared<bool>(false);
    const bool may_keep_shard = GetParam().begin(sim, sick, healed);
    sim.Spawn([&] {
         sim.Pass(2000);
         AwaitFullStrength(sim, 4, may_keep_shard ? -1 : sick);
         for (const ShardNumber shard : sim.Leaves()) AwaitFullStrength(sim, shard);
         ExpectSample(sim, ShardedCluster::kOutsider);
       })
        .reset();
    *healed = true;
    sim.machine(sick).ResumeDisk();
    sim.machine(sick).faults().LimitSpace(std::uint64_t{1} << 40);
    sim.Heal();
  });
}

INSTANTIATE_TEST_SUITE_P(Breakdowns, RepairPropertyTest, testing::ValuesIn(Breakdowns()),
                         testing::PrintToStringParamName());

SHARDED_TEST(RepairTest, ANodeWhoseFetchesFailIsPassedOver) {
  FormFixed();
  GrowTo(5);
  WriteSample(*this, 0);
  Move(5, 0, 4);  // The failing node is then the emptiest.
  SetEverywhere(&service::Settings::replace_after, 3 * kSecond);
  node(kOutsider).may_fail = true;
  FailWritesOfTables(*this, kOutsider);
  Crash(0);
  for (const ShardNumber shard : Leaves()) AwaitFullStrength(*this, shard);
  Crash(kOutsider);
}

SHARDED_TEST(RepairTest, AFullNodeDeletesEachReplicaThatMovesAway) {
  FormFixed();
  for (const ShardNumber shard : {4u, 5u}) {
    bool is_deleted = false;
    const std::uint64_t end_ms = NowMs() + 20'000;
    const auto other_program = Spawn([&] {
      for (; !is_deleted && NowMs() < end_ms; Pass(100)) machine(0).faults().LimitSpace(0);
    });
    WriteUntilStuck(*this, shard, 0);
    Operate(MoveRequest(shard, 0, kOutsider), 1);
    WaitUntil(
        "the replica is deleted",
        [&] { return is_deleted = std::ranges::count(DirectoriesOf(0), shard) == 0; }, 5 * kSecond);
  }
  machine(0).faults().LimitSpace(std::uint64_t{1} << 40);
}

SHARDED_TEST(RepairTest, TheSplitsLeaveMemoryForTheLossOfANode) {
  settings.memory = 128u << 20;
  FormSharded();
  GrowTo(5);
  AwaitBalanced();
  SetEverywhere(&service::Settings::replace_after, 2 * kSecond);
  Crash(4);
  for (const ShardNumber shard : Leaves()) AwaitFullStrength(*this, shard);
}

}  // namespace
}  // namespace beachdb::cluster_test
