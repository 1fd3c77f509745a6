// Simulates power cuts while a consumer reads the change feed. Set BEACHDB_FEED_CUTS to any value
// to try every policy at every event, and to cut the power during recoveries too.
#include <cstdlib>

#include <gtest/gtest.h>

#include "tests/support/feed_story.h"

namespace beachdb {
namespace {

TEST(ChangeFeedCutTest, NoCutTakesBackABatchLeavesAGapOrReusesAPosition) {
  const bool thorough = std::getenv("BEACHDB_FEED_CUTS") != nullptr;
  EXPECT_EQ(CutAroundChangeFeed(thorough ? FeedCuts::kThorough : FeedCuts::kQuick), "");
}

}  // namespace
}  // namespace beachdb
