#include "archive/mass_deletions.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::archive::mass_deletions_test {
namespace {

// An application with 100 batches and one segment per second.
struct Deleter {
  // Deletes this many keys per second on average, and returns the events.
  std::vector<LogEvent> Run(int seconds, std::uint64_t rate) {
    std::vector<LogEvent> events;
    for (; seconds > 0; --seconds) {
      for (int batch = 0; batch < 100; ++batch) {
        ++position;
        const std::uint64_t keys = (random.Uniform(2 * rate + 1) + random.Uniform(100)) / 100;
        watch.Add(position, position * 10, keys);
        watch.Add(position, position * 10, keys);  // The segment is packed again.
        deleted += keys;
      }
      for (const LogEvent& event : watch.EventsOf(position - 100, position))
        events.push_back(event);
    }
    return events;
  }

  Random random;
  DeletionWatch watch = DeletionWatch();
  std::uint64_t position = 0;
  std::uint64_t deleted = 0;
};

TEST(MassDeletionsTest, OnlyTheBurstsAboveAnySteadyRateAreMarked) {
  for (CampaignSeeds seeds(2); const auto seed = seeds.Next();) {
    for (const std::uint64_t usual : {0u, 1u, 50u, 5000u}) {
      SCOPED_TRACE(usual);
      Deleter deleter{Random(*seed)};
      deleter.Run(300, usual);
      for (int accident = 0; accident < 2; ++accident) {
        EXPECT_TRUE(deleter.Run(240, usual).empty());
        const std::uint64_t start = deleter.position;
        deleter.deleted = 0;
        const std::vector<LogEvent> events = deleter.Run(20, 200 + 5 * usual);
        ASSERT_FALSE(events.empty());
        EXPECT_EQ(events.front().position, events.back().position);
        EXPECT_LT(events.back().position + 500 - start, 520u);
        EXPECT_GT(events.back().keys, deleter.deleted * 3 / 4);
        EXPECT_LT(events.back().keys, deleter.deleted * 5 / 4);
        deleter.Run(90, usual);
      }
    }
  }
}

}  // namespace
}  // namespace beachdb::archive::mass_deletions_test
