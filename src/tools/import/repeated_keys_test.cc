#include "tools/import/repeated_keys.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::tools::repeated_keys_test {
namespace {

TEST(RepeatedKeysTest, TheCountIsExactWithinTheCapacityAndAnEstimateBeyondIt) {
  for (const int distinct : {2000, 100'000}) {
    RepeatedKeys keys(4096);
    for (int i = 0; i < 3 * distinct; ++i) keys.Add(std::to_string(i % distinct));
    EXPECT_EQ(keys.exact(), distinct == 2000);
    EXPECT_NEAR(static_cast<double>(keys.Count()), 2 * distinct,
                keys.exact() ? 0 : distinct * 0.25);
  }
}

}  // namespace
}  // namespace beachdb::tools::repeated_keys_test
