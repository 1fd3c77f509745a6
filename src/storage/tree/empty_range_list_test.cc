// Compares EmptyRangeList with a model that knows, for each key, since when it has been empty.
#include "tree/empty_range_list.h"

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::empty_range_list_test {
namespace {

std::string Key(std::uint64_t i) { return fmt::format("{:05}", i); }

// The parts are tiny, so that they are divided, crossed and overfilled all the time.
TEST(EmptyRangeListTest, NoKeyIsSkippedUnlessItIsEmptyAtTheSnapshot) {
  constexpr std::uint64_t kKeys = 200;
  CampaignSeeds seeds(5);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    Random random(*seed);
    EmptyRangeList list(4, 6);
    std::vector<Seqno> empty_since(kKeys, kMaxSeqno);
    std::uint64_t skipped = 0;
    for (Seqno now = 1; now < 1000; ++now) {
      const std::uint64_t first = random.Uniform(kKeys);
      if (random.OneIn(100)) {
        list.ForgetUpTo(random.Uniform(now));
      } else if (random.OneIn(2)) {
        list.TakeOut(Key(first));
        empty_since[first] = kMaxSeqno;
      } else {
        const std::uint64_t end =
            std::min(kKeys, first + 1 + random.Uniform(random.OneIn(20) ? 80 : 4));
        list.Insert({Key(first), Key(end), now});
        for (std::uint64_t i = first; i < end; ++i) empty_since[i] = std::min(empty_since[i], now);
      }
      ASSERT_LE(list.size(), 4u * 6u);
      const Seqno snapshot = now - random.Uniform(std::min<Seqno>(now, 20));
      std::uint64_t key = random.Uniform(kKeys);
      std::string end;
      if (!list.EndOf(Key(key), snapshot, end)) continue;
      for (; Key(key) < end; ++key, ++skipped) ASSERT_LE(empty_since[key], snapshot) << Key(key);
    }
    EXPECT_GT(skipped, 100u);
  }
}

TEST(EmptyRangeListTest, AThousandQueuesKeepTheirRanges) {
  constexpr std::uint64_t kQueues = 1000;
  EmptyRangeList list;
  Seqno now = 0;
  for (std::uint64_t round = 0; round < 3; ++round) {
    for (std::uint64_t i = 0; i < kQueues; ++i) {
      const std::string queue = Key(i * 7 % kQueues);
      list.Insert({queue + Key(round), queue + Key(round + 1), ++now});
    }
    list.ForgetUpTo(0);
  }
  for (std::uint64_t i = 0; i < kQueues; ++i) {
    std::string end;
    ASSERT_TRUE(list.EndOf(Key(i) + Key(0), now, end));
    EXPECT_EQ(end, Key(i) + Key(3));
  }
  list.ForgetUpTo(now);
  EXPECT_EQ(list.size(), 0u);
}

}  // namespace
}  // namespace beachdb::empty_range_list_test
