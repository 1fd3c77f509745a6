// Compares EmptyRangeList with a model that knows, for each key, since when it has been empty.
#include "tree/empty_range_list.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/epoch.h"
#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::empty_range_list_test {
namespace {

std::string Key(std::uint64_t i) { return fmt::format("{:05}", i); }
std::string LongKey(std::uint64_t i) { return std::string(1000, 'x') + Key(i); }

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
    std::uint64_t skipped_back = 0;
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
        list.Insert({Key(first), Key(end), now}, now - random.Uniform(now));
        for (std::uint64_t i = first; i < end; ++i) empty_since[i] = std::min(empty_since[i], now);
      }
      ASSERT_LE(list.size(), 4u * 6u);
      const Seqno snapshot = now - random.Uniform(std::min<Seqno>(now, 20));
      std::uint64_t key = random.Uniform(kKeys);
      if (std::string begin; list.BeginBefore(Key(key), snapshot, begin)) {
        ASSERT_LT(begin, Key(key));
        for (std::uint64_t i = key; i > 0 && Key(i - 1) >= begin; --i, ++skipped_back) {
          ASSERT_LE(empty_since[i - 1], snapshot) << Key(i - 1);
        }
      }
      std::string end;
      if (!list.EndOf(Key(key), snapshot, end)) continue;
      for (; Key(key) < end; ++key, ++skipped) ASSERT_LE(empty_since[key], snapshot) << Key(key);
    }
    EXPECT_GT(std::min(skipped, skipped_back), 100u);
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

TEST(EmptyRangeListTest, AQueueNeedsTwoRanges) {
  EmptyRangeList list;
  for (std::uint64_t i = 0; i < 100; ++i) list.Insert({Key(i), Key(i + 1), i + 1});
  EXPECT_EQ(list.size(), 2u);
  std::string end;
  ASSERT_TRUE(list.EndOf(Key(0), 99, end));
  EXPECT_EQ(end, Key(99));
}

TEST(EmptyRangeListTest, AQueueThatGrowsDownwardsNeedsTwoRanges) {
  EmptyRangeList list;
  for (std::uint64_t i = 1; i <= 100; ++i) list.Insert({Key(100 - i), Key(100), i});
  EXPECT_EQ(list.size(), 2u);
  std::string begin;
  ASSERT_TRUE(list.BeginBefore(Key(100), 99, begin));
  EXPECT_EQ(begin, Key(1));
}

TEST(EmptyRangeListTest, OverlappingSnapshotsKeepSkippingMostOfAQueue) {
  constexpr Seqno kAge = 10;
  EmptyRangeList list;
  for (Seqno now = 1; now < 200; ++now) {
    const Seqno oldest = now - std::min(now, kAge);
    list.Insert({Key(now - 1), Key(now), now}, oldest);
    ASSERT_LE(list.size(), 5u);
    if (now <= 4 * kAge) continue;
    std::string end;
    ASSERT_TRUE(list.EndOf(Key(0), oldest, end)) << now;
    ASSERT_GE(end, Key(now - 3 * kAge));
  }
}

TEST(EmptyRangeListTest, ARangeIsForgottenAtItsNinthSplit) {
  EmptyRangeList list;
  list.Insert({Key(0), Key(100), 1});
  for (std::uint64_t i = 1; i <= 9; ++i) {
    list.TakeOut(Key(i));
    std::string end;
    EXPECT_EQ(list.EndOf(Key(50), 1, end), i < 9) << i;
  }
}

// Each replaced list holds about 60 KB of keys, which must count towards kRetireGatherBytes.
TEST(EmptyRangeListTest, ReplacedListsOfLongKeysAreFreedSoon) {
  EmptyRangeList list;
  for (std::uint64_t i = 0; i < 30; ++i) list.Insert({LongKey(2 * i), LongKey(2 * i + 1), 1});
  DrainRetired();
  for (std::uint64_t i = 100; i < 130; ++i) {
    list.Insert({LongKey(i), LongKey(i + 1), i});
    ASSERT_LE(RetiredCount() * 60'000, kRetireGatherBytes);
  }
  for (int i = 0; i < 30; ++i) {
    list.ForgetUpTo(0);
    ASSERT_LE(RetiredCount() * 60'000, kRetireGatherBytes);
  }
}

// The keys are long, so that replaced lists are freed after only a few changes.
TEST(EmptyRangeListTest, AReaderKeepsItsListWhileTheWriterReplacesIt) {
  constexpr std::uint64_t kRanges = 20;
  EmptyRangeList list;
  // The gaps keep the ranges from being joined, so that each list is large.
  for (std::uint64_t i = 0; i < kRanges; ++i) list.Insert({LongKey(2 * i), LongKey(2 * i + 1), 1});
  std::atomic<bool> done = false;
  std::thread reader([&] {
    const std::string first = LongKey(0);
    const std::string last = LongKey(1);
    for (std::string end; !done;) ASSERT_TRUE(list.EndOf(first, 1, end) && end == last);
  });
  for (std::uint64_t i = 100; i < 5000; ++i) {
    list.Insert({Key(i), Key(i + 1), i});
    if (i % 100 == 0) list.ForgetUpTo(0);
  }
  done = true;
  reader.join();
}

}  // namespace
}  // namespace beachdb::empty_range_list_test
