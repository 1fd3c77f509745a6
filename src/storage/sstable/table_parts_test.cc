// Tests what partitioned tables read, and how much memory they use. table_test.cc and
// table_damage_test.cc check their results against a model and under corruption.
#include "sstable/table_parts.h"

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/random.h"
#include "sstable/table_iterator.h"
#include "sstable/table_probe.h"
#include "sstable/table_test_util.h"
#include "tests/support/memory_file_system.h"

namespace beachdb::table_parts_test {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t kKeys = 16'000;

// The table holds the keys with even numbers.
std::string KeyOf(std::uint64_t number) { return fmt::format("{:016}", number); }
std::string ValueOf(std::uint64_t number) { return fmt::format("{:0100}", number); }

class TablePartsTest : public testing::Test {
 protected:
  // Returns a table of 2 MB with the default options. It has 3 index parts and 5 filter parts.
  static const test::BuiltTable& Built() {
    static const test::BuiltTable kBuilt = [] {
      std::vector<test::TestEntry> entries;
      for (std::uint64_t i = 0; i < 2 * kKeys; i += 2) {
        entries.push_back({KeyOf(i), PackTrailer(1, Kind::kPut), ValueOf(i)});
      }
      return test::BuildTable(entries).value();
    }();
    return kBuilt;
  }

  // Opens the table once more. The cache treats each Table object as a different table.
  Table& Open(IndexForm form = IndexForm::kPartitioned) {
    auto file = std::make_unique<test::MemoryFile>(bytes_);
    file_ = file.get();
    auto table = Table::Open(std::move(file), test::TestIdentity(), 0, cache_, nullptr, 0, form);
    return *tables_.emplace_back(std::move(table).value());
  }

  // Looks up a key as the engine does, and returns whether the result is correct.
  static bool Get(Table& table, std::uint64_t number) {
    const std::string key = KeyOf(number);
    const EpochGuard guard;
    TableHit hit;
    const bool found =
        table.MayContain(Hash64(key)) && table.Get(key, kMaxSeqno, true, &hit).value();
    return number % 2 == 0 ? found && hit.value == ValueOf(number) : !found;
  }

  // Returns the number of reads of the table that was opened last, since the previous call.
  std::uint64_t Reads() { return file_->reads.exchange(0); }

  const std::uint64_t seed_ = test::TestSeed(48);
  const testing::ScopedTrace trace_{__FILE__, __LINE__, fmt::format("BEACHDB_SEED={}", seed_)};
  Random random_{seed_};
  std::shared_ptr<std::string> bytes_ = std::make_shared<std::string>(*Built().bytes);
  BlockCache cache_{320u << 10};
  test::MemoryFile* file_ = nullptr;
  std::vector<std::shared_ptr<Table>> tables_;
};

TEST_F(TablePartsTest, OpenReadsNeitherTheIndexNorTheFilter) {
  const Table& table = Open();
  EXPECT_EQ(table.form(), IndexForm::kPartitioned);
  EXPECT_EQ(Reads(), 3u);
  EXPECT_LT(file_->bytes_read, 1000u);
  const Table& resident = Open(IndexForm::kResident);
  EXPECT_EQ(Reads(), 3u);
  EXPECT_GT(file_->bytes_read, 30'000u);
  EXPECT_LT(table.memory_usage(), resident.memory_usage() / 16);
  const auto actual = static_cast<double>(resident.memory_usage());
  EXPECT_NEAR(static_cast<double>(table.ResidentMemory()), actual, actual / 16);
}

// This is a scaled-down database: the resident indexes and filters would take more than three times
// the budget, and the data takes 200 times the budget.
TEST_F(TablePartsTest, TheBudgetHoldsAndAGetNeedsOneRead) {
  std::vector<test::MemoryFile*> files;
  std::size_t resident = 0;
  while (tables_.size() < 32) {
    resident += Open().ResidentMemory();
    files.push_back(file_);
  }
  ASSERT_GT(resident, 3 * cache_.budget());
  constexpr std::uint64_t kGets = 1000;
  std::uint64_t reads = 0;
  for (int round = 0; round < 2; ++round) {  // the first round fills the cache
    for (std::uint64_t i = 0; i < kGets; ++i) {
      ASSERT_TRUE(Get(*tables_[random_.Uniform(tables_.size())], 2 * random_.Uniform(kKeys)));
      ASSERT_LE(cache_.block_bytes() + cache_.charged_bytes(), cache_.budget());
    }
    reads = 0;
    for (test::MemoryFile* file : files) reads += file->reads.exchange(0);
  }
  EXPECT_LE(reads, kGets + kGets / 20);
}

TEST_F(TablePartsTest, TheFilterIsReadOnlyIfLookupsMissTheTable) {
  Table& table = Open();
  const TableParts& parts = *table.blocks().parts();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Get(table, 2 * random_.Uniform(kKeys)));
  for (std::uint64_t i = 0; i < 100; ++i) {
    ASSERT_EQ(parts.AskCachedFilter(Hash64(KeyOf(i))), FilterAnswer::kUnknown);
  }
  Reads();
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(Get(table, 2 * random_.Uniform(kKeys) + 1));
  EXPECT_LT(Reads(), 40u) << "9 blocks to learn, 5 filter parts, and about 5 false positives";
}

TEST_F(TablePartsTest, ALookupReportsWhatTheFilterSaid) {
  Table& table = Open();
  TableHit hit;
  ASSERT_FALSE(table.Get(KeyOf(1), kMaxSeqno, true, &hit).value());
  EXPECT_EQ(hit.filter, FilterAnswer::kUnknown);
  Reads();
  ASSERT_FALSE(table.Get(KeyOf(1001), kMaxSeqno, true, &hit).value());
  EXPECT_EQ(hit.filter, FilterAnswer::kAbsent);
  EXPECT_EQ(Reads(), 1u);
}

TEST_F(TablePartsTest, MemoryOnlyReadsNeverWaitForAPart) {
  Table& table = Open();
  Reads();
  const std::string key = KeyOf(2000);
  TableHit hit;
  TableIterator it(table, ScanKind::kReadInMemory);
  it.Seek(key, UINT64_MAX);
  EXPECT_FALSE(it.Valid());
  EXPECT_EQ(it.status().ToString(), ScanNotInMemory().ToString());
  EXPECT_EQ(table.GetFromPageCache(kNoBlock, key, kMaxSeqno, true, &hit),
            Table::Answer::kNotCached);
  file_->page_cache = bytes_;
  EXPECT_EQ(table.GetFromPageCache(kNoBlock, key, kMaxSeqno, true, &hit), Table::Answer::kFound);
  it.Seek(KeyOf(30'000), UINT64_MAX);
  ASSERT_TRUE(it.Valid());
  EXPECT_EQ(it.value(), ValueOf(30'000));
  EXPECT_EQ(Reads(), 0u);
}

TEST_F(TablePartsTest, APartThatIsStaleInThePageCacheIsReadAgain) {
  Table& table = Open();
  file_->page_cache = std::make_shared<std::string>(bytes_->size(), '\0');
  EXPECT_TRUE(Get(table, 2000));
}

TEST_F(TablePartsTest, PartsCountAgainstALoadLimit) {
  Table& table = Open();
  Reads();
  TableHit hit;
  LoadLimit limit{.bytes_max = 1000};
  const auto get = [&] {
    return table.GetFromFile(kNoBlock, KeyOf(0), kMaxSeqno, true, &hit, NoBlockNotes(), &limit);
  };
  EXPECT_EQ(get().error().code(), Code::kBusy);
  EXPECT_EQ(Reads(), 0u);
  limit.bytes_max = 10'000;
  EXPECT_TRUE(get().value());
  EXPECT_GT(limit.bytes_loaded, 7000u) << "an index part and a data block";
}

TEST_F(TablePartsTest, ALookupMayContinueOnATableThatWasReopenedAsResident) {
  std::uint32_t number = 0;
  TableHit hit;
  {
    const EpochGuard guard;
    ASSERT_EQ(Open().GetCached(KeyOf(2000), kMaxSeqno, &hit, &number), Table::Answer::kNotCached);
  }
  Table& resident = Open(IndexForm::kResident);
  ASSERT_TRUE(resident.GetFromFile(number, KeyOf(2000), kMaxSeqno, true, &hit).value());
  EXPECT_EQ(hit.value, ValueOf(2000));
}

TEST_F(TablePartsTest, AProbeBatchesItsReadOnceThePartIsCached) {
  Table& table = Open();
  const std::string key = KeyOf(2000);
  const EpochGuard guard;
  TableProbe probe;
  ASSERT_FALSE(probe.Aim(table, key, Hash64(key), kMaxSeqno));
  ASSERT_TRUE(Get(table, 0));
  ASSERT_TRUE(probe.Aim(table, key, Hash64(key), kMaxSeqno));
  ASSERT_FALSE(probe.AskForBlock());
  MemoryFileSystem fs;
  BlockBatch batch(fs, true);
  probe.Miss(batch);
  batch.Read();
  ASSERT_TRUE(probe.Take(batch).ok());
  probe.AskForEntry();
  TableHit hit;
  ASSERT_TRUE(probe.Finish(&hit));
  EXPECT_EQ(hit.value, ValueOf(2000));
}

TEST_F(TablePartsTest, ACompactionReadsLargePiecesAndCachesNothing) {
  TableIterator it(Open(), ScanKind::kCompact);
  Reads();
  std::uint64_t entries = 0;
  for (it.SeekToFirst(); it.Valid(); it.Next()) ++entries;
  EXPECT_EQ(entries, kKeys);
  EXPECT_LE(Reads(), 9u) << "each of the 3 index parts, and two pieces per part";
  EXPECT_EQ(cache_.block_bytes(), 0u);
}

TEST_F(TablePartsTest, BothFormsAgreeOnPositions) {
  Table& resident = Open(IndexForm::kResident);
  Table& table = Open();
  IndexCursor whole(resident.blocks());
  IndexCursor parts(table.blocks());
  for (int i = 0; i < 100; ++i) {
    const auto number = static_cast<std::uint32_t>(random_.Uniform(table.blocks().size()));
    const BlockHandle handle = whole.AtNumber(number, {})->handle;
    for (const std::uint64_t offset : {handle.offset, handle.end() - 1}) {
      ASSERT_EQ(whole.AtOffset(offset, {})->number, number);
      ASSERT_EQ(parts.AtOffset(offset, {})->handle, handle);
    }
    const std::string end = KeyOf(random_.Uniform(3 * kKeys));
    ASSERT_LT(resident.BytesBetween("", end) - table.BytesBetween("", end), 1u << 20);
  }
}

TEST_F(TablePartsTest, ADamagedPartFailsOnlyTheLookupsThatNeedIt) {
  Table& table = Open();
  const PartDirectory& directory = table.blocks().parts()->directory();
  const std::uint64_t offset = directory.index_extent(0).offset;
  (*bytes_)[offset + 9] ^= 1;
  TableHit hit;
  const auto found = table.Get(KeyOf(0), kMaxSeqno, true, &hit);
  ASSERT_FALSE(found.ok());
  EXPECT_EQ(found.error().code(), Code::kCorruption);
  EXPECT_THAT(found.error().message(),
              HasSubstr(fmt::format("000007.sst: index part 0 at offset {}: checksum", offset)));
  EXPECT_TRUE(Get(table, 2 * kKeys - 2));
  (*bytes_)[offset + 9] ^= 1;
  EXPECT_TRUE(Get(table, 0)) << "the damaged part was not cached";
}

TEST_F(TablePartsTest, ConcurrentReadersSurviveEviction) {
  while (tables_.size() < 4) Open();
  const auto memtables = static_cast<std::int64_t>(cache_.budget() - (48u << 10));
  cache_.Charge(memtables);  // leaves too little memory for the parts
  std::atomic<int> wrong = 0;
  std::vector<std::thread> threads;
  for (std::uint64_t t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      Random random(seed_ + t);
      for (int i = 0; i < 300; ++i) {
        Table& table = *tables_[random.Uniform(tables_.size())];
        const std::uint64_t number = random.Uniform(random.OneIn(2) ? 200 : 2 * kKeys - 1);
        if (!Get(table, number)) ++wrong;
        TableIterator it(table, ScanKind::kRead);
        it.Seek(KeyOf(number), UINT64_MAX);
        if (!it.Valid() || it.value() != ValueOf(number + number % 2)) ++wrong;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(wrong, 0);
  EXPECT_LE(cache_.block_bytes() + cache_.charged_bytes(), cache_.budget());
  cache_.Charge(-memtables);
}

}  // namespace
}  // namespace beachdb::table_parts_test
