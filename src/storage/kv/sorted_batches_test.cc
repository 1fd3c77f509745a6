#include "kv/sorted_batches.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/write_batch.h"
#include "kv/vector_iterator_test_util.h"

namespace beachdb::sorted_batches_test {
namespace {

std::vector<Entry> Walk(SortedBatches& batches) {
  std::vector<Entry> entries;
  for (batches.SeekToFirst(); batches.Valid(); batches.Next()) {
    entries.push_back(
        {std::string(batches.user_key()), batches.trailer(), std::string(batches.value())});
  }
  return entries;
}

// Returns a random key. Many of the keys are equal, are prefixes of each other, or differ only near
// their end. They contain zero bytes, because the sort pads short keys with zeros.
std::string RandomKey(Random& random, const std::string& common) {
  std::string key = common;
  if (random.OneIn(3)) key += "0123456789";
  for (std::uint64_t more = 1 + random.Uniform(4); more > 0; --more) {
    key.push_back(static_cast<char>(random.Uniform(3) * 100));
  }
  return key;
}

TEST(SortedBatchesTest, EntriesComeInInternalKeyOrder) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const std::string common(random.Uniform(20), 'k');
    std::vector<WriteBatch> made(1 + random.Uniform(20));
    SortedBatches batches;
    std::vector<Entry> expected;
    Seqno seqno = random.Uniform(1000);
    for (WriteBatch& batch : made) {
      const Seqno first = seqno += 1 + random.Uniform(3);
      for (std::uint64_t more = 1 + random.Uniform(10); more > 0; --more, ++seqno) {
        const std::string key = RandomKey(random, common);
        if (random.OneIn(4)) {
          ASSERT_TRUE(batch.Delete(key).ok());
          expected.push_back({key, PackTrailer(seqno, Kind::kDelete), ""});
        } else {
          const std::string value = "value " + std::to_string(seqno);
          ASSERT_TRUE(batch.Put(key, value).ok());
          expected.push_back({key, PackTrailer(seqno, Kind::kPut), value});
        }
      }
      batches.Add(batch.bytes(), first);
    }
    batches.Sort();
    std::sort(expected.begin(), expected.end(), EntryBefore);
    ASSERT_EQ(Walk(batches), expected);
    ASSERT_EQ(Walk(batches), expected) << "again from the first";
  }
}

TEST(SortedBatchesTest, GuardsAndRangesAreNoEntriesButTakeTheirSeqno) {
  WriteBatch batch;
  ASSERT_TRUE(batch.RequireAbsent("conch").ok());
  ASSERT_TRUE(batch.DeleteRange("a", "c").ok());
  ASSERT_TRUE(batch.Put("conch", "spiral").ok());
  SortedBatches batches;
  batches.Add(batch.bytes(), 7);
  batches.Sort();
  EXPECT_EQ(Walk(batches), (std::vector<Entry>{{"conch", PackTrailer(9, Kind::kPut), "spiral"}}));
  ASSERT_EQ(batches.ranges().size(), 1u);
  EXPECT_EQ(batches.ranges()[0].begin, "a");
  EXPECT_EQ(batches.ranges()[0].end, "c");
  EXPECT_EQ(batches.ranges()[0].seqno, 8u);
}

TEST(SortedBatchesTest, NothingInIsNothingOut) {
  SortedBatches batches;
  batches.Sort();
  EXPECT_TRUE(Walk(batches).empty());
}

}  // namespace
}  // namespace beachdb::sorted_batches_test
