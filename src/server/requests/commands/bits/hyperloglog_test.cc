#include "commands/bits/hyperloglog.h"

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::service::hyperloglog_test {
namespace {

// The sketch `added` sees only single observations, so it uses none of the code for dense values.
TEST(HyperLogLogTest, MergingStoredValuesEqualsAddingTheirObservations) {
  constexpr std::uint64_t kRankMax = 51;
  Random random(1);
  for (const int observations : {1, 100, 50'000}) {
    HyperLogLog added;
    HyperLogLog merged;
    for (int i = 0; i < 3; ++i) {
      HyperLogLog part;
      for (int j = 0; j < observations; ++j) {
        const HyperLogLog::Observation observation = {
            random.Uniform(HyperLogLog::kRegisters),
            static_cast<std::uint8_t>(1 + random.Uniform(j % 10 == 0 ? kRankMax : 4))};
        part.Add(observation);
        added.Add(observation);
      }
      ASSERT_TRUE(merged.Merge(part.Encode()).ok());
    }
    EXPECT_EQ(merged.Encode(), added.Encode()) << observations;
    EXPECT_EQ(merged.Count(), added.Count()) << observations;
  }
}

}  // namespace
}  // namespace beachdb::service::hyperloglog_test
