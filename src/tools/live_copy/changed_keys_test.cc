#include "tools/live_copy/changed_keys.h"

#include <gtest/gtest.h>

namespace beachdb::tools {
namespace {

using enum ChangedKeys::Size;

TEST(ChangedKeysTest, AHotKeyWaitsOnceAndThenBehindTheOthers) {
  ChangedKeys changed;
  for (const char* key : {"hot", "b", "hot", "a", "hot"}) changed.Add(0, key);
  changed.Add(1, "hot");
  EXPECT_EQ(changed.Take(kSmall, 2), (KeysByDatabase{{0, {"hot", "b"}}}));
  changed.Add(0, "hot");
  EXPECT_EQ(changed.Take(kSmall, 2), (KeysByDatabase{{0, {"a"}}, {1, {"hot"}}}));
  EXPECT_EQ(changed.Take(kSmall, 2), (KeysByDatabase{{0, {"hot"}}}));
}

TEST(ChangedKeysTest, AKeyWaitsInTheQueueOfItsLatestSize) {
  ChangedKeys changed;
  for (const ChangedKeys::Size size : {kLarge, kSmall}) {
    changed.SetSize(0, "key", size);
    changed.Add(0, "key");
    EXPECT_TRUE(changed.Take(size == kLarge ? kSmall : kLarge, 1).empty());
    EXPECT_EQ(changed.Take(size, 1), (KeysByDatabase{{0, {"key"}}}));
  }
}

TEST(ChangedKeysTest, OnlyWaitingKeysCountTowardsTheLimitAndAnOverflowIsReportedOnce) {
  ChangedKeys changed(10'000);
  for (int i = 0; i < 1000; ++i) {
    changed.Add(0, std::to_string(i));
    changed.Take(kSmall, 1);
  }
  EXPECT_FALSE(changed.TakeOverflow());
  for (int i = 0; i < 1000; ++i) {
    changed.Add(0, std::to_string(i));
    ASSERT_LT(changed.count(kSmall), 100u);
  }
  EXPECT_TRUE(changed.TakeOverflow());
  EXPECT_FALSE(changed.TakeOverflow());
}

}  // namespace
}  // namespace beachdb::tools
