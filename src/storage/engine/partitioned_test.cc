// Tests the engine's read paths on tables whose index and filter are partitioned.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/explain.h"
#include "engine/db_test_util.h"
#include "sstable/part_rules.h"

namespace beachdb::partitioned_test {
namespace {

class PartitionedTest : public test::DbTest {
 protected:
  static constexpr int kNumbers = 2000;

  static std::string Key(int i) { return fmt::format("key{:05}", i); }

  // Returns a database with an empty cache and one table, which has the keys with even numbers.
  Db OpenFilled() {
    Options options = Quiet();
    options.block_size = 256;
    {
      Db db = Open(options);
      WriteBatch batch;
      for (int i = 0; i < kNumbers; i += 2) EXPECT_TRUE(batch.Put(Key(i), Key(i)).ok());
      EXPECT_TRUE(db.Write(batch).ok());
      EXPECT_TRUE(db.CompactRange().ok());
    }
    return Open(options);
  }

  ScopedTinyParts tiny_;
};

TEST_F(PartitionedTest, ExplainAndTheStatisticsCreditTheFilterOnlyIfItWasUsed) {
  const Db db = OpenFilled();
  const auto explain = [&](int i) { return db.Explain(Key(i))->levels.back().tables.at(0); };
  const ExplainedTable unfiltered = explain(1);
  EXPECT_EQ(unfiltered.finding, Finding::kAbsent);
  EXPECT_TRUE(unfiltered.block.has_value());
  const ExplainedTable filtered = explain(1001);
  EXPECT_EQ(filtered.finding, Finding::kFilter);
  EXPECT_FALSE(filtered.block.has_value());
  EXPECT_EQ(db.GetStats().filter_negatives, 1u);
  EXPECT_EQ(db.GetStats().filter_false_positives, 0u);
  EXPECT_FALSE(explain(1500).block.value().cached);
  EXPECT_TRUE(explain(1500).block.value().cached);
}

TEST_F(PartitionedTest, MultiGetAloneLoadsTheFilterOnceItsKeysAreAbsent) {
  const Db db = OpenFilled();
  for (const int first : {0, 1}) {
    std::vector<std::string> keys;
    for (int i = 0; i < 200; ++i) keys.push_back(Key((2 * i * 37 + first) % (kNumbers - 2)));
    const std::vector<std::string_view> views(keys.begin(), keys.end());
    const auto values = db.MultiGet(views, {.fill_cache = false});
    ASSERT_TRUE(values.ok()) << values.error().ToString();
    for (std::size_t i = 0; i < keys.size(); ++i) {
      ASSERT_EQ((*values)[i], first == 0 ? std::optional(keys[i]) : std::nullopt) << keys[i];
    }
  }
  EXPECT_GT(db.GetStats().filter_negatives, 170u);
}

}  // namespace
}  // namespace beachdb::partitioned_test
