// Tests how blocked clients combine with turns, failures, deadlines and closed connections.
#include <vector>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

RespClient BlockedIn(SimServer& sim, const std::string& command) {
  RespClient client = sim.Connect();
  client.Send(command);
  sim.Pass();
  EXPECT_FALSE(client.HasReply());
  return client;
}

SIM_TEST(BlockingTest, APushAndThePopsThatItServesShareOneSync) {
  Ask("RPUSH other 1");  // The first collection starts a new log, which has a sync of its own.
  RespClient first = BlockedIn(*this, "BLPOP a q 0"), second = BlockedIn(*this, "BRPOP q 0"),
             third = BlockedIn(*this, "BLPOP q 0");
  EXPECT_EQ(service().blocked_clients, 3u);
  const std::uint64_t syncs = db().GetStats().wal_syncs;
  EXPECT_EQ(Ask("RPUSH q x y\nLLEN q"), "2, 0");
  EXPECT_EQ(first.Read() + second.Read(), R"(["q" "x"]["q" "y"])");
  EXPECT_EQ(db().GetStats().wal_syncs, syncs + 1);
  EXPECT_FALSE(third.HasReply());
  EXPECT_EQ(service().blocked_clients, 1u);
}

SIM_TEST(BlockingTest, RepliesBeforeABlockedCommandArriveAndLaterCommandsWait) {
  RespClient client = Connect();
  EXPECT_EQ(client.Send("SET a 1\nBLPOP q 0\nSET a 2\nBLPOP q 0.5\nGET a").Read(), "OK");
  Pass(100);
  EXPECT_EQ(Ask("GET a\nRPUSH q x"), "\"1\", 1");
  EXPECT_EQ(client.Read(4), R"(["q" "x"], OK, nil, "2")");
}

SIM_TEST(BlockingTest, AWaitIsNeitherLateNorSlowNorIdle) {
  Ask("CONFIG SET deadline 1s idle-timeout 2s stall-timeout 2s");
  RespClient forever = BlockedIn(*this, "BLPOP q 0"), timed = BlockedIn(*this, "BZPOPMIN z 5");
  Pass(4900);
  EXPECT_FALSE(timed.HasReply());
  Pass(200);
  EXPECT_TRUE(timed.HasReply());
  EXPECT_EQ(timed.Read(), "nil");
  Ask("RPUSH q x");
  EXPECT_EQ(forever.Read(), R"(["q" "x"])");
  EXPECT_EQ(Ask("SLOWLOG LEN"), "0");
}

SIM_TEST(BlockingTest, ATimeoutCostsTheSameBesideTenTimesTheConnections) {
  constexpr std::uint64_t kTimeouts = 50;
  RespClient worker = Connect();
  std::vector<RespClient> others;
  for (const std::size_t count : {20u, 200u}) {
    while (others.size() < count) others.push_back(BlockedIn(*this, "BLPOP q 600"));
    const std::uint64_t before = service().metrics.timeout_checks;
    const std::uint64_t began = world.clock().MonotonicNanos();
    for (std::uint64_t i = 0; i < kTimeouts; ++i) EXPECT_EQ(worker.Ask("BRPOP q 0.01"), "nil");
    EXPECT_LT(world.clock().MonotonicNanos() - began, service::kSecond);
    // Besides, each connection is checked once a second.
    EXPECT_LE(service().metrics.timeout_checks - before, kTimeouts + count + 1) << count;
  }
}

SIM_TEST(BlockingTest, AClosedOrKilledConnectionTakesNothing) {
  BlockedIn(*this, "BLPOP q 0");
  RespClient killed = BlockedIn(*this, "BLPOP q 0");
  Ask("CLIENT KILL TYPE normal");
  Pass();
  EXPECT_TRUE(shard().waiters.empty());
  EXPECT_EQ(Ask("RPUSH q x\nLLEN q"), "1, 1");
}

SIM_TEST(BlockingTest, AResetConnectionRunsItsQueuedWritesButTakesNothing) {
  Ask("RPUSH q x y z");
  log.HoldTurns();
  const RespClient earlier = BlockedIn(*this, "DEL nothing");
  {
    RespClient client = Connect();  // It closes with an unread reply, which causes a reset.
    client.Send("PING\nBLPOP q 0\nINCR n\nBLMOVE q taken LEFT LEFT 0\nINCR n");
    Pass();
  }
  Pass();
  log.Release();
  Pass();
  EXPECT_EQ(Ask("LLEN q\nGET n"), R"(3, "2")");
}

SIM_TEST(BlockingTest, AClientThatClosesBehindManyRequestsTakesNothing) {
  for (const std::size_t window : {32u << 20, 100'000u}) {
    service().settings.connection_window = window;
    {
      RespClient client = BlockedIn(*this, "BLPOP q 0");
      for (int i = 0; i < 100; ++i)
        client.SendBytes(RespRequest({"SET", "cache", std::string(10'000, 'x')}));
    }
    Pass();
    EXPECT_EQ(Ask("RPUSH q x\nLPOP q"), R"(1, "x")");
  }
}

SIM_TEST(BlockingTest, AWaitThatFurtherRequestsEndIsAnErrorAndNoTimeout) {
  service().settings.connection_window = 100'000;
  for (const char* command : {"BLPOP q 0", "BZPOPMIN q 100", "XREAD BLOCK 0 STREAMS q $"}) {
    RespClient client = BlockedIn(*this, command);
    for (int i = 0; i < 20; ++i)
      client.SendBytes(RespRequest({"SET", "cache", std::string(10'000, 'x')}));
    EXPECT_THAT(client.Read(), StartsWith("-UNBLOCKED the requests after this command")) << command;
    for (int i = 0; i < 20; ++i) EXPECT_EQ(client.Read(), "OK");
  }
}

SIM_TEST(BlockingTest, AWaiterKeepsItsPlaceIfTheTurnThatServedItIsRefused) {
  server.reset();  // A new process has no reserve until after its first flush.
  Start();
  Ask("RPUSH other 1\nBEACH.FLUSH");
  RespClient first = BlockedIn(*this, "BLMOVE q done LEFT LEFT 0"),
             second = BlockedIn(*this, "BLPOP q 0");
  fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  EXPECT_THAT(Ask("RPUSH q lost"), StartsWith("-TRYAGAIN"));
  Pass();
  EXPECT_FALSE(first.HasReply());
  fs.Heal();
  EXPECT_EQ(Ask("RPUSH q x y"), "2");
  EXPECT_EQ(first.Read() + second.Read(), R"("x"["q" "y"])");
}

SIM_TEST(BlockingTest, AClientThatBlockedBehindARefusedPopIsServed) {
  server.reset();  // A new process has no reserve until after its first flush.
  Start();
  Ask("RPUSH q x\nBEACH.FLUSH");
  log.HoldTurns();
  const RespClient earlier = BlockedIn(*this, "DEL nothing");
  RespClient mover = BlockedIn(
                 *this, R"lua(EVAL "redis.call('SET', 'job', redis.call('LPOP', 'q'))" 0)lua"),
             waiter = BlockedIn(*this, "BLPOP q 0");
  fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  log.Release();
  EXPECT_THAT(mover.Read(), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(waiter.Read(), R"(["q" "x"])");
}

SIM_TEST(BlockingTest, AWaiterThatARedoneTurnParksSeesTheLaterWritesOfThatTurn) {
  RespClient waiter = BlockedIn(*this, "BLPOP q 0");
  log.HoldTurns();
  const RespClient earlier = BlockedIn(*this, "DEL nothing"),
                   first = BlockedIn(*this, "RPUSH q x\nLPOP q"),
                   second = BlockedIn(*this, "RPUSH q y\nRPUSH other z");
  FailBatches();
  log.Release();
  EXPECT_EQ(waiter.Read(), R"(["q" "y"])");
  EXPECT_EQ(failed_batches, 1u);
}

SIM_TEST(BlockingTest, AWaiterOnManyKeysRunsOnceAfterATransactionThatWritesThemAll) {
  std::string keys, ids, writes = "MULTI";
  for (int i = 0; i < 500; ++i) {
    keys += " s" + std::to_string(i);
    ids += " 9";
    writes += "\nXADD s" + std::to_string(i) + " 1 f v";
  }
  const RespClient waiter = BlockedIn(*this, "XREAD BLOCK 0 STREAMS" + keys + ids);
  const std::uint64_t turns = service().metrics.turns;
  Ask(writes + "\nEXEC");
  Pass();
  EXPECT_LE(service().metrics.turns, turns + 2);
}

SIM_TEST(BlockingTest, AStoppingServerClosesABlockedConnectionWithoutAnError) {
  RespClient client = BlockedIn(*this, "XREAD BLOCK 0 STREAMS s $");
  EXPECT_TRUE(server->Stop().ok());
  EXPECT_EQ(client.Read(), RespClient::kClosed);
}

SIM_TEST(BlockingTest, AWriteThatMissesTheCacheLetsOtherWritersGoFirst) {
  Ask("CONFIG SET inline-elements 0\nHSET h field 1\nZADD z 1 a 2 b\nBEACH.FLUSH");
  CutPower();
  // The heads move to a table of their own, so that reading them does not load the bodies.
  Ask("EXPIRE h 999\nEXPIRE z 999\nBEACH.FLUSH");
  CutPower();
  EXPECT_EQ(Ask("HINCRBY h field 1\nZPOPMIN z\nHGET h field"), R"(2, ["a" "1"], "2")");
  EXPECT_GE(service().metrics.writes_deferred, 1u);
}

SIM_TEST(BlockingTest, AWaiterThatRunsAgainIgnoresAKeyOfAnotherType) {
  for (const std::string command : {"BZPOPMAX q 0", "BZMPOP 0 1 q MIN", "BLPOP q 0",
                                    "BLMPOP 0 1 q LEFT", "BLMOVE q to LEFT LEFT 0"}) {
    SCOPED_TRACE(command);
    RespClient waiter = BlockedIn(*this, command);
    Ask("SADD q other");
    EXPECT_THAT(Ask(command), StartsWith("-WRONGTYPE"));
    FailBatches();  // All waiters run again after a failed batch.
    Ask("SET unrelated 1");
    Pass(100);
    ASSERT_FALSE(waiter.HasReply()) << waiter.Read();
    Ask(command.starts_with("BZ") ? "DEL q\nZADD q 1 job" : "DEL q\nRPUSH q job");
    EXPECT_THAT(waiter.Read(), HasSubstr("job"));
  }
}

}  // namespace
}  // namespace beachdb::server_test
