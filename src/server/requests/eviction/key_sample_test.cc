#include "eviction/key_sample.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::eviction {
namespace {

// Applies random changes to a sample and to a map, and compares their sizes.
void ExpectSizeOfModel(std::uint64_t names, double tolerance) {
  SCOPED_TRACE(testing::Message() << "seed " << names);
  Random random(names);
  KeySample sample(random.Next());
  std::map<std::string, service::CachedKey> model;
  for (std::uint64_t now_ms = 1; now_ms <= 4; ++now_ms) {
    for (std::uint64_t i = 0; i < names / 2; ++i) {
      const service::CachedKey key{
          std::to_string(random.Uniform(names)),
          random.OneIn(10) ? 0 : 64 + random.Uniform(random.OneIn(1000) ? 100'000 : 500),
          random.OneIn(4) ? now_ms + random.Uniform(3) : 0};
      sample.Set(model[key.name] = key);
    }
    ASSERT_TRUE(sample.RemoveRange("2", "25"));
    model.erase(model.lower_bound("2"), model.lower_bound("25"));
    sample.RemoveExpired(now_ms);
    double bytes = 0;
    for (const auto& [name, key] : model) {
      if (key.expires_at_ms == 0 || key.expires_at_ms > now_ms)
        bytes += static_cast<double>(key.bytes);
    }
    EXPECT_NEAR(static_cast<double>(sample.bytes()), bytes, bytes * tolerance);
    EXPECT_LE(sample.entries().size(), KeySample::kEntriesMax);
  }
}

TEST(KeySampleTest, IsExactUntilItIsFull) { ExpectSizeOfModel(KeySample::kEntriesMax, 0); }

TEST(KeySampleTest, EstimatesMoreKeysThanItHolds) { ExpectSizeOfModel(100'000, 0.03); }

// No write follows the first expiry, so the sample alone must remember when the next one is due.
void ExpectKeysToLeaveOnTime(Random& random, std::uint64_t names) {
  constexpr std::uint64_t kLastMs = 40;
  const auto draw_expiry = [&] { return random.OneIn(4) ? 0 : 1 + random.Uniform(kLastMs); };
  KeySample sample(random.Next());
  for (std::uint64_t i = 0; i < names; ++i)
    sample.Set({std::to_string(i), 64 + random.Uniform(500), draw_expiry(), 10});
  for (int i = 0; i < 4; ++i) {
    const std::string name = std::to_string(random.Uniform(names));
    if (random.OneIn(2)) {
      sample.Rescale({name, 64, draw_expiry(), 10});
    } else {
      sample.Set({name, random.OneIn(2) ? 0u : 64u, draw_expiry()});
    }
  }
  std::map<std::uint64_t, std::size_t> keys_by_expiry;
  for (const KeySample::Entry& entry : sample.entries()) ++keys_by_expiry[entry.key.expires_at_ms];
  std::size_t live_keys = sample.entries().size();
  for (std::uint64_t now_ms = 1; now_ms <= kLastMs; ++now_ms) {
    live_keys -= keys_by_expiry[now_ms];
    if (random.OneIn(3)) continue;
    sample.RemoveExpired(now_ms);
    ASSERT_EQ(sample.entries().size(), live_keys) << "of " << names << " at " << now_ms << " ms";
  }
}

TEST(KeySampleTest, EachKeyLeavesExactlyWhenItExpires) {
  CampaignSeeds seeds(3);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(testing::Message() << "BEACHDB_SEED=" << *seed);
    Random random(*seed);
    for (std::uint64_t names = 1; names <= 50; ++names) ExpectKeysToLeaveOnTime(random, names);
    ExpectKeysToLeaveOnTime(random, 2 * KeySample::kEntriesMax);
    if (HasFailure()) return;
  }
}

TEST(KeySampleTest, ACollectionShrinksAtOnceButGrowsOnlyWhenItIsMeasured) {
  KeySample sample(1);
  sample.Set({"list", 10'000, 0, 100});
  sample.Rescale({"list", 70, 0, 200});
  EXPECT_EQ(sample.bytes(), 10'000u);
  sample.Rescale({"list", 70, 5, 10});
  EXPECT_EQ(sample.bytes(), 1000u);
  sample.RemoveExpired(5);
  EXPECT_EQ(sample.bytes(), 0u);
}

TEST(KeySampleTest, ListsAKeyAsTooLargeOnlyIfAllKeysOfItsSizeAreSampled) {
  KeySample sample(1);
  sample.Set({"large", 1'000'000});
  EXPECT_EQ(sample.LargerThan(999'999).size(), 1u);
  EXPECT_TRUE(sample.LargerThan(1'000'000).empty());
  constexpr std::uint64_t kKeys = 4 * KeySample::kEntriesMax;
  for (std::uint64_t i = 0; i < kKeys; ++i) sample.Set({std::to_string(i), 64});
  EXPECT_NEAR(static_cast<double>(sample.keys()), kKeys, kKeys * 0.05);
  ASSERT_EQ(sample.LargerThan(1).size(), 1u);
  EXPECT_EQ(sample.LargerThan(1).front()->key.name, "large");
}

TEST(KeySampleTest, ReportsARangeThatACutNameCannotDecide) {
  const std::string prefix(KeySample::kNameBytesMax, 'k');
  KeySample sample(1);
  sample.Set({prefix + "b", 1000});
  EXPECT_TRUE(sample.RemoveRange("a", "b"));
  EXPECT_FALSE(sample.RemoveRange(prefix + "a", "z"));
  EXPECT_FALSE(sample.RemoveRange("a", prefix + "a"));
}

}  // namespace
}  // namespace beachdb::eviction
