// Tests the formatting of numbers for messages.
#include "text/numbers.h"

#include <gtest/gtest.h>

namespace beachdb::numbers_test {
namespace {

TEST(NumbersTest, NounsGetTheirEnglishPlural) {
  EXPECT_EQ(Counted(1, "entry"), "1 entry");
  EXPECT_EQ(Counted(1234, "entry"), "1,234 entries");
  EXPECT_EQ(Counted(0, "delay"), "0 delays");
  EXPECT_EQ(Counted(2, "key"), "2 keys");
  EXPECT_EQ(Counted(2, "loss"), "2 losses");
}

}  // namespace
}  // namespace beachdb::numbers_test
