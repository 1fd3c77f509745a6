#include "replication/time/cluster_clock.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "service/time_units.h"

namespace beachdb::cluster {
namespace {

using service::kMillisecond;
using service::kSecond;

constexpr std::uint64_t kStart = 500 * kSecond;  // on the monotonic clock
constexpr std::uint64_t kLoggedMs = 1'800'000'000'000;
constexpr std::uint64_t kHourMs = 3'600'000;

ClusterClock RestartedAfter(std::uint64_t downtime_ms) {
  return {{3, kLoggedMs, kStart}, kLoggedMs + downtime_ms};
}

TEST(ClusterClockTest, OnlyAMajorityOfClocksThatCertainlyDifferIsADifference) {
  struct Case {
    const char* what;
    std::vector<ClockInterval> clocks;
    std::int64_t want;
  };
  const Case cases[] = {
      {"one clock is ahead", {{-1, 1}, {-1, 1}, {900, 902}}, 0},
      {"one is behind, and one is missing", {{-1, 1}, {-902, -900}}, 0},
      {"two reports are late", {{-1, 1}, {-2000, 1}, {-2000, 1}}, 0},
      {"they disagree", {{500, 502}, {-502, -500}}, 0},
      {"there is no majority", {{500, 502}}, 0},
      {"two are ahead", {{-1, 1}, {300, 310}, {900, 902}}, 300},
      {"two are behind", {{-1, 1}, {-310, -300}, {-902, -900}}, -300},
  };
  for (const Case& one : cases) EXPECT_EQ(AgreedDifferenceMs(one.clocks, 2), one.want) << one.what;
}

TEST(ClusterClockTest, AFollowerCountsOnFromTheLatestTimeEvenIfThatSetsItBack) {
  ClusterClock clock = RestartedAfter(0);
  EXPECT_EQ(clock.NowMs(kStart + 100 * kSecond), kLoggedMs + 100'000);
  clock.Follow({3, kLoggedMs + 99'000, kStart + 100 * kSecond});
  EXPECT_EQ(clock.NowMs(kStart + 101 * kSecond), kLoggedMs + 100'000);
  // An old entry that arrives after the leader's report changes nothing, but a new term does.
  clock.Follow({3, kLoggedMs + 50'000, kStart + 101 * kSecond});
  EXPECT_EQ(clock.NowMs(kStart + 101 * kSecond), kLoggedMs + 100'000);
  clock.Follow({4, kLoggedMs + 98'000, kStart + 101 * kSecond});
  EXPECT_EQ(clock.NowMs(kStart + 101 * kSecond), kLoggedMs + 98'000);
}

TEST(ClusterClockTest, SteeringChangesTheRateByHalfAPercentHoweverOftenItIsCalled) {
  for (const std::uint64_t period_ms : {1u, 100u, 5000u}) {
    for (const std::int64_t difference_ms : {-86'400'000, 86'400'000}) {
      ClusterClock clock = RestartedAfter(0);
      for (std::uint64_t ms = period_ms; ms <= 10'000; ms += period_ms)
        clock.Steer(kStart + ms * kMillisecond, difference_ms);
      const auto gained =
          static_cast<std::int64_t>(clock.NowMs(kStart + 10 * kSecond) - kLoggedMs - 10'000);
      EXPECT_EQ(gained, (period_ms <= 100 ? 50 : 1) * (difference_ms > 0 ? 1 : -1)) << period_ms;
    }
  }
}

TEST(ClusterClockTest, ALeaseKeeps99PercentDespiteTheCorrectionAndTheRoundingToMilliseconds) {
  constexpr std::uint64_t kStep = kMillisecond / 10;
  for (std::uint64_t set_at = kStart; set_at < kStart + 100 * kMillisecond; set_at += kStep) {
    ClusterClock clock = RestartedAfter(0);
    const std::uint64_t expiry_ms = clock.NowMs(set_at) + 500;
    std::uint64_t now = set_at;
    while (clock.NowMs(now) < expiry_ms) {
      now += kStep;
      if (now % (100 * kMillisecond) == 0) clock.Steer(now, 1000);
    }
    ASSERT_GE(now - set_at, 495 * kMillisecond);
  }
}

TEST(ClusterClockTest, ARestartAddsOnlyTheDowntimeThatAMajorityAttests) {
  struct Case {
    const char* what;
    TimeEstimate other;
    std::uint64_t want_ms;
  };
  const Case cases[] = {
      {"both agree", {3, kLoggedMs, kLoggedMs + kHourMs}, kHourMs},
      {"the other clock is ahead", {3, kLoggedMs, kLoggedMs + 9 * kHourMs}, kHourMs},
      {"this clock is ahead", {3, kLoggedMs, kLoggedMs + 2000}, 2000},
      {"the other node has missed a leader", {2, kLoggedMs, kLoggedMs + kHourMs}, 0},
      {"the other clock is far behind", {3, kLoggedMs, 5}, 0},
      {"the other node has missed 99 s",
       {3, kLoggedMs - 99'000, kLoggedMs + kHourMs},
       kHourMs - 1000},
  };
  for (const Case& one : cases) {
    ClusterClock clock = RestartedAfter(kHourMs);
    EXPECT_EQ(clock.NowMs(kStart), kLoggedMs);
    clock.Resume(kStart, {clock.Estimate(kStart), one.other}, 2);
    EXPECT_EQ(clock.NowMs(kStart) - kLoggedMs, one.want_ms) << one.what;
    EXPECT_EQ(clock.Estimate(kStart).now_ms, clock.NowMs(kStart)) << one.what;
  }
}

TEST(ClusterClockTest, ALeadersOwnEntryOnlyEverMovesItForward) {
  ClusterClock clock = RestartedAfter(0);
  clock.NoteOwnEntry({4, kLoggedMs + 500, kStart + kSecond});
  EXPECT_EQ(clock.NowMs(kStart + kSecond), kLoggedMs + 1000);
  clock.NoteOwnEntry({4, kLoggedMs + kHourMs, kStart + kSecond});
  EXPECT_EQ(clock.NowMs(kStart + 2 * kSecond), kLoggedMs + kHourMs + 1000);
}

}  // namespace
}  // namespace beachdb::cluster
