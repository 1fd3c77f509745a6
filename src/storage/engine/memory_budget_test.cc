// Tests what follows Db::SetMemoryBudget, and what stays as it was at Open.
#include <cstddef>
#include <cstdint>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "sstable/part_rules.h"

namespace beachdb::memory_budget_test {
namespace {

constexpr std::size_t kMiB = 1u << 20;

std::string Key(int i) { return fmt::format("key{:06}", i); }
std::string Value(int i, std::size_t size) { return fmt::format("{:<{}}", i, size); }

void Load(Db& db, int keys, std::size_t value_size) {
  auto load = db.NewBulkLoad();
  ASSERT_TRUE(load.ok()) << load.error().ToString();
  for (int i = 0; i < keys; ++i) ASSERT_TRUE(load->Add(Key(i), Value(i, value_size)).ok());
  ASSERT_EQ(load->Commit().ToString(), "ok");
}

void Read(const Db& db, int keys, std::size_t value_size, int step = 1) {
  for (int i = 0; i < keys; i += step) {
    const auto value = db.Get(Key(i));
    ASSERT_TRUE(value.ok()) << value.error().ToString();
    ASSERT_EQ(*value, Value(i, value_size));
  }
}

std::uint64_t UsedBytes(const Db& db) {
  const Stats stats = db.GetStats();
  return stats.block_cache_bytes + stats.table_memory_bytes + stats.memtable_bytes;
}

class MemoryBudgetTest : public test::DbTest {
 protected:
  static constexpr int kKeys = 12'000;
  static constexpr std::size_t kValueSize = 1000;

  static Options Smallest() {
    Options options = Quiet();
    options.memory_budget = 4 * kMiB;
    options.write_buffer = 64u << 10;
    return options;
  }
  // Creates a closed database with 12 MB of data.
  void Create() {
    Db db = Open();
    Load(db, kKeys, kValueSize);
  }
  static void ExpectCacheFollows(Db& db) {
    Read(db, kKeys, kValueSize);
    for (int round = 0; round < 2; ++round) {
      ASSERT_EQ(db.SetMemoryBudget(64 * kMiB).ToString(), "ok");
      Read(db, kKeys, kValueSize);
      EXPECT_GT(db.GetStats().block_cache_bytes, 11 * kMiB);
      const auto pinned = db.GetPinned(Key(kKeys - 1));
      ASSERT_TRUE(pinned.ok() && pinned->has_value());

      ASSERT_EQ(db.SetMemoryBudget(4 * kMiB).ToString(), "ok");
      EXPECT_LE(UsedBytes(db), 4 * kMiB);
      EXPECT_GT(db.GetStats().block_cache_bytes, 2 * kMiB) << "the cache keeps what fits";
      Read(db, kKeys, kValueSize);
      EXPECT_LE(UsedBytes(db), 4 * kMiB);
      EXPECT_EQ((*pinned)->view(), Value(kKeys - 1, kValueSize));
    }
  }
};

TEST_F(MemoryBudgetTest, TheCallAcceptsWhatTheOptionAcceptsAndLastsUntilClose) {
  Options options = Quiet();
  options.memory_budget = 4 * kMiB - 1;
  const auto refused = Db::Open(directory_, options);
  ASSERT_FALSE(refused.ok());

  Db db = Open();
  const Status too_small = db.SetMemoryBudget(options.memory_budget);
  ASSERT_EQ(CodeOf(too_small), Code::kInvalidArgument);
  EXPECT_EQ(too_small.error().message(), refused.error().message());
  EXPECT_EQ(db.GetStats().memory_budget, Options().memory_budget);
  for (const std::size_t bytes : {std::size_t{SIZE_MAX}, 4 * kMiB}) {
    EXPECT_EQ(db.SetMemoryBudget(bytes).ToString(), "ok");
    EXPECT_EQ(db.GetStats().memory_budget, bytes);
  }
  ASSERT_TRUE(db.Close().ok());
  EXPECT_EQ(CodeOf(db.SetMemoryBudget(8 * kMiB)), Code::kShutDown);
  EXPECT_EQ(Open().GetStats().memory_budget, Options().memory_budget);
}

TEST_F(MemoryBudgetTest, TheBlockCacheFollows) {
  Create();
  Db db = Open(Smallest());
  ExpectCacheFollows(db);
}

TEST_F(MemoryBudgetTest, TheBlockCacheOfPartitionedTablesFollows) {
  const ScopedTinyParts tiny;
  Create();
  Db db = Open(Smallest());
  ExpectCacheFollows(db);
}

TEST_F(MemoryBudgetTest, TheBlockCacheOfAReadOnlyHandleFollows) {
  Create();
  auto db = Db::OpenReadOnly(directory_, Smallest());
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  ExpectCacheFollows(*db);
}

TEST_F(MemoryBudgetTest, IndexesAndFiltersAreResidentOnlyWhileTheyFit) {
  constexpr int kManyKeys = 350'000;
  Options options = Quiet();
  options.filter_bits_per_key = 64;  // The filters take 2.8 MB.
  Db db = Open(options);
  Load(db, kManyKeys, 8);
  for (int round = 0; round < 2; ++round) {
    Read(db, kManyKeys, 8, 997);
    EXPECT_GT(db.GetStats().table_memory_bytes, 2 * kMiB);
    ASSERT_TRUE(db.SetMemoryBudget(4 * kMiB).ok());
    EXPECT_LT(db.GetStats().table_memory_bytes, kMiB);
    Read(db, kManyKeys, 8, 997);
    EXPECT_LT(db.GetStats().table_memory_bytes, kMiB);
    ASSERT_TRUE(db.SetMemoryBudget(64 * kMiB).ok());
  }
}

TEST_F(MemoryBudgetTest, ThePagesOfFlushedMemTablesDoNotDisplaceAReducedCache) {
  Db db = Open();
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_TRUE(db.Put(Key(i), Value(i, kValueSize), {.durability = Durability::kBuffered}).ok());
  }
  ASSERT_TRUE(db.Flush().ok());
  without_timers_.AwaitIdle();
  ASSERT_TRUE(db.SetMemoryBudget(6 * kMiB).ok());
  Read(db, kKeys, kValueSize);
  EXPECT_GT(db.GetStats().block_cache_bytes, kMiB);
}

TEST_F(MemoryBudgetTest, ANewBulkLoadFollows) {
  Db db = Open();
  const IdleWorld::CompactionPause pause(without_timers_);
  ASSERT_TRUE(db.SetMemoryBudget(4 * kMiB).ok());
  Load(db, 4000, kValueSize);
  EXPECT_GE(db.GetStats().tables.size(), 7u) << "each buffer of 512 KiB becomes a table";
}

TEST_F(MemoryBudgetTest, TheWriteBufferStaysAsAtOpen) {
  Options options = Quiet();
  options.memory_budget = 16 * kMiB;
  Db db = Open(options);
  for (const std::size_t bytes : {4 * kMiB, 256 * kMiB}) {
    ASSERT_TRUE(db.SetMemoryBudget(bytes).ok());
    ASSERT_TRUE(db.Put("conch", "spiral").ok());
    ASSERT_TRUE(db.Flush().ok());
    EXPECT_EQ(db.MemTables().front().bytes_max, 2 * kMiB);
  }
}

}  // namespace
}  // namespace beachdb::memory_budget_test
