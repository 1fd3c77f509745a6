// Tests reads that wait for their barrier, first in the batch of reads and later in a run.
#include <cstdint>
#include <optional>
#include <string>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// These waits end before, at and after BatchBarrier::kWaitNanosMax.
constexpr std::uint64_t kWaitsMs[] = {1, 49, 50, 51, 500};

SIM_TEST(BarrierTest, AReadSeesTheWritesThatPrecedeItsBarrier) {
  RespClient reader = Connect();
  for (const std::uint64_t ms : kWaitsMs) {
    log.HoldBarriers();
    EXPECT_EQ(reader.Ask("PING"), "PONG");
    reader.Send("GET a");
    Pass(ms);
    EXPECT_FALSE(reader.HasReply()) << ms;
    ASSERT_TRUE(db().Put("a", std::to_string(ms)).ok());
    const std::uint64_t released_at = world.clock().MonotonicNanos();
    log.Release();
    EXPECT_EQ(reader.Read(), '"' + std::to_string(ms) + '"');
    EXPECT_LT(world.clock().MonotonicNanos() - released_at, service::kMillisecond) << ms;
  }
}

SIM_TEST(BarrierTest, ABarrierOnlyServesTheReadsThatArrivedBeforeIt) {
  RespClient first = Connect(), second = Connect();
  log.HoldBarriers();
  for (const std::uint64_t ms : kWaitsMs) {
    SCOPED_TRACE(ms);
    first.Send("GET a");
    Pass(ms);
    EXPECT_FALSE(first.HasReply());
    log.PassRequestedBarriers();
    second.Send("GET a");
    EXPECT_EQ(first.Read(), "nil");
    Pass(ms);
    EXPECT_FALSE(second.HasReply());
    log.PassRequestedBarriers();
    EXPECT_EQ(second.Read(), "nil");
  }
}

SIM_TEST(BarrierTest, TheDeadlineCountsFromTheArrivalOfTheRead) {
  log.HoldBarriers();
  for (const std::uint64_t ms : kWaitsMs) {
    RespClient reader = Connect();
    ASSERT_EQ(reader.Ask("BEACH.DEADLINE " + std::to_string(ms)), "OK");
    const std::uint64_t sent_at = world.clock().MonotonicNanos();
    EXPECT_EQ(reader.Ask("GET a"), "-TRYAGAIN the deadline has passed");
    EXPECT_EQ((world.clock().MonotonicNanos() - sent_at) / service::kMillisecond, ms);
  }
}

SIM_TEST(BarrierTest, WhatAClientDoesWhileItsReadWaitsKeepsItsOrder) {
  for (const std::uint64_t ms : kWaitsMs) {
    SCOPED_TRACE(ms);
    EXPECT_EQ(Ask("MSET a 1 n 1"), "OK");
    RespClient sends_more = Connect(), half_closes = Connect();
    std::optional leaves(Connect());
    log.HoldBarriers();
    for (RespClient* client : {&*leaves, &sends_more, &half_closes}) client->Send("GET a");
    Pass(ms);
    leaves.reset();
    sends_more.Send("INCR n\nGET n");
    half_closes.stream().EndWriting();
    Pass();
    EXPECT_FALSE(sends_more.HasReply());
    log.Release();
    EXPECT_EQ(sends_more.Read(3), R"("1", 2, "2")");
    EXPECT_EQ(half_closes.Read(2), R"("1", (closed))");
  }
}

SIM_TEST(BarrierTest, AStopAnswersTheReadsThatWait) {
  RespClient reader = Connect();
  Client native = Native({.retries = 0});
  log.HoldBarriers();
  reader.Send("GET a");
  const auto native_reader =
      world.scheduler().Spawn("reader", [&] { EXPECT_TRUE(native.Get("a").ok()); });
  Pass();
  const auto stopper = world.scheduler().Spawn("stop", [&] { EXPECT_TRUE(server->Stop().ok()); });
  Pass(20);
  log.Release();
  EXPECT_EQ(reader.Read(2), "nil, (closed)");
  world.scheduler().Join(native_reader);
  world.scheduler().Join(stopper);
}

SIM_TEST(BarrierTest, APauseSparesTheReadsThatWait) {
  for (const std::uint64_t ms : kWaitsMs) {
    RespClient reader = Connect();
    log.HoldBarriers();
    reader.Send("GET a");
    Pass(ms);
    EXPECT_EQ(Ask("CLIENT PAUSE 1000 ALL"), "OK");
    log.Release();
    Pass();
    EXPECT_TRUE(reader.HasReply()) << ms;
    EXPECT_EQ(reader.Read(), "nil");
    Pass(1000);
  }
}

}  // namespace
}  // namespace beachdb::server_test
