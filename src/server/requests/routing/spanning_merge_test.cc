// Compares PageMerge with a sorted set, for random pages, foreign stops and splits.
#include "routing/spanning_merge.h"

#include <algorithm>
#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kExaminedPerPage = 4;

// Adds the page of a shard that still stores all keys, and so may stop at a foreign one.
void AddModelPage(PageMerge& merge, cluster::SlotRange slots, const std::vector<std::string>& keys,
                  Random& random) {
  const KeyRange* const range = merge.RangeFor(slots);
  if (range == nullptr) return;
  std::vector<Answer> items;
  std::optional<std::string> next;
  std::size_t left = 1 + random.Uniform(kExaminedPerPage);
  for (const std::string& key : keys) {
    if (!range->Contains({key, key + '\0'})) continue;
    if (left-- == 0) {
      next = key;
      break;
    }
    if (slots.Contains(cluster::HashSlot(key))) items.emplace_back().bytes = key;
  }
  EXPECT_TRUE(merge.AddPage(slots, std::move(items), next));
}

TEST(PageMergeTest, ReleasesEachKeyOnceInOrderAndHoldsFewPages) {
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    std::set<std::string> sorted = {""};
    for (std::uint64_t i = random.Uniform(80); i > 0; --i)
      sorted.insert(std::to_string(random.Uniform(500)) + (random.OneIn(2) ? "{tag}" : ""));
    std::vector<std::string> keys(sorted.begin(), sorted.end());
    const ScanOrder order = random.OneIn(2) ? ScanOrder::kForward : ScanOrder::kReverse;
    if (order == ScanOrder::kReverse) std::ranges::reverse(keys);

    std::vector<cluster::ShardNumber> shards = {2, 3};
    PageMerge merge({}, order, {cluster::SlotsOf(2), cluster::SlotsOf(3)});
    std::size_t taken = 0;
    for (std::size_t round = 0; merge.Rest(); ++round) {
      ASSERT_LE(round, keys.size()) << "each round must pass a key";
      if (shards.size() < 8 && random.OneIn(4)) {
        cluster::ShardNumber& parent = shards[random.Uniform(shards.size())];
        shards.push_back(
            cluster::UpperChildOf(std::exchange(parent, cluster::LowerChildOf(parent))));
      }
      for (const cluster::ShardNumber shard : shards)
        AddModelPage(merge, cluster::SlotsOf(shard), keys, random);
      merge.EndRound();
      EXPECT_LE(merge.bytes(), 2 * kExaminedPerPage * shards.size() * 3 * sizeof(Answer));
      while (const std::optional<Answer> item = merge.Take()) {
        ASSERT_LT(taken, keys.size());
        EXPECT_EQ(item->bytes, keys[taken++]);
        const KeyRange rest = merge.Rest().value_or(KeyRange{"~", "~"});
        for (std::size_t i = 0; i < keys.size(); ++i)
          EXPECT_EQ(rest.Contains({keys[i], keys[i] + '\0'}), i >= taken) << keys[i];
      }
    }
    EXPECT_EQ(taken, keys.size());
  }
}

}  // namespace
}  // namespace beachdb::service
