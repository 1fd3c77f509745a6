// Checks that each node of a cluster saves the whole keyspace into its own file.
#include <string>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/snapshot_file.h"

namespace beachdb::cluster_test {
namespace {

std::string SavedKeysOf(ShardedCluster& sim, int i) {
  return KeysOfSnapshot(sim.machine(i).file_system());
}

void ExpectEachNodeToSaveOnRequest(ShardedCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    const std::string first = KeyIn(4, std::to_string(i)), second = KeyIn(5, std::to_string(i));
    sim.Ask((i + 1) % sim.size(), fmt::format("SET {} 1\nRPUSH {} 1", first, second));
    EXPECT_EQ(SavedKeysOf(sim, i), "(absent)");
    const std::string before = sim.Ask(i, "LASTSAVE");
    if (i % 2 == 0) {
      EXPECT_EQ(sim.Ask(i, "SAVE"), "OK");
    } else {
      EXPECT_EQ(sim.Ask(i, "BGSAVE"), "Background saving started");
      sim.WaitUntil("LASTSAVE changes", [&] { return sim.Ask(i, "LASTSAVE") != before; });
    }
    EXPECT_THAT(SavedKeysOf(sim, i), testing::AllOf(HasSubstr(first), HasSubstr(second)));
  }
  EXPECT_THAT(sim.Ask(0, "MULTI\nBGSAVE"), HasSubstr("send it outside MULTI"));
}

void ExpectPointsToSaveButNotARestart(ShardedCluster& sim) {
  const int i = sim.size() - 1;
  sim.Ask(0, "SET point 1");
  sim.Ask(i, "CONFIG SET save \"1 1\"");
  sim.WaitUntil("a point saves",
                [&] { return SavedKeysOf(sim, i).find("0/point") != std::string::npos; });
  sim.Ask(i, "CONFIG SET save \"3600 1\"");
  sim.WaitUntil("the save has ended", [&] {
    return sim.Ask(i, "INFO persistence").find("bgsave_in_progress:0") != std::string::npos;
  });
  sim.Ask(0, "SET unsaved 1");
  sim.Restart(i);
  EXPECT_THAT(SavedKeysOf(sim, i), testing::Not(HasSubstr("0/unsaved")));
}

void ExpectShutdownToSaveTheLastWrite(ShardedCluster& sim, int i) {
  std::string last;
  auto writing = sim.Spawn([&] {
    RespClient writer = sim.Connect(i);
    for (int n = 0;; ++n, sim.Pass(5)) {
      const std::string key = KeyIn(4 + n % 2, fmt::format("last{}-{}.", i, n));
      if (writer.Ask("SET " + key + " 1") != "OK") return;
      last = key;
    }
  });
  sim.WaitUntil("a write is acknowledged", [&] { return !last.empty(); });
  RespClient admin = sim.Connect(i);
  admin.Send("SHUTDOWN SAVE");
  sim.Pass(10);
  sim.Stop(i);
  EXPECT_EQ(admin.Read(), RespClient::kClosed);
  writing.reset();
  EXPECT_THAT(SavedKeysOf(sim, i), HasSubstr(last));
}

SHARDED_TEST(UnshardedSavingTest, EachNodeSavesAllAcknowledgedWrites) {
  Form(3);
  ExpectEachNodeToSaveOnRequest(*this);
  ExpectPointsToSaveButNotARestart(*this);
  const int leader = Leader();
  ExpectShutdownToSaveTheLastWrite(*this, leader);
  Start(leader);
  const int follower = Follower();
  ExpectShutdownToSaveTheLastWrite(*this, follower);
  Start(follower);
}

SHARDED_TEST(UnshardedSavingTest, ANodeWithoutAQuorumKeepsItsFile) {
  Form(3);
  const int alone = Follower();
  EXPECT_EQ(Ask(alone, "SET a 1\nSAVE"), "OK, OK");
  Isolate(alone);
  EXPECT_EQ(Ask(Leader(), "SET b 1"), "OK");
  EXPECT_THAT(Ask(alone, "SAVE"), StartsWith("-ERR the save has failed"));
  EXPECT_EQ(SavedKeysOf(*this, alone), "0/a");
  Heal();
}

SHARDED_TEST(ShardedSavingTest, EachNodeSavesTheKeysOfAllShards) {
  FormFixed();
  ExpectEachNodeToSaveOnRequest(*this);
  ExpectPointsToSaveButNotARestart(*this);
  AwaitSettled();
  const int last = size() - 1;
  ExpectShutdownToSaveTheLastWrite(*this, last);
  Start(last);
}

}  // namespace
}  // namespace beachdb::cluster_test
