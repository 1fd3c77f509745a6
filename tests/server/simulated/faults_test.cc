// Tests that a misbehaving client runs into a limit, and that other clients are not affected.
#include <vector>

#include "protocol/frame.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

std::string Times(int count, const std::string& text) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

// Sends `bytes` without reading any reply, until the server stops accepting them. Returns the
// number of bytes sent.
std::size_t Stuff(SimServer& sim, RespClient& client, std::string_view bytes) {
  for (std::size_t sent = 0;; sim.Pass(20)) {
    const Result<std::size_t> taken = client.stream().Write(bytes.substr(sent));
    if (!taken.ok() || *taken == 0) return sent;
    sent += *taken;
  }
}

SIM_TEST(BadClientTest, HalfARequestAndThenSilenceIsDroppedButSilenceAloneIsNot) {
  RespClient resp = Connect(), native = Connect(), idle = Connect();
  resp.SendBytes("*2\r\n$3\r\nGET\r\n$5\r\nco");
  native.SendBytes(protocol::kFrameMagic);
  Pass(59'000);
  EXPECT_EQ(service().metrics.connections, 3u);
  EXPECT_EQ(resp.Read() + native.Read(), "(closed)(closed)");
  EXPECT_EQ(service().metrics.dropped_stalled, 2u);
  EXPECT_EQ(idle.Ask("CONFIG SET idle-timeout 5s"), "OK");
  EXPECT_EQ(idle.Read(), "(closed)");
  EXPECT_EQ(service().metrics.dropped_idle, 1u);
}

SIM_TEST(BadClientTest, WhatIsNoRequestIsAnsweredBehindWhatWasOne) {
  const std::string rest(200'000, 'x');
  EXPECT_EQ(
      Connect().SendBytes("INCR n\n*1\r\n$4294967296\r\n" + rest).Read(3),
      "1, -ERR Protocol error: invalid bulk length: the request size limit is 128.0 MiB, (closed)");
  EXPECT_EQ(Connect().Send("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nINCR n").Read(2),
            "-ERR Protocol error: this port does not serve HTTP, (closed)");
  EXPECT_EQ(Ask("GET n"), "\"1\"");
}

SIM_TEST(BadClientTest, WhoLeavesInTheMiddleHasWrittenWholeRequestsAlone) {
  Connect().Ask("MULTI\nSET a 1");
  const std::string both = RespRequest({"MSET", "b", "1", "c", "2"});
  Connect().SendBytes(both.substr(0, both.size() - 3));
  RespClient polite = Connect();
  polite.Send("SET d 1\nKEYS *").stream().EndWriting();
  EXPECT_EQ(polite.Read(3), "OK, [\"d\"], (closed)");
  Pass();
  EXPECT_EQ(service().metrics.connections, 0u);
  EXPECT_EQ(service().memory.used(), 0u);
}

SIM_TEST(BadClientTest, ATransactionOutlivesItsConnection) {
  RespClient killed = Connect();
  log.HoldTurns();
  killed.Send("MULTI\nCLIENT SETNAME ghost\nSET a 1\nEXEC");
  Pass();
  EXPECT_EQ(Ask("CLIENT KILL ID 1"), "1");
  Pass();
  FailBatches();
  log.Release();
  Pass();
  EXPECT_EQ(failed_batches, 1u);
  EXPECT_TRUE(service().clients.All().empty());
}

SIM_TEST(BadClientTest, AScanDoesNotGoOnBehindAPageThatWasRefused) {
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("MSET a 1 b 2\nBEACH.OPEN a z"), "OK, 1");
  log.HoldBarriers();
  EXPECT_THAT(client.Ask("BEACH.NEXT 1 1"), StartsWith("-TRYAGAIN"));
  log.Release();
  EXPECT_THAT(client.Ask("BEACH.NEXT 1 1"), StartsWith("-ERR no such scan"));
}

SIM_TEST(BadClientTest, WhoNeverReadsIsPausedAndThenDropped) {
  settings.connection_window = 64u << 10;
  Ask("SET large " + std::string(50'000, 'x'));
  for (const char* request : {"GET large\n", "GETEX large\n"}) {
    RespClient deaf = Connect();
    EXPECT_LT(Stuff(*this, deaf, Times(100'000, request)), 300'000u);
    EXPECT_LT(service().memory.used(), 2u << 20);
    EXPECT_EQ(Ask("SET other 1"), "OK");
    Pass(62'000);
    EXPECT_EQ(service().memory.used(), 0u);
  }
  EXPECT_EQ(service().metrics.dropped_stalled, 2u);
}

SIM_TEST(BadClientTest, WhoReadsLateGetsEverythingInOrder) {
  settings.connection_window = 16u << 10;
  const std::string large(50'000, 'x');
  RespClient late = Connect();
  Stuff(*this, late, "SET large " + large + "\n" + Times(40, "INCR n\nGET large\n"));
  EXPECT_GT(service().metrics.paused, 0u);
  EXPECT_EQ(late.Read(), "OK");
  for (int n = 1; n <= 40; ++n) ASSERT_EQ(late.Read(2), std::to_string(n) + ", \"" + large + '"');
}

SIM_TEST(BadClientTest, ASubscriberThatDoesNotListenIsDropped) {
  settings.connection_window = 64u << 10;
  RespClient deaf = Connect(), speaker = Connect();
  deaf.Ask("SUBSCRIBE tide");
  for (int i = 0; i < 6; ++i) speaker.AskWords({"PUBLISH", "tide", std::string(50'000, 'x')});
  EXPECT_EQ(speaker.Ask("PUBLISH tide low"), "0");
}

SIM_TEST(BadClientTest, BeyondTheBudgetLargeRequestsAreRefusedAndSmallOnesServed) {
  Ask("SETRANGE large 2000000 x");
  settings.client_memory = 1u << 20;
  EXPECT_THAT(Ask("GET large"), StartsWith("-ERR the request is too large"));
  EXPECT_THAT(Connect().AskWords({"SET", "a", std::string(3u << 20, 'x')}),
              StartsWith("-ERR the request is too large"));
  RespClient hoarder = Connect();
  hoarder.Ask("MULTI");
  std::string reply = "QUEUED";
  for (int i = 0; i < 200 && reply == "QUEUED"; ++i) {
    reply = hoarder.AskWords({"SET", "a", std::string(10'000, 'x')});
    ASSERT_EQ(Ask("GET a"), "nil");
  }
  EXPECT_THAT(reply, StartsWith("-ERR the request is too large"));
  EXPECT_THAT(hoarder.Ask("EXEC"), StartsWith("-EXECABORT"));
}

SIM_TEST(BadClientTest, WhatGrowsBeyondALimitHasWrittenNothing) {
  KeepStringsWhole();
  settings.max_request_size = 100'000;
  EXPECT_THAT(Ask("MULTI\nSETRANGE a 240000 x\nSETRANGE b 240000 x\nEXEC"),
              HasSubstr("QUEUED, -ERR a transaction may write"));
  EXPECT_EQ(Ask("DBSIZE\nSETRANGE a 60000 x"), "0, 60001");
  EXPECT_THAT(Ask("MULTI\nGET a\nGETDEL a\nEXEC"),
              HasSubstr("QUEUED, -ERR the reply would have more"));
  settings.max_value_size = 1024;
  EXPECT_THAT(Ask("MSET b 1 c " + std::string(1025, 'x')), HasSubstr("max-value-size"));
  EXPECT_THAT(Connect().AskWords({"GET", std::string(65537, 'k')}),
              StartsWith("-ERR key of 65537 bytes"));
  EXPECT_EQ(Ask("KEYS *"), "[\"a\"]");
  for (const char c : {'x', 'y'}) Ask("SET " + std::string(60'000, c) + " 1");
  EXPECT_THAT(Ask("KEYS *"), HasSubstr("SCAN"));
}

SIM_TEST(BadClientTest, ConnectionsBeyondTheLimitsAreToldOrWait) {
  network.FailAccepts(2);
  RespClient first = Connect();
  EXPECT_EQ(first.Ask("CONFIG SET max-connections 1"), "OK");
  EXPECT_THAT(logged, HasSubstr("too many open files"));
  EXPECT_EQ(Connect().Read(2), "-ERR max number of clients reached, (closed)");
}

SIM_TEST(BadClientTest, AForgottenScanLetsGoOfItsState) {
  settings.scan_timeout = 5 * service::kSecond;
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("SET a 1\nBEACH.OPEN a b"), "OK, 1");
  EXPECT_EQ(db().GetStats().snapshots, 1u);
  Pass(7000);
  EXPECT_EQ(db().GetStats().snapshots, 0u);
  EXPECT_THAT(client.Ask("BEACH.NEXT 1 1"), HasSubstr("scan-timeout"));
}

}  // namespace
}  // namespace beachdb::server_test
