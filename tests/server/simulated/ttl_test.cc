// TTLs as clients see them, also while the system clock runs, jumps or is set back.
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::ttl_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// Restarts the server with a system clock that the test can move, and stops it on destruction.
class MovableClock final : public Clock {
 public:
  explicit MovableClock(SimServer& sim) : sim_(sim) {
    sim.server.emplace(sim.settings, server::ServerContext{sim.world, sim.network, log_,
                                                           [](LogLevel, std::string_view) {}, [] {},
                                                           [] { return service::ProcessUsage(); }});
    EXPECT_TRUE(sim.server->Start(sim.access).ok());
  }
  MovableClock(const MovableClock&) = delete;
  MovableClock& operator=(const MovableClock&) = delete;
  ~MovableClock() override { sim_.server.reset(); }

  std::uint64_t MonotonicNanos() override { return sim_.world.clock().MonotonicNanos(); }
  std::uint64_t WallMicros() override {
    offset_ms_ += step_ms_;
    return sim_.world.clock().WallMicros() + offset_ms_ * 1000;
  }
  void SleepNanos(std::uint64_t nanos) override { sim_.world.clock().SleepNanos(nanos); }

  std::int64_t NowMs() { return static_cast<std::int64_t>(WallMicros() / 1000); }
  void Jump(std::int64_t ms) { offset_ms_ += ms; }
  // Makes the clock jump forward whenever it is read.
  void JumpAtEachReading(std::int64_t ms) { step_ms_ = ms; }

 private:
  SimServer& sim_;
  std::int64_t offset_ms_ = 0;
  std::int64_t step_ms_ = 0;
  StandaloneLog log_{*this};
};

double Number(const std::string& reply) { return std::stod(reply); }

SIM_TEST(TtlTest, AllCommandsOfATransactionSeeOneTimeWhileTheClockRuns) {
  MovableClock clock(*this);
  clock.JumpAtEachReading(200);
  EXPECT_THAT(Ask("MULTI\nSET a 1 PX 1\nPSETEX b 50 1\nPEXPIRETIME none\nINFO server\nPTTL a\nINCR "
                  "a\nGETEX b PX 7\nPTTL b\nEXISTS a b\nEXEC"),
              testing::EndsWith(R"( 1 2 "1" 7 2])"));
  EXPECT_EQ(Ask("EXISTS a b"), "0");
}

SIM_TEST(TtlTest, AbsoluteTimesAreConvertedAfterTheClockWasSetBack) {
  MovableClock clock(*this);
  RespClient client = ConnectAfter(*this, "SET a 1");
  clock.Jump(-3'600'000);
  Pass(1100);  // The server compares the clocks once per second.
  EXPECT_THAT(client.Ask("INFO engine"), HasSubstr("set back"));
  const std::int64_t seconds = clock.NowMs() / 1000 + 100;
  for (const std::string form :
       {"SET a 1 EXAT {}", "SET a 1 PXAT {}000", "EXPIREAT a {}", "PEXPIREAT a {}000",
        "GETEX a EXAT {}", "GETEX a PXAT {}000", "MSETEX 1 a 1 EXAT {}", "EXPIRE a 100"}) {
    SCOPED_TRACE(form);
    client.Ask("SET a 1\n" + fmt::format(fmt::runtime(form), seconds));
    EXPECT_NEAR(Number(client.Ask("TTL a")), 100, 2);
    EXPECT_NEAR(Number(client.Ask("EXPIRETIME a")) - static_cast<double>(seconds), 0, 2);
    EXPECT_NEAR(Number(client.Ask("PEXPIRETIME a")) / 1000 - static_cast<double>(seconds), 0, 2);
  }
}

SIM_TEST(TtlTest, KeysThatAForwardJumpExpiredStayExpired) {
  MovableClock clock(*this);
  Ask("SET a 1 EX 100");
  clock.Jump(3'600'000);
  EXPECT_EQ(Ask("GET a"), "nil");
  clock.Jump(-3'600'000);
  EXPECT_EQ(Ask("GET a\nKEYS *\nSETNX a 2"), "nil, [], 1");
}

SIM_TEST(TtlTest, TheExpiryOfAnyWatchedKeyAbortsTheTransaction) {
  for (const std::string watch : {"WATCH soon late never", "WATCH never late soon",
                                  "WATCH soon\nWATCH late", "WATCH late never"}) {
    RespClient client = ConnectAfter(*this, "SET soon 1 PX 500\nSET late 1 EX 900\n" + watch);
    Pass(1000);
    EXPECT_EQ(client.Ask("MULTI\nEXEC"), watch == "WATCH late never" ? "OK, []" : "OK, nil")
        << watch;
  }
}

SIM_TEST(TtlTest, EveryWriteKeepsMovesOrClearsTheTtlOfEachKey) {
  const char* const commands_and_ttls[][2] = {{"MSETEX 3 a 1 b 1 c 1 KEEPTTL", "100, 200, -1"},
                                              {"MSETEX 3 c 1 b 1 a 1 KEEPTTL", "100, 200, -1"},
                                              {"MSETEX 2 a 1 c 1 EX 50", "50, 200, 50"},
                                              {"MSETEX 2 a 1 b 1", "-1, -1, -1"},
                                              {"MSET a 1 b 1", "-1, -1, -1"},
                                              {"SET a 2 KEEPTTL\nGETSET b 2", "100, -1, -1"},
                                              {"INCR a\nINCRBYFLOAT b 1.5", "100, 200, -1"},
                                              {"APPEND a 1\nSETRANGE b 0 1", "100, 200, -1"},
                                              {"SETBIT a 1 1\nGETEX b", "100, 200, -1"},
                                              {"RENAME a b", "-2, 100, -1"},
                                              {"RENAME c a", "-1, 200, -2"},
                                              {"COPY b c REPLACE", "100, 200, 200"},
                                              {"MOVE a 1\nSELECT 1", "100, -2, -2"},
                                              {"PERSIST a\nGETEX b PERSIST", "-1, -1, -1"},
                                              {"EXPIRE a 150 GT\nEXPIRE c 150 GT", "150, 200, -1"},
                                              {"EXPIRE a 150 LT\nEXPIRE c 150 LT", "100, 200, 150"},
                                              {"EXPIRE a 0\nSET b 1 PXAT 1", "-2, -2, -1"}};
  for (const auto& [commands, ttls] : commands_and_ttls) {
    RespClient client = ConnectAfter(*this, "SET a 1 EX 100\nSET b 1 EX 200\nSET c 1");
    client.Ask(commands);
    EXPECT_EQ(client.Ask("TTL a\nTTL b\nTTL c"), ttls) << commands;
  }
}

SIM_TEST(TtlTest, AnEqualExpiryTimeIsNeitherGreaterNorLess) {
  RespClient client = ConnectAfter(*this, "SET a 1 PXAT 4000000000000");
  EXPECT_EQ(client.Ask("PEXPIREAT a 4000000000000 GT\nPEXPIREAT a 4000000000000 LT"), "0, 0");
  EXPECT_EQ(client.Ask("PEXPIREAT a 4000000000001 GT\nPEXPIREAT a 4000000000000 LT"), "1, 1");
}

}  // namespace
}  // namespace beachdb::server_test::ttl_test
