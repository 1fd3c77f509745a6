// Tests that a graceful stop lets the workers of a job queue finish, and shows them no error.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

auto BeginGracefulStop(SimServer& sim) {
  return sim.world.scheduler().Spawn("stop", [&sim] { EXPECT_TRUE(sim.server->Stop().ok()); });
}

SIM_TEST(GracefulStopTest, AWorkerRecordsItsJobOnAnyConnectionAndGetsNoFurtherJob) {
  RespClient worker = Connect();
  EXPECT_EQ(worker.Ask("RPUSH jobs a b\nBLPOP jobs 1"), R"(2, ["jobs" "a"])");
  const std::uint64_t began = world.clock().MonotonicNanos();
  const auto stop = BeginGracefulStop(*this);
  Pass(300);
  EXPECT_EQ(Ask("MULTI\nSADD unacked a\nEXEC"), "OK, QUEUED, [1]");
  EXPECT_EQ(worker.Ask("INCR done"), "1");
  EXPECT_EQ(worker.Ask("BLPOP jobs 1"), RespClient::kClosed);
  EXPECT_LT(world.clock().MonotonicNanos() - began, 500 * service::kMillisecond)
      << "the stop continues once the worker has asked again";
  world.scheduler().Join(stop);
  CutPower();
  EXPECT_EQ(Ask("SMEMBERS unacked\nLRANGE jobs 0 -1"), R"(["a"], ["b"])");
}

SIM_TEST(GracefulStopTest, NoKindOfPopTakesAnElementWhileASilentWorkerDelaysTheStop) {
  RespClient silent = Connect();
  EXPECT_EQ(silent.Ask("RPUSH l a\nLPOP l"), R"(1, "a")");
  std::vector<RespClient> workers;
  workers.emplace_back(Connect()).Send("BLPOP l 0");
  Pass();
  const std::uint64_t began = world.clock().MonotonicNanos();
  const auto stop = BeginGracefulStop(*this);
  Pass(50);
  EXPECT_EQ(Ask("RPUSH l b\nZADD z 1 b\nSADD s b"), "1, 1, 1");
  for (const char* const pop :
       {"LPOP l", "RPOP l", "LMPOP 1 l LEFT", "BLPOP l 0", "BRPOP l 0", "BLMPOP 0 1 l LEFT",
        "LMOVE l m LEFT LEFT", "BLMOVE l m LEFT LEFT 0", "RPOPLPUSH l m", "BRPOPLPUSH l m 0",
        "ZPOPMIN z", "ZPOPMAX z", "ZMPOP 1 z MIN", "BZPOPMIN z 0", "BZPOPMAX z 0",
        "BZMPOP 0 1 z MIN", "SPOP s"}) {
    workers.emplace_back(Connect()).Send(pop);
  }
  for (RespClient& worker : workers) EXPECT_EQ(worker.Read(), RespClient::kClosed);
  EXPECT_LT(world.clock().MonotonicNanos() - began, 1200 * service::kMillisecond);
  world.scheduler().Join(stop);
  CutPower();
  EXPECT_EQ(Ask("EXISTS l z s"), "3");
}

SIM_TEST(GracefulStopTest, AHeldPopNeverCallsAFullListEmptyAndMakesNoClientRepeatAWrite) {
  RespClient silent = Connect();
  EXPECT_EQ(silent.Ask("RPUSH l a b c\nLPOP l"), R"(3, "a")");
  const auto stop = BeginGracefulStop(*this);
  Pass(50);
  EXPECT_EQ(Ask("LLEN l\nBLPOP l 0.1"), "2, (closed)");
  EXPECT_EQ(Ask("INCR n\nLPOP l"), R"(1, "b")");
  world.scheduler().Join(stop);
}

SIM_TEST(GracefulStopTest, ABlockedPopBehindAnAppliedWriteGetsAnErrorInsteadOfAClose) {
  RespClient writer = Connect();
  RespClient reader = Connect();
  EXPECT_EQ(writer.Send("INCR n\nBLPOP l 0").Read(), "1");
  EXPECT_EQ(reader.Send("LLEN l\nBLPOP l 0").Read(), "0");
  const auto stop = BeginGracefulStop(*this);
  EXPECT_THAT(writer.Read(), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(reader.Read(), RespClient::kClosed);
  world.scheduler().Join(stop);
}

SIM_TEST(GracefulStopTest, ABlockingPopBehindASlowTurnTakesNothing) {
  RespClient earlier = Connect();
  RespClient worker = Connect();
  Ask("RPUSH jobs a");
  log.HoldTurns();
  earlier.Send("DEL nothing");
  Pass();
  worker.Send("BLPOP jobs 0");
  Pass();
  const auto stop = BeginGracefulStop(*this);
  Pass(2000);
  log.Release();
  EXPECT_EQ(worker.Read(), RespClient::kClosed);
  world.scheduler().Join(stop);
  CutPower();
  EXPECT_EQ(Ask("LLEN jobs"), "1");
}

// The stop holds neither kind of request, so the client takes messages until its connection closes.
SIM_TEST(GracefulStopTest, TheLastMessageOfABusyClientIsConfirmed) {
  for (const std::string pop :
       {"INCR n\nLPOP q", R"lua(EVAL "return redis.call('LPOP', KEYS[1])" 1 q)lua"}) {
    std::vector<std::string> push = {"RPUSH", "q"};
    push.resize(10'000, "{}");
    Connect().AskWords(push);
    std::optional client(Connect());
    client->Ask(pop);
    const auto stop = BeginGracefulStop(*this);
    while (client->Ask(pop).find("{}") != std::string::npos) Pass();
    client.reset();
    world.scheduler().Join(stop);
    CutPower();
    EXPECT_EQ(Ask("BEACH.RECEIPTS LIST\nDEL q"), R"(["0" []], 1)") << pop;
  }
}

SIM_TEST(GracefulStopTest, AnOpenTransactionCommits) {
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("WATCH n"), "OK");
  const auto stop = BeginGracefulStop(*this);
  Pass(300);
  EXPECT_EQ(client.Ask("MULTI\nINCR n"), "OK, QUEUED");
  Pass(300);
  EXPECT_EQ(client.Ask("EXEC"), "[1]");
  world.scheduler().Join(stop);
}

SIM_TEST(GracefulStopTest, ABusyClientGetsTheReplyToEachAppliedWriteAndNoError) {
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("LPOP jobs"), "nil");
  const auto stop = BeginGracefulStop(*this);
  int writes = 0;
  std::string reply;
  for (; (reply = client.Ask("INCR n")) == std::to_string(writes + 1); Pass()) ++writes;
  EXPECT_EQ(reply, RespClient::kClosed);
  world.scheduler().Join(stop);
  CutPower();
  EXPECT_EQ(Ask("INCRBY n 0"), std::to_string(writes));
}

}  // namespace
}  // namespace beachdb::server_test
