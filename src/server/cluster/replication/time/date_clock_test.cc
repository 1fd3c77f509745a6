#include "replication/time/date_clock.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::cluster {
namespace {

TEST(DateClockTest, OnlyAMajorityMovesTheDate) {
  struct Case {
    const char* what;
    std::int64_t own_ms;
    std::vector<ClockInterval> others;
    std::int64_t want_ms;
  };
  constexpr std::int64_t kPreviousMs = 5;
  const Case cases[] = {
      {"all agree", 2, {{-9, 9}, {-9, 9}}, 2},
      {"the reports are late", 2, {{-5000, 9}, {-5000, 9}}, 2},
      {"another clock is wrong", 2, {{-9, 9}, {8000, 8009}}, 2},
      {"this clock is a little ahead", 500, {{-9, 9}, {-9, 9}}, kPreviousMs},
      {"this clock is behind, and one is missing", -8000, {{-9, 9}}, kPreviousMs},
      {"this clock is ahead, and a delay is unknown", 8000, {{-9, kUnboundedMs}}, kPreviousMs},
      {"two clocks have gone back", -8000, {{-9, 9}, {-8009, -7991}}, -8000},
      {"the other two have gone forward", 2, {{8000, 8009}, {9000, 9009}}, 8000},
  };
  for (const Case& one : cases) {
    std::vector<ClockInterval> clocks = one.others;
    clocks.push_back({one.own_ms - 1, one.own_ms + 1});
    EXPECT_EQ(ChooseDateMs({one.own_ms, kPreviousMs}, clocks, 2), one.want_ms) << one.what;
  }
}

}  // namespace
}  // namespace beachdb::cluster
