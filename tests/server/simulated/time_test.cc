// Tests which time TTLs use within a turn of the sequencer, and after the system clock jumps.
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace time_test {

struct ManualClock final : Clock {
  std::uint64_t MonotonicNanos() override { return elapsed_ms * 1'000'000; }
  std::uint64_t WallMicros() override { return (wall_start_ms + elapsed_ms) * 1000; }
  void SleepNanos(std::uint64_t nanos) override { elapsed_ms += nanos / 1'000'000; }

  std::uint64_t wall_start_ms = 1'000'000'000;
  std::uint64_t elapsed_ms = 0;
};

TEST(TimeTest, ItStandsStillWhileATurnIsEvaluatedAndLagsDuringItsSync) {
  ManualClock clock;
  StandaloneLog log(clock);
  const std::uint64_t began = log.BeginTurn();
  clock.elapsed_ms += 5000;
  EXPECT_EQ(log.NowMs(), began);
  log.EndCommands();
  EXPECT_EQ(log.NowMs(), began + 4900);
  log.EndTurn();
  EXPECT_EQ(log.NowMs(), began + 5000);
}

TEST(TimeTest, ItRunsOnAfterTheClockWasSetBackUntilThatHasCaughtUp) {
  ManualClock clock;
  StandaloneLog log(clock);
  const std::uint64_t before = log.NowMs();
  clock.wall_start_ms -= 60'000;
  EXPECT_EQ(log.NowMs(), before);
  clock.elapsed_ms += 1000;
  EXPECT_NEAR(log.NowMs() - before, 990, 5);
  EXPECT_NEAR(log.ClockLeadMs(), 60'000, 20);

  const Logger logger([](LogLevel, std::string_view) {});
  service::Health health(logger);
  health.NoteClockLead(log.ClockLeadMs());
  EXPECT_THAT(health.Messages(), testing::ElementsAre(HasSubstr("clock was set back")));

  clock.elapsed_ms += 7'000'000;
  EXPECT_EQ(log.NowMs(), clock.WallMicros() / 1000);
  EXPECT_EQ(log.ClockLeadMs(), 0);
}

}  // namespace time_test
}  // namespace beachdb::server_test
