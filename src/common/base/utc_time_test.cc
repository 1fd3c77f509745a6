#include "base/utc_time.h"

#include <gtest/gtest.h>

namespace beachdb {
namespace {

TEST(UtcTimeTest, EveryTimeHasAText) {
  EXPECT_EQ(TimeText(0), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(TimeText(1'769'851'800'007), "2026-01-31T09:30:00.007Z");
  EXPECT_EQ(TimeText(UINT64_MAX), "584556019-04-03T14:25:51.615Z");
  EXPECT_EQ(FormatUtc("%Y%m%dT%H%M%SZ", 1'769'851'800'999), "20260131T093000Z");
}

}  // namespace
}  // namespace beachdb
