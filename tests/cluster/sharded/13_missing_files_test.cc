// Checks that a sharded node neither forgets nor deletes a replica because its files were absent.
#include <cstdint>
#include <string>
#include <vector>

#include "raft_store/node_log_recovery.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/missing_files.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(MissingReplicasTest, AllReplicasWorkAgainAfterALateMount) {
  FormFixed();
  WriteSample(*this, 0);
  std::vector<AbsentFiles> volumes;
  for (int i = 0; i < 3; ++i) {
    Stop(i);
    volumes.push_back({machine(i).disk(), {"/db/shards"}, AbsentFiles::Folders::kStayEmpty});
  }
  for (int i = 0; i < 3; ++i) Start(i);
  WaitUntil("the status names the folder", [&] {
    return Ask(0, "BEACH.CLUSTER STATUS").find("/db/shards/4 is missing") != std::string::npos;
  });
  EXPECT_THAT(Ask(0, "GET " + KeyIn(4, "a")), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(ReportOf(0, 4).value_or(cluster::ReplicaReport()).condition,
            cluster::Condition::kRemoved);
  for (int i = 0; i < 3; ++i) Stop(i);
  for (const AbsentFiles& volume : volumes) volume.Return();
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(MissingReplicasTest, ANodeWithoutItsListCreatesNoGenerationAgain) {
  FormFixed();
  WriteSample(*this, 0);
  Stop(1);
  const AbsentFiles absent(machine(1).disk(), {"/db/SHARDS", "/db/shards"});
  node(1).may_fail = true;
  Start(1);
  ASSERT_TRUE(node(1).error.has_value());
  EXPECT_THAT(node(1).error->message(), HasSubstr("/db/SHARDS is missing"));
  Crash(1);
  machine(1).Boot();
  absent.Return();
  Start(1);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(MissingReplicasTest, ReplicasAtRestNeedNoNodeLog) {
  FormFixed();
  WriteSample(*this, 0);
  Pass(5000);
  for (int i = 0; i < 3; ++i) CutPower(i);
  for (int i = 0; i < 3; ++i) {
    machine(i).Boot();
    ASSERT_TRUE(cluster::RemoveOtherNodeLogs(machine(i).disk(), "/db/shards", 0).ok());
    Start(i);
  }
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

TEST(ShardedMissingFilesCampaignTest, NothingIsLost) {
  const auto run = [](std::uint64_t seed, EventCounts& counts) {
    ShardedCluster sim(seed);
    sim.RunChecked([&] {
      sim.FormSharded();
      const auto settle = [&sim] { sim.AwaitBalanced(120 * kSecond, 300); };
      settle();
      MissingFilesFault fault(sim, TagsOfShards(4), settle, counts);
      for (int round = 0; round < 3 && !testing::Test::HasFailure(); ++round) {
        if (round == 1 && seed % 2 == 0) {
          sim.Split(sim.Leaves().front());
          settle();
        }
        fault.RunRound();
      }
    });
  };
  RunMissingFilesCampaign("sharded_missing_files", SampleSize(4, 1), run);
}

}  // namespace
}  // namespace beachdb::cluster_test
