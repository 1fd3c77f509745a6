// Checks that replicas follow the nodes: a cluster grows, shrinks, and repairs its losses.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "raft_store/set_aside.h"
#include "server_base/data_directory.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

void ExpectAllShardsOn(ShardedCluster& sim, const std::vector<int>& nodes) {
  for (const ShardNumber shard : sim.Leaves())
    EXPECT_EQ(sim.MembersOf(shard), nodes) << "shard " << shard;
}

void AwaitNoReplicaOn(ShardedCluster& sim, int i) {
  sim.WaitFor("the node's replicas are replaced", [&]() -> std::string {
    for (const ShardNumber shard : sim.Leaves()) {
      if (std::ranges::count(sim.MembersOf(shard), i) > 0)
        return "it is a member of shard " + std::to_string(shard);
    }
    return "";
  });
}

SHARDED_TEST(BalancingTest, AReplicaMovesAwayAndBackAsANewGeneration) {
  FormFixed();
  WriteSample(*this, 0);
  Move(4, 0, kOutsider);
  AwaitSettled();
  EXPECT_THAT(MembersOf(4), testing::ElementsAre(1, 2, kOutsider));
  ExpectSampleEverywhere(*this);
  Move(4, kOutsider, 0);
  AwaitSettled();
  EXPECT_THAT(MembersOf(4), testing::ElementsAre(0, 1, 2));
  EXPECT_GT(ReportOf(0, 4).value_or(cluster::ReplicaReport()).generation, 1u);
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(BalancingTest, ImpossibleRequestsAreRefused) {
  FormFixed();
  for (const std::string& request :
       {std::string("SPLIT 8"), MoveRequest(2, 0, kOutsider), MoveRequest(4, 0, 1),
        MoveRequest(4, 0, 7), MoveRequest(9, 0, kOutsider)})
    EXPECT_THAT(TryToOperate(request), StartsWith("-")) << request;
  // An operator repeats a split whose outcome was unknown, so this is not an error.
  EXPECT_EQ(TryToOperate("SPLIT 2"), "\"Shard 2 has already split.\"");
  EXPECT_THAT(Leaves(), testing::ElementsAre(4, 5, 6, 7));
  ExpectAllShardsOn(*this, {0, 1, 2});
}

SHARDED_TEST(BalancingTest, ConcurrentMovesLeaveThreeReplicas) {
  FormFixed();
  GrowTo(5);
  AwaitSettled();
  SteadyLoad load(*this, {0, 4});
  auto other = Spawn([this] { TryToOperate(MoveRequest(4, 1, 4), 1); });
  TryToOperate(MoveRequest(4, 0, 3), 0);
  other.reset();
  AwaitBalanced();
  load.Finish();
  EXPECT_EQ(MembersOf(4).size(), 3u);
}

SHARDED_TEST(BalancingTest, ThreeNodesGrowToSixAndShrinkAgain) {
  FormSharded();
  WriteSample(*this, 0);
  SteadyLoad load(*this, {1});
  GrowTo(6);
  AwaitBalanced();
  EXPECT_EQ(Leaves().size(), 8u);
  std::vector<int> leaderships(6);
  for (const ShardNumber shard : Leaves()) {
    EXPECT_EQ(MembersOf(shard).size(), 3u) << "shard " << shard;
    ++leaderships.at(static_cast<std::size_t>(LeaderOf(shard)));
  }
  EXPECT_THAT(leaderships, testing::Each(testing::Le(3)));
  for (int i = 0; i < 6; ++i) EXPECT_EQ(DirectoriesOf(i).size(), 4u) << "node " << i;
  ExpectSampleEverywhere(*this);

  for (const int i : {0, 2, 4}) {
    Operate("REMOVE " + IdOf(i), 1);
    Wipe(i);
  }
  AwaitBalanced();
  load.Finish();
  ExpectAllShardsOn(*this, {1, 3, 5});
  ExpectSampleEverywhere(*this);
}

// Gives each disk a random size and a random amount of free space, and waits until all nodes know
// them. A node reports less than its free space, because it keeps a reserve.
void ExpectReportsOfNewDisks(ShardedCluster& sim, Random& random) {
  constexpr std::uint64_t kUnit = std::uint64_t{1} << 30;
  for (int i = 0; i < sim.size(); ++i) {
    const std::uint64_t free_bytes = (2 + random.Uniform(1000)) * kUnit;
    const std::uint64_t disk_bytes = free_bytes + random.Uniform(1000) * kUnit;
    sim.machine(i).faults().LimitSpace(free_bytes);
    sim.machine(i).faults().SetTotalSpace(disk_bytes);
    const auto obstacle = [&]() -> std::string {
      for (int viewer = 0; viewer < sim.size(); ++viewer) {
        const auto status = sim.ShardingOf(viewer);
        const auto node = std::ranges::find(status->nodes, sim.StatusOf(i).self,
                                            &cluster::ShardingStatus::Node::id);
        if (node == status->nodes.end()) return fmt::format("node {} does not know it", viewer);
        const cluster::ShardsReport& report = node->report;
        if (report.disk_bytes != disk_bytes || report.free_bytes >= free_bytes ||
            report.free_bytes <= free_bytes - kUnit) {
          return fmt::format("node {} sees {} of {} bytes free", viewer, report.free_bytes,
                             report.disk_bytes);
        }
      }
      return "";
    };
    sim.WaitFor(fmt::format("node {} reports {} of {} bytes free", i, free_bytes, disk_bytes),
                obstacle, 10 * kSecond);
  }
}

// The model in sharding/balancer_test.cc makes its own reports, and relies on this test.
SHARDED_TEST(BalancingTest, EachNodeKnowsTheSizeAndTheFreeSpaceOfEveryDisk) {
  Random random(world.Seed());
  FormFixed();
  // The second round shows that a node measures its disk again while it runs.
  for (int round = 0; round < 2; ++round) ExpectReportsOfNewDisks(*this, random);
}

SHARDED_TEST(BalancingTest, ALargeShardSplitsByItself) {
  FormSharded();
  AwaitBalanced();
  SetEverywhere(&service::Settings::shard_size, 1u << 20);
  RespClient client = Connect(0);
  for (std::uint64_t n = 0; n < 32; ++n) {
    const std::string key = KeyIn(n % 2 == 0 ? 8 : 9, std::to_string(n));
    EXPECT_EQ(client.AskWords({"SET", key, RandomLetters(64u << 10, n)}), "OK");
  }
  AwaitSeal(4);
  AwaitBalanced();
  EXPECT_FALSE(history().IsSealed(5));
}

SHARDED_TEST(BalancingTest, ALostNodeIsReplaced) {
  FormFixed();
  WriteSample(*this, 0);
  SetEverywhere(&service::Settings::replace_after, 3 * kSecond);
  const std::string lost = IdOf(0);
  SteadyLoad load(*this, {1});
  Wipe(0);
  AwaitNoReplicaOn(*this, 0);
  Operate("REMOVE " + lost);
  AwaitSettled();
  load.Finish();
  ExpectAllShardsOn(*this, {1, 2, kOutsider});
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(BalancingTest, AMissingReplicaDirectoryIsRestored) {
  FormFixed();
  WriteSample(*this, 0);
  Stop(1);
  ASSERT_TRUE(RemoveTree(machine(1).file_system(), DirectoryOfShard(4)).ok());
  Start(1);
  ExpectSample(*this, 1);
  WaitUntil("the members of shard 4 have changed",
            [&] { return history().LatestMembers(4) != nullptr; });
  AwaitBalanced();
  EXPECT_EQ(MembersOf(4).size(), 3u);
  ExpectSampleEverywhere(*this);
}

// A week cannot be simulated, but its effects can: the node's replicas are replaced, one of its
// shards splits and retires, and the logs no longer have the entries that it has missed.
SHARDED_TEST(BalancingTest, ANodeReturnsAfterAWeek) {
  FormFixed();
  WriteSample(*this, 0);
  const std::string key = KeyIn(9, "changed");
  EXPECT_EQ(Ask(0, "SET " + key + " old"), "OK");
  SetEverywhere(&service::Settings::replace_after, 2 * kSecond);
  CutPower(0);
  AwaitNoReplicaOn(*this, 0);
  AwaitSettled();
  WriteBeyondTheLog(*this, TagIn(5));
  const RespClient admin = BeginSplit(4, 1);
  AwaitRetirement(4);
  EXPECT_EQ(Ask(1, "SET " + key + " new"), "OK");

  Start(0);
  EXPECT_EQ(Ask(0, "GET " + key), "\"new\"");
  AwaitSettled();
  EXPECT_THAT(DirectoriesOf(0), testing::IsEmpty());
  ExpectSample(*this, 0);
  Operate("BALANCE ON");
  AwaitBalanced();
  EXPECT_THAT(DirectoriesOf(0), testing::Not(testing::IsEmpty()));
}

SHARDED_TEST(BalancingTest, ADamagedRootRejoinsOnlyIfNoShardNeedsItsNode) {
  FormFixed();
  WriteSample(*this, 0);
  const auto start_with_damage = [this](int i) {
    ASSERT_TRUE(cluster::WriteDamageNote(machine(i).file_system(), "/db", "a bad block").ok());
    node(i).settings.auto_rejoin = 1;
    Start(i);
  };
  const auto has_logged = [this](const char* text) {
    return node(0).logged.find(text) != std::string::npos;
  };
  for (const int i : {0, 1}) Crash(i);
  ASSERT_TRUE(RemoveTree(machine(1).file_system(), DirectoryOfShard(4)).ok());
  Start(1);
  start_with_damage(0);
  WaitUntil("the node says why it waits", [&] {
    return std::ranges::any_of(StatusOf(0).problems, [](const std::string& problem) {
      return problem.find("shard 4 has no quorum without") != std::string::npos;
    });
  });
  Pass(3000);
  EXPECT_FALSE(has_logged("has moved its data"));

  node(0).settings.auto_rejoin = 0;
  Restart(0);
  AwaitBalanced();
  Stop(0);
  start_with_damage(0);
  WaitUntil("the node has rejoined", [&] { return has_logged("has moved its data"); });
  AwaitVoters(4);
  AwaitBalanced();
  ExpectSampleEverywhere(*this);
}

// The shard has no quorum, so no new leader makes the observer repeat a read that was dropped.
SHARDED_TEST(BalancingTest, AMemberWithoutItsReplicaReturnsStaleReads) {
  FormFixed();
  const std::string key = KeyIn(4, "key");
  ASSERT_EQ(Ask(kOutsider, "SET " + key + " 1"), "OK");
  AwaitSettled();
  Pass(500);  // The followers learn of the commit from the next heartbeat.
  const int leader = LeaderOf(4), emptied = FollowerOf(4);
  for (const int i : {leader, emptied}) Crash(i);
  ASSERT_TRUE(RemoveTree(machine(emptied).file_system(), DirectoryOfShard(4)).ok());
  Start(emptied);
  Pass(2000);
  // The observer chooses another member after each sweep.
  for (int read = 0; read < 20; ++read, Pass(70)) {
    ASSERT_EQ(Connect(kOutsider, 2 * kSecond).Ask("READONLY\nGET " + key), "OK, \"1\"");
  }
  Start(leader);
  AwaitBalanced();
}

}  // namespace
}  // namespace beachdb::cluster_test
