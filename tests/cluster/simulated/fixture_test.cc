// Checks that the faults of the fixture have the effects that the other tests rely on.
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(SimClusterTest, NodesComeBackAfterEveryKindOfStop) {
  Form(3);
  EXPECT_EQ(Ask(Follower(), "SET a 1"), "OK");
  Crash(0);
  EXPECT_FALSE(Connect(0).connected());
  EXPECT_EQ(Ask(1, "INCR a"), "2");
  Start(0);
  RespClient waiting = Connect(1, kSecond);
  CutPower(1);
  EXPECT_EQ(waiting.Ask("PING"), RespClient::kSilent);
  Start(1);
  EXPECT_EQ(waiting.Read(), RespClient::kClosed);
  Restart(2);
  AwaitVoters(3);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "GET a"), "\"2\"");
}

CLUSTER_TEST(SimClusterTest, AnIsolatedNodeSeesNewWritesOnlyAfterTheHeal) {
  Form(3);
  const int isolated = Leader();
  Isolate(isolated);
  EXPECT_EQ(Ask(LeaderOtherThan(isolated), "SET a 1"), "OK");
  EXPECT_EQ(Ask(isolated, "READONLY\nGET a"), "OK, nil");
  Heal();
  EXPECT_EQ(Ask(isolated, "GET a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
