// Checks that TTLs are exact whatever the nodes' system clocks do, and which reads wait for the
// time.
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>

#include "daemon/http_routes.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/model/wire.h"

namespace beachdb::cluster_test {
namespace {

using testing::AllOf;
using testing::Ge;
using testing::Le;

constexpr std::int64_t kDayMs = 86'400'000;

// Takes a lock of three seconds on node `i`, runs `meanwhile`, and returns for how many
// milliseconds the lock has kept a second client out.
std::uint64_t HoldLock(
    SimCluster& sim, int i, const std::function<void()>& meanwhile = [] {}) {
  const std::uint64_t asked = sim.NowMs();
  const std::string take = "SET lock" + std::to_string(asked) + " 1 NX PX 3000";
  EXPECT_EQ(sim.Ask(i, take), "OK");
  meanwhile();
  sim.WaitUntil("the lock has expired", [&] { return sim.Ask(i, take) == "OK"; });
  return sim.NowMs() - asked;
}

testing::Matcher<std::uint64_t> IsOnTime(std::uint64_t late_ms_max = 60) {
  return AllOf(Ge(2970u), Le(3000 + late_ms_max));
}

void SetAllClocks(SimCluster& sim, std::int64_t error_ms) {
  for (int i = 0; i < sim.size(); ++i) sim.machine(i).SetClockError(error_ms);
}

void RestartAll(SimCluster& sim, std::uint64_t downtime_ms) {
  for (int i = 0; i < sim.size(); ++i) sim.machine(i).Kill();
  for (int i = 0; i < sim.size(); ++i) sim.Crash(i);
  sim.Pass(downtime_ms);
  for (int i = 0; i < sim.size(); ++i) sim.Start(i);
  sim.AwaitVoters(sim.size());
}

std::uint64_t TrueMs(SimCluster& sim) { return sim.world.clock().WallMicros() / 1000; }

CLUSTER_TEST(ClusterTimeTest, ALockIsExactWhileOneClockIsWrongAndAnotherNodeRestarts) {
  Form(3);
  for (const std::int64_t error_ms : {-60'000, 60'000}) {
    machine(1).SetClockError(error_ms);
    Stop(2);
    Pass(5000);
    EXPECT_THAT(HoldLock(*this, 0, [&] { Start(2); }), IsOnTime()) << error_ms;
    AwaitVoters(3);
  }
}

CLUSTER_TEST(ClusterTimeTest, LateReportsNeitherShortenALockNorShiftAbsoluteTimes) {
  settings.election_timeout = 5 * kSecond;
  Form(3);
  for (const int i : {1, 2}) machine(i).network().SetDelay(2 * kSecond);
  for (int round = 0; round < 80; ++round, Pass(100)) ASSERT_EQ(ShardOf(0).log.ClockLeadMs(), 0);
  const auto recovery = Spawn([&] {
    Pass(10);
    for (const int i : {1, 2}) machine(i).network().SetDelay(50'000);
  });
  EXPECT_THAT(HoldLock(*this, 0), IsOnTime(2000));
}

CLUSTER_TEST(ClusterTimeTest, ALockOutlastsAFailoverByNoMoreThanThatTakes) {
  Form(3);
  machine(1).SetClockError(kDayMs);
  EXPECT_THAT(HoldLock(*this, 2, [&] { Crash(0); }), IsOnTime());
}

CLUSTER_TEST(ClusterTimeTest, TtlsKeepRunningWhenAllClocksJumpAndTheStatusSaysSo) {
  Form(3);
  for (const std::int64_t error_ms : {kDayMs, -kDayMs}) {
    SCOPED_TRACE(error_ms);
    EXPECT_THAT(HoldLock(*this, 1, [&] { SetAllClocks(*this, error_ms); }), IsOnTime());
    EXPECT_THAT(
        Ask(2, "BEACH.CLUSTER STATUS"),
        AllOf(StartsWith("\"Healthy"),
              HasSubstr(error_ms > 0 ? "behind the system clocks" : "ahead of the system clocks")));
    // A client whose clock has jumped too gets the TTL that it means.
    const std::int64_t at_ms = static_cast<std::int64_t>(TrueMs(*this)) + error_ms + 50'000;
    EXPECT_EQ(Ask(2, "SET a 1 PXAT " + std::to_string(at_ms) + "\nTTL a"), "OK, 50");
    EXPECT_NEAR(std::stod(Ask(2, "PEXPIRETIME a")), static_cast<double>(at_ms), 20);
    // The nodes have stored the difference, so a restart does not take it for downtime.
    EXPECT_THAT(HoldLock(*this, 1, [&] { RestartAll(*this, 1000); }), IsOnTime(200));
  }
}

CLUSTER_TEST(ClusterTimeTest, ASmallDifferenceIsCorrectedGradually) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1 EX 1000"), "OK");
  for (const std::int64_t error_ms : {50, -50}) {
    SetAllClocks(*this, error_ms);
    EXPECT_THAT(HoldLock(*this, 0), IsOnTime());
    WaitUntil("the time matches the clocks", [&] {
      const auto lead_ms = static_cast<std::int64_t>(ShardOf(0).log.EstimatedMs() - TrueMs(*this));
      return std::abs(lead_ms - error_ms) < 5;
    });
  }
}

CLUSTER_TEST(ClusterTimeTest, DowntimeCountsButOneWrongClockCannotAddToIt) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET short 1 EX 50\nSET long 1 EX 1000"), "OK, OK");
  for (int wrong = 0; wrong < 3; ++wrong) {
    // The clock goes wrong while its node is down.
    const auto jump = Spawn([&] {
      Pass(50'000);
      SetAllClocks(*this, 0);
      machine(wrong).SetClockError(kDayMs * (wrong + 1));
    });
    const int ttl = std::stoi(Ask(0, "TTL long"));
    RestartAll(*this, 100'000);
    EXPECT_EQ(Ask(wrong, "GET short"), "nil");
    EXPECT_THAT(ttl - std::stoi(Ask(wrong, "TTL long")), AllOf(Ge(99), Le(103))) << wrong;
    SetAllClocks(*this, 0);
    Pass(1500);  // The node stores its corrected clock.
  }
}

CLUSTER_TEST(ClusterTimeTest, AFirstNodeWithASlowClockIsOverruledUnlessATtlWasSet) {
  for (int i = 0; i < 3; ++i) AddNode();
  machine(0).SetClockError(-kDayMs);
  Form(3);
  const auto lag_ms = [&] {
    return std::abs(static_cast<std::int64_t>(TrueMs(*this) - ShardOf(1).log.EstimatedMs()));
  };
  WaitUntil("the time has stepped", [&] { return lag_ms() < 100; });

  EXPECT_EQ(Ask(0, "SET lease 1 EX 1000"), "OK");
  TransferTo(*this, 1);
  SetAllClocks(*this, kDayMs);
  Pass(2000);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STEP-TIME"), AllOf(StartsWith("-ERR"), HasSubstr("end early")));
  EXPECT_EQ(Ask(0, "EXISTS lease"), "1");
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STEP-TIME FORCE"), HasSubstr("matches the system clocks"));
  EXPECT_EQ(Ask(0, "EXISTS lease"), "0");
  EXPECT_THAT(HoldLock(*this, 2), IsOnTime());

  SetAllClocks(*this, 0);
  Pass(500);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STEP-TIME FORCE"), HasSubstr("cannot step back"));
}

CLUSTER_TEST(ClusterTimeTest, AbsoluteTimesAreRightImmediatelyAfterAStepOrARestart) {
  Form(3);
  const auto expect_conversion = [&](std::int64_t error_ms) {
    const std::int64_t at_ms = static_cast<std::int64_t>(TrueMs(*this)) + error_ms + 50'000;
    EXPECT_THAT(Ask(0, "SET a 1 PXAT " + std::to_string(at_ms) + "\nTTL a"),
                testing::AnyOf("OK, 50", "OK, 49"));
  };
  SetAllClocks(*this, kDayMs);
  WaitUntil("the time has stepped", [&] { return ShardOf(0).log.NowMs() > TrueMs(*this) + 1000; });
  expect_conversion(kDayMs);
  SetAllClocks(*this, 0);
  Pass(1500);
  for (int i = 0; i < 3; ++i) Crash(i);
  for (int i = 0; i < 3; ++i) Start(i);
  expect_conversion(0);
}

CLUSTER_TEST(ClusterTimeTest, ALeaderThatReturnsKnowsThatATtlWasSetMeanwhile) {
  Form(3);
  TransferTo(*this, 1);
  EXPECT_EQ(Ask(1, "SET lease 1 EX 1000"), "OK");
  TransferTo(*this, 0);
  SetAllClocks(*this, kDayMs);
  Pass(2000);
  EXPECT_EQ(Ask(0, "EXISTS lease"), "1");
}

CLUSTER_TEST(ClusterTimeTest, ALeaderThatCannotReadItsStateStillRecordsTheFirstTtl) {
  Form(3);
  EXPECT_EQ(Ask(1, "EXISTS none\nBEACH.FLUSH\nBEACH.COMPACT"), "0, OK, OK");
  machine(1).faults().Inject({.ops = {FileOp::kRead}, .name = ".sst"});
  TransferTo(*this, 1);
  EXPECT_EQ(Ask(1, "SET lease 1 EX 1000"), "OK");
  ASSERT_THAT(node(1).logged, HasSubstr("cannot read the cluster's state"));
  machine(1).faults().Heal();
  TransferTo(*this, 2);
  SetAllClocks(*this, kDayMs);
  Pass(2000);
  EXPECT_EQ(Ask(2, "EXISTS lease"), "1");
}

CLUSTER_TEST(ClusterTimeTest, AReadWaitsOnlyOnceWhileKeysKeepExpiring) {
  Form(3);
  std::string sets;
  for (int n = 0; n < 1000; ++n)
    sets += "SET key" + std::to_string(n) + " 1 PX " + std::to_string(100 + n) + "\n";
  Ask(0, sets + "PING");
  for (int i = 0; i < 3; ++i) machine(i).network().SetDelay(5 * kMillisecond);
  Pass(150);
  EXPECT_GT(std::stoi(Ask(0, "DBSIZE")), 800);
}

CLUSTER_TEST(ClusterTimeTest, EveryKindOfReadFindsAKeyExpiredAtOnceAndItNeverReturns) {
  using server_model::Wire;
  Form(3);
  const auto http = [&](int i, const char* path) {
    return server::Respond(ServiceOf(i), {.method = "GET", .path = path}).body;
  };
  const std::function<std::string(int)> reads[] = {
      [&](int i) { return Ask(i, "GET shell"); },
      [&](int i) { return Ask(i, "GET other\nMGET other shell"); },
      [&](int i) { return Ask(i, "KEYS *"); },
      [&](int i) { return Ask(i, "SCAN 0"); },
      [&](int i) { return Ask(i, "RANDOMKEY"); },
      [&](int i) { return Ask(i, "BEACH.RANGE a z"); },
      [&](int i) { return Ask(i, "DBSIZE") == "0" ? "" : "shell"; },
      [&](int i) {
        return Wire(clients, {"127.0.0.1", static_cast<std::uint16_t>(Port(i))},
                    Wire::Framing::kNative)
            .Ask({"GET", "shell"})
            .text;
      },
      [&](int i) { return http(i, "/v1/range"); }};
  for (const auto& read : reads) {
    for (const int i : {0, 1}) {
      SCOPED_TRACE(testing::Message() << "read " << &read - reads << " on node " << i);
      EXPECT_EQ(Ask(0, "SET shell shell PX 50"), "OK");
      EXPECT_THAT(read(i), HasSubstr("shell"));
      Pass(55);
      const std::uint64_t began = NowMs();
      EXPECT_THAT(read(i), testing::Not(HasSubstr("shell")));
      EXPECT_LT(NowMs() - began, 20u);
      EXPECT_GE(ShardOf(i).log.NowMs() + 10, TrueMs(*this)) << "the expiry must be in the log";
    }
  }
}

CLUSTER_TEST(ClusterTimeTest, ReadsOfLiveKeysNeedNoEntryAndShowTheCurrentTtl) {
  Form(3);
  const std::uint64_t earliest_end = NowMs() + 60'000;
  EXPECT_EQ(Ask(0, "SET a 1 PX 60000"), "OK");
  const std::uint64_t latest_end = NowMs() + 60'000;
  const std::uint64_t first = StatusOf(0).log_last_index;
  constexpr std::uint64_t kEstimateErrorMs = 3;  // of a follower's view of the cluster's time
  for (int round = 0; round < 30; ++round, Pass(100)) {
    const std::uint64_t asked_at = NowMs();
    const std::uint64_t ttl = std::stoull(Ask(round % 3, "PTTL a"));
    // The cluster's time may differ by 1% of the elapsed time while it approaches the system
    // clocks.
    const std::uint64_t tolerance = kEstimateErrorMs + (NowMs() + 60'000 - earliest_end) / 100;
    EXPECT_GE(NowMs() + ttl + tolerance, earliest_end);
    EXPECT_LE(asked_at + ttl, latest_end + tolerance);
  }
  EXPECT_LE(StatusOf(0).log_last_index - first, 6u);
}

CLUSTER_TEST(ClusterTimeTest, StaleReadsHideExpiredKeysWithoutALeaderButDeleteNothing) {
  Form(3);
  EXPECT_EQ(Ask(2, "SET a 1 PX 1500\nSET b 1"), "OK, OK");
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
  Isolate(2);
  EXPECT_EQ(Ask(0, "PERSIST a"), "1");
  Pass(1600);
  EXPECT_EQ(Ask(2, "READONLY\nGET a\nPTTL a\nKEYS *\nDBSIZE"), "OK, nil, -2, [\"b\"], 1");
  Heal();
  ExpectEqualReplicas(*this, 3);
  EXPECT_EQ(StaleGet(*this, 2, "a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
