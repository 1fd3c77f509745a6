// Checks that the workers of a job queue lose no job through a node without a replica.
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(ShardedWorkersTest, ANewLeaderPopsNothingForAConnectionThatWasReset) {
  FormFixed();
  RespClient other = Connect(FollowerOf(6));
  EXPECT_EQ(other.Ask("SELECT 1\nRPUSH q a b"), "OK, 2");
  RespClient worker = Connect(kOutsider);
  EXPECT_EQ(worker.Ask("SELECT 1"), "OK");
  Isolate(LeaderOf(6));
  worker.Send("BRPOP q 1\nINCR n\nBRPOP q 1\nINCR n");
  Pass(10);
  lan.Reset(clients, machine(kOutsider).network());
  WaitUntil("the other writes have run", [&] { return other.Ask("GET n") == "\"2\""; });
  EXPECT_EQ(other.Ask("LLEN q"), "2");
  Heal();
}

SHARDED_TEST(ShardedWorkersTest, AStoppingNodeLetsItsWorkerRecordTheJob) {
  FormFixed();
  RespClient worker = Connect(kOutsider);
  EXPECT_EQ(worker.Ask("RPUSH q a b\nBLPOP q 1"), R"(2, ["q" "a"])");
  auto restart = Spawn([&] { Restart(kOutsider); });
  Pass(300);
  EXPECT_EQ(worker.Ask("SET recorded a"), "OK");
  EXPECT_EQ(worker.Ask("BLPOP q 1"), RespClient::kClosed);
  restart.reset();
  EXPECT_EQ(Ask(0, "LRANGE q 0 -1"), R"(["b"])");
}

SHARDED_TEST(ShardedWorkersTest, ANodeWithoutAReplicaGivesWorkersTheirSignals) {
  FormFixed();
  const std::string queue = KeyIn(5, "queue");
  const std::string record = KeyIn(5, "unacked");
  EXPECT_EQ(Ask(0, "RPUSH " + queue + R"( '{"class":"A","args":[]}')"), "1");
  Ask(kOutsider, "LPOP " + queue);
  Crash(0);
  Crash(1);
  Pass(5000);
  EXPECT_THAT(Ask(kOutsider, "LLEN " + queue), StartsWith("-LOADING TRYAGAIN"));
  EXPECT_THAT(Ask(kOutsider, "HSET " + record + " tag job"), StartsWith("-LOADING TRYAGAIN"));
  EXPECT_THAT(Ask(kOutsider, "SELECT 1\nLLEN q"), StartsWith("OK, -TRYAGAIN"));
  EXPECT_THAT(Ask(kOutsider, "SELECT 1\nSADD _kombu.binding.q a"),
              StartsWith("OK, -LOADING TRYAGAIN"));
  for (const int i : {0, 1}) Start(i);
}

SHARDED_TEST(FullShardTest, WorkersDrainAQueueWhileAllNodesAreLowOnSpace) {
  FormFixed();
  const std::string queue = KeyIn(6, "queue");
  EXPECT_EQ(Ask(kOutsider, "RPUSH " + queue + " a b c"), "3");
  for (int i = 0; i < kOutsider; ++i) machine(i).faults().LimitSpace(1u << 20);
  Pass(500);
  EXPECT_THAT(Ask(kOutsider, "RPUSH " + queue + " d"), StartsWith("-TRYAGAIN no space"));
  EXPECT_EQ(Ask(kOutsider, "LPOP " + queue + "\nLREM " + queue + " 0 b"), R"("a", 1)");
  for (int i = 0; i < kOutsider; ++i) EXPECT_EQ(Ask(i, "LLEN " + queue), "1");
  for (int i = 0; i < kOutsider; ++i) machine(i).faults().LimitSpace(1ULL << 40);
}

}  // namespace
}  // namespace beachdb::cluster_test
