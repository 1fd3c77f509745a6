// Checks blocked clients and keyspace notifications on followers and across failovers.
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

RespClient BlockedOn(SimCluster& sim, int node, const std::string& command) {
  RespClient client = sim.Connect(node);
  const std::uint64_t before = sim.ServiceOf(node).blocked_clients;
  client.Send(command);
  sim.WaitUntil("the client is blocked",
                [&] { return sim.ServiceOf(node).blocked_clients > before; });
  return client;
}

CLUSTER_TEST(ClusterBlockingTest, ClientsKeepWaitingAcrossAFailoverAndShareTheElements) {
  Form(3);
  EXPECT_EQ(Ask(0, "XADD s 1-0 f old"), "\"1-0\"");
  RespClient one = BlockedOn(*this, 1, "BLPOP q 0"), two = BlockedOn(*this, 2, "BLPOP q 0"),
             reader = BlockedOn(*this, 1, "XREAD BLOCK 0 STREAMS s $");
  Crash(0);
  EXPECT_EQ(Ask(2, "XADD s 2-0 f new\nRPUSH q x x x"), "\"2-0\", 3");
  EXPECT_EQ(one.Read() + two.Read(), R"(["q" "x"]["q" "x"])");
  EXPECT_EQ(reader.Read(), R"([["s" [["2-0" ["f" "new"]]]]])");
  EXPECT_EQ(Ask(1, "LLEN q"), "1");
}

CLUSTER_TEST(ClusterBlockingTest, AFormerLeaderForwardsItsOwnWaiters) {
  Form(3);
  RespClient client = BlockedOn(*this, 0, "BZPOPMIN z 0");
  Ask(0, "BEACH.CLUSTER TRANSFER");
  EXPECT_EQ(Ask(LeaderOtherThan(0), "ZADD z 1 a"), "1");
  EXPECT_EQ(client.Read(), R"(["z" "a" "1"])");
}

CLUSTER_TEST(ClusterBlockingTest, AReplacedLeaderDoesNotResolveTheLastIdOfAStream) {
  Form(3);
  EXPECT_EQ(Ask(0, "XADD s 1-0 f old"), "\"1-0\"");
  // The leader learns of its successor only after the call.
  ServiceOf(0).settings.election_timeout = 5 * kSecond;
  Isolate(0);
  EXPECT_EQ(Ask(1, "XADD s 2-0 f earlier"), "\"2-0\"");
  ASSERT_EQ(StatusOf(0).role, Role::kLeader);
  RespClient reader = BlockedOn(*this, 0, "XREAD BLOCK 0 STREAMS s $");
  Heal();
  EXPECT_EQ(Ask(0, "XLEN s"), "2");
  Pass(100);
  EXPECT_EQ(Ask(1, "XADD s 3-0 f later"), "\"3-0\"");
  EXPECT_EQ(reader.Read(), R"([["s" [["3-0" ["f" "later"]]]]])");
}

CLUSTER_TEST(ClusterBlockingTest, AWaitEndsWithItsTimeoutItsConnectionOrItsNode) {
  Form(3);
  const std::uint64_t began = NowMs();
  EXPECT_EQ(Ask(1, "BLPOP q 0.25"), "nil");
  EXPECT_THAT(NowMs() - began, testing::AllOf(testing::Ge(250u), testing::Le(300u)));
  BlockedOn(*this, 1, "BLPOP q 0");
  const RespClient orphan = BlockedOn(*this, 2, "BLPOP q 0");
  Crash(2);
  Pass(20);
  EXPECT_EQ(Ask(0, "RPUSH q x\nLLEN q"), "1, 1");
  EXPECT_EQ(ServiceOf(1).blocked_clients, 0u);
}

// One of the two nodes runs the pops itself, and the other one forwards them.
CLUSTER_TEST(ClusterBlockingTest, ANewLeaderPopsNothingForConnectionsThatWereReset) {
  Form(3);
  EXPECT_EQ(Ask(0, "RPUSH q a b c d"), "4");
  Isolate(0);
  for (const int i : {1, 2}) {
    RespClient worker = Connect(i);
    worker.Send("BRPOP q 1\nINCR n\nBRPOP q 1\nINCR n");
    Pass(10);
    lan.Reset(clients, machine(i).network());
  }
  WaitUntil("the other writes have run", [&] { return Ask(1, "GET n") == "\"4\""; });
  EXPECT_EQ(Ask(1, "LLEN q"), "4");
}

CLUSTER_TEST(ClusterBlockingTest, AStoppingFollowerOrLeaderLetsItsWorkerRecordTheJob) {
  Form(3);
  EXPECT_EQ(Ask(0, "RPUSH q x x x"), "3");
  for (const int i : {1, 0}) {
    RespClient worker = Connect(i);
    EXPECT_EQ(worker.Ask("BLPOP q 1"), R"(["q" "x"])");
    auto restart = Spawn([&] { Restart(i); });
    Pass(300);
    EXPECT_EQ(worker.Ask("SET recorded x"), "OK");
    EXPECT_EQ(worker.Ask("BLPOP q 1"), RespClient::kClosed);
    restart.reset();
    AwaitVoters(3);
  }
  EXPECT_EQ(Ask(2, "LLEN q"), "1");
}

CLUSTER_TEST(ClusterBlockingTest, APopWhoseReplyIsLostIsAnsweredFromTheLog) {
  Form(3);
  RespClient client = BlockedOn(*this, 1, "BLPOP q 0");
  Block(0, 1);
  EXPECT_EQ(Ask(0, "RPUSH q x y"), "2");
  Crash(0);
  EXPECT_EQ(client.Read(), R"(["q" "x"])");
  EXPECT_EQ(client.Ask("LRANGE q 0 -1"), R"(["y"])");
}

CLUSTER_TEST(ClusterKeyEventsTest, AnOptionThatIsSetOnAFollowerHoldsAfterAFailover) {
  Form(3);
  RespClient subscriber = Connect(2);
  subscriber.Ask("SUBSCRIBE __keyevent@0__:expired");
  EXPECT_EQ(Ask(1, "CONFIG SET notify-keyspace-events Ex\nSET k 1 PX 2000"), "OK, OK");
  Crash(0);
  EXPECT_EQ(subscriber.Read(), R"(["message" "__keyevent@0__:expired" "k"])");
  EXPECT_EQ(Ask(2, "CONFIG GET notify-keyspace-events"), R"(["notify-keyspace-events" "xE"])");
}

CLUSTER_TEST(ClusterIndexesTest, ANewLeaderMaintainsTheIndexesThatItHasOnlyReplicated) {
  Form(3);
  EXPECT_EQ(Ask(1, "FT.CREATE i SCHEMA t TAG\nHSET a t x"), "OK, 1");
  Crash(0);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "HSET b t x\nDEL a\nFT.SEARCH i * NOCONTENT"),
            R"(1, 1, [1 "b"])");
}

}  // namespace
}  // namespace beachdb::cluster_test
