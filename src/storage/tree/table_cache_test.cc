// Tests how the table cache chooses between resident and partitioned tables.
#include "tree/table_cache.h"

#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/epoch.h"
#include "format/file_names.h"
#include "sstable/table_test_util.h"
#include "tests/support/memory_file_system.h"

namespace beachdb::table_cache_test {
namespace {

// Each table takes about 13 KB when it is resident, so the cache has memory for four of them.
class TableCacheTest : public testing::Test {
 protected:
  static constexpr std::size_t kMemoryMax = 56u << 10;

  ~TableCacheTest() override {
    slots_.clear();
    DrainRetired();
    executor_.reset();
  }

  // Adds `count` tables without opening them. `keys` is the number of keys that the manifest lists.
  void Add(int count, std::uint64_t keys = 1500) {
    std::vector<test::TestEntry> entries;
    for (int i = 0; i < 1500; ++i) {
      entries.push_back({fmt::format("{:04}", i), PackTrailer(1, Kind::kPut), ""});
    }
    const auto built = test::BuildTable(entries, {.filter_bits_per_key = 64});
    for (int i = 0; i < count; ++i) {
      FileMetadata file;
      file.number = ++number_;
      file.size = built->bytes->size();
      file.entries = file.distinct_keys = keys;
      file.origin = FileOrigin{.identity = test::TestIdentity()};
      ASSERT_TRUE(fs_.WriteFileSynced("/" + TableName(file.number), *built->bytes).ok());
      slots_.push_back(tables_.SlotOf(std::make_shared<const FileMetadata>(file)));
    }
  }

  // Opens every table, and returns a letter for the form of each.
  std::string OpenAll() {
    std::string forms;
    for (const TableRef& slot : slots_) {
      forms += slot->Open().value()->form() == IndexForm::kResident ? 'R' : 'P';
    }
    EXPECT_LE(tables_.memory_usage(), kMemoryMax);
    return forms;
  }

  MemoryFileSystem fs_;
  BlockCache blocks_{1u << 20};
  Logger log_{{}};
  std::unique_ptr<Executor> executor_ = MakeThreadExecutor(1).value();
  TableCache tables_{fs_,
                     "/",
                     {},
                     blocks_,
                     kMemoryMax,
                     [](const FileMetadata&) {},
                     IoMode::kBuffered,
                     log_,
                     *executor_,
                     {.filter_bits_per_key = 64}};
  std::uint64_t number_ = 0;
  std::vector<TableRef> slots_;
};

TEST_F(TableCacheTest, ALargeDatabaseNeverLoadsAWholeIndex) {
  Add(8);
  EXPECT_EQ(OpenAll(), "PPPPPPPP");
  EXPECT_EQ(tables_.open_tables(), 8u);
}

TEST_F(TableCacheTest, TheFormFollowsTheSizeOfTheDatabase) {
  Add(4);
  EXPECT_EQ(OpenAll(), "RRRR");
  const std::shared_ptr<Table> in_use = slots_[0]->Open().value();
  Add(1);
  ASSERT_TRUE(slots_.back()->Open().ok());
  EXPECT_EQ(OpenAll(), "PPPPP");
  TableHit hit;
  EXPECT_TRUE(in_use->Get("0007", kMaxSeqno, true, &hit).value());

  slots_.resize(3);
  Add(1);
  EXPECT_EQ(OpenAll(), "PPPP") << "just below the limit, the form does not change back";

  slots_[0]->MarkObsolete();
  slots_[1]->MarkObsolete();
  Add(1);
  ASSERT_TRUE(slots_.back()->Open().ok());
  slots_.erase(slots_.begin(), slots_.begin() + 2);
  EXPECT_EQ(OpenAll(), "RRR");
}

TEST_F(TableCacheTest, OpeningATableCorrectsItsEstimate) {
  Add(8, 1);
  EXPECT_EQ(OpenAll().front(), 'R');
  EXPECT_EQ(OpenAll(), "PPPPPPPP");
}

}  // namespace
}  // namespace beachdb::table_cache_test
