// Tests the accuracy that docs/guides/library-features.md states for Db::EstimateRange.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "sstable/part_rules.h"
#include "tests/support/test_world.h"

namespace beachdb::test {
namespace {

class RangeEstimateTest : public testing::Test {
 protected:
  enum class Keys : std::uint8_t { kSequential, kRandom, kSkewed };

  static Db OpenUncompressed(MemTableKind memtable = MemTableKind::kRadixTree) {
    Options options;
    options.memtable = memtable;
    options.compression = options.bottom_compression = Compression::kNone;
    options.log = [](LogLevel, std::string_view) {};
    return *Db::OpenInMemory(options);
  }

  // Writes `count` keys, with values of 0.5 to 1.5 times `value_bytes`.
  void Fill(Db& db, Keys kind, std::size_t count, std::size_t value_bytes) {
    keys_.clear();
    WriteBatch batch;
    for (std::size_t i = 0; i < count; ++i) {
      std::string key = std::to_string(kind == Keys::kRandom ? random_.Next() : 1'000'000 + i);
      // A few tenants have most of the keys.
      if (kind == Keys::kSkewed) key = std::to_string(500 / (1 + random_.Uniform(500))) + "/" + key;
      const std::string value(value_bytes / 2 + random_.Uniform(value_bytes), 'v');
      ASSERT_TRUE(batch.Put(key, value).ok());
      keys_.push_back(key);
    }
    ASSERT_TRUE(db.Write(batch).ok());
    std::sort(keys_.begin(), keys_.end());
  }

  // Checks random ranges of several sizes. The bytes of a range must be its share of the total.
  void ExpectAccuracy(const Db& db, double tolerance, std::size_t exact_max) {
    const RangeEstimate all = *db.EstimateRange();
    const auto count = static_cast<double>(keys_.size());
    EXPECT_NEAR(static_cast<double>(all.keys), count, tolerance * count) << "seed " << seed_;
    for (std::size_t size = 1; size < keys_.size(); size = 3 * size + 1) {
      SCOPED_TRACE(std::to_string(size) + " keys, seed " + std::to_string(seed_));
      const std::size_t first = random_.Uniform(keys_.size() - size);
      const RangeEstimate range = *db.EstimateRange(keys_[first], keys_[first + size]);
      const auto keys = static_cast<double>(size);
      EXPECT_NEAR(static_cast<double>(range.keys), keys, size <= exact_max ? 0 : tolerance * keys);
      const double bytes = static_cast<double>(all.bytes) * keys / count;
      EXPECT_NEAR(static_cast<double>(range.bytes), bytes, (size < 100 ? 1 : tolerance) * bytes);
    }
  }

  const std::uint64_t seed_ = SeedFromEnvironment(1);
  Random random_{seed_};
  std::vector<std::string> keys_;
};

TEST_F(RangeEstimateTest, MemTablesAreWithinAFifthAndTablesWithinATenth) {
  for (const Keys kind : {Keys::kSequential, Keys::kRandom, Keys::kSkewed}) {
    SCOPED_TRACE(static_cast<int>(kind));
    Db db = OpenUncompressed();
    Fill(db, kind, 12'000, 60);
    ExpectAccuracy(db, 0.2, 1000);
    ASSERT_TRUE(db.Flush().ok());
    ExpectAccuracy(db, 0.1, 200);
    EXPECT_EQ(db.EstimateRange()->keys, keys_.size());
    EXPECT_EQ(db.EstimateRange()->bytes, db.GetStats().tables.at(0).bytes);
  }
}

TEST_F(RangeEstimateTest, ARangeIncludesItsStartButNotItsEndAtBothEndsOfATable) {
  Db db = OpenUncompressed();
  ASSERT_TRUE(BatchBuilder().Put("b", "1").Put("d", "1").WriteTo(db).ok() && db.Flush().ok());
  EXPECT_EQ(db.EstimateRange("a", "b")->keys, 0u);
  EXPECT_EQ(db.EstimateRange("b", "d")->keys, 1u);
  EXPECT_EQ(db.EstimateRange("d", "e")->keys, 1u);
}

TEST_F(RangeEstimateTest, ASkipListIsWithinAFifth) {
  Db db = OpenUncompressed(MemTableKind::kSkipList);
  Fill(db, Keys::kSequential, 6000, 60);
  ExpectAccuracy(db, 0.2, 1000);
}

TEST_F(RangeEstimateTest, APartitionedIndexIsAsAccurate) {
  const ScopedTinyParts tiny;
  Db db = OpenUncompressed();
  Fill(db, Keys::kSequential, 6000, 60);
  ASSERT_TRUE(db.Flush().ok());
  ExpectAccuracy(db, 0.1, 200);
}

TEST_F(RangeEstimateTest, ValueTablesCount) {
  Db db = OpenUncompressed();
  Fill(db, Keys::kSequential, 500, 6000);
  ASSERT_TRUE(db.Flush().ok());
  EXPECT_LT(db.GetStats().tables.at(0).bytes, 1'500'000u) << "the values must be separated";
  EXPECT_NEAR(static_cast<double>(db.EstimateRange()->bytes), 3e6, 3e5);
  ExpectAccuracy(db, 0.1, 4);
}

TEST_F(RangeEstimateTest, OldVersionsCountUntilACompactionRemovesThem) {
  Db db = OpenUncompressed();
  ASSERT_TRUE(BatchBuilder().Put("a", "0").Put("a", "1").Put("b", "1").WriteTo(db).ok());
  EXPECT_EQ(db.EstimateRange()->keys, 2u);
  ASSERT_TRUE(db.Flush().ok() && db.Put("a", "2").ok() && db.Delete("b").ok());
  EXPECT_EQ(db.EstimateRange()->keys, 3u);
  ASSERT_TRUE(db.CompactRange().ok());
  EXPECT_EQ(db.EstimateRange()->keys, 1u);
  EXPECT_EQ(db.EstimateRange("", "a")->bytes + db.EstimateRange("a", "a")->bytes, 0u);
  EXPECT_EQ(db.EstimateRange("b")->keys, 0u);
  EXPECT_FALSE(db.EstimateRange("b", "a").ok());
}

}  // namespace
}  // namespace beachdb::test
