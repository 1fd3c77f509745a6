#include "replication/raft/catch_up_meter.h"

#include <cstdint>

#include <gtest/gtest.h>

namespace beachdb::cluster {
namespace {

using service::kSecond;

TEST(CatchUpMeterTest, TheLogIsKeptWhileTheLagShrinksAndTheMemberApplies) {
  struct Case {
    const char* what;
    std::int64_t excess_per_second;
    std::uint64_t entries_per_second;
    std::uint64_t kept_seconds;  // of 600
  };
  const Case cases[] = {
      {"it gains on the leader", -1, 5, 600},
      {"it is slower than the leader", 1, 5, 60},
      {"it applies nothing", 1, 0, 10},
  };
  for (const Case& one : cases) {
    CatchUpMeter meter;
    std::uint64_t kept_seconds = 0;
    for (std::uint64_t second = 1; second <= 600; ++second) {
      meter.Update(second * kSecond, {.applied_index = 7 + second * one.entries_per_second},
                   1000 + second * static_cast<std::uint64_t>(one.excess_per_second));
      kept_seconds += meter.is_closing_in() ? 1 : 0;
    }
    EXPECT_EQ(kept_seconds, one.kept_seconds) << one.what;
  }
}

TEST(CatchUpMeterTest, AFetchCountsWhileBytesArriveOrAreVerified) {
  CatchUpMeter meter;
  const auto is_fetching_at = [&meter](std::uint64_t second, std::uint64_t bytes_done) {
    meter.Update(second * kSecond, {.snapshot_bytes_done = bytes_done, .snapshot_bytes = 100}, 0);
    return meter.is_fetching();
  };
  EXPECT_FALSE(is_fetching_at(1, 0));
  EXPECT_TRUE(is_fetching_at(2, 10));
  EXPECT_TRUE(is_fetching_at(11, 10));
  EXPECT_FALSE(is_fetching_at(12, 10));
  EXPECT_TRUE(is_fetching_at(13, 100));
  EXPECT_TRUE(is_fetching_at(90, 100));
  EXPECT_FALSE(is_fetching_at(100, 100)) << "the verification hangs";
}

}  // namespace
}  // namespace beachdb::cluster
