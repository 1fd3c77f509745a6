// Tests which operations read from the file, and which blocks they leave in the cache.
#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/epoch.h"
#include "base/random.h"
#include "sstable/table.h"
#include "sstable/table_iterator.h"
#include "sstable/table_test_util.h"

namespace beachdb::table_io_test {
namespace {

class TableIoTest : public testing::Test {
 protected:
  TableIoTest() {
    for (int i = 100'000; i < 120'000; ++i) {
      entries_.push_back({"k" + std::to_string(i), PackTrailer(1, Kind::kPut),
                          std::string(90, static_cast<char>(i))});
    }
    auto built = test::BuildTable(entries_);
    EXPECT_TRUE(built.ok());
    bytes_ = built->bytes;
  }

  void Open(std::size_t budget) {
    table_.reset();
    cache_ = std::make_unique<BlockCache>(budget);
    auto file = std::make_unique<test::MemoryFile>(bytes_);
    file_ = file.get();
    auto table =
        Table::Open(std::move(file), test::TestIdentity(), bytes_->size(), *cache_, &counters_);
    ASSERT_TRUE(table.ok()) << table.error().ToString();
    table_ = *std::move(table);
    file_->reads = 0;
  }

  void Walk(ScanKind kind, bool forward) {
    TableIterator it(*table_, kind);
    std::size_t seen = 0;
    if (forward) {
      for (it.SeekToFirst(); it.Valid(); it.Next()) ++seen;
    } else {
      for (it.SeekToLast(); it.Valid(); it.Prev()) ++seen;
    }
    EXPECT_EQ(seen, entries_.size());
  }

  bool Get(const std::string& key, bool fill_cache) {
    const EpochGuard guard;
    TableHit hit;
    const auto found = table_->Get(key, kMaxSeqno, fill_cache, &hit);
    return found.ok() && *found;
  }

  std::vector<test::TestEntry> entries_;
  std::shared_ptr<std::string> bytes_;
  TableCounters counters_;
  std::unique_ptr<BlockCache> cache_;
  test::MemoryFile* file_ = nullptr;
  std::unique_ptr<Table> table_;
};

TEST_F(TableIoTest, ABlockIsReadOnceAndThenFoundInTheCache) {
  Open(64u << 20);
  EXPECT_TRUE(Get("k100000", true));
  EXPECT_EQ(file_->reads, 1u);
  EXPECT_GE(counters_.blocks_read, 1u);
  EXPECT_TRUE(Get("k100001", true));
  EXPECT_EQ(file_->reads, 1u);
  EXPECT_EQ(cache_->hits(), 1u);
}

TEST_F(TableIoTest, ACacheWithRoomTakesTheNeighboursOfAMissToo) {
  const auto reads_of_all = [&] {
    for (const test::TestEntry& entry : entries_) EXPECT_TRUE(Get(entry.key, true));
    return file_->reads.load();
  };
  Open(64u << 20);
  const std::uint64_t blocks = table_->properties().data_blocks;
  EXPECT_LE(reads_of_all(), blocks / 8 + 1);
  EXPECT_EQ(counters_.blocks_read, blocks);
  Open(1u << 18);  // too small to load neighbouring blocks
  EXPECT_GE(reads_of_all(), blocks);
}

TEST_F(TableIoTest, ADamagedNeighbourDoesNotKeepABlockFromItsReader) {
  (*bytes_)[kFileHeaderSize + 100] ^= 1;  // in the first block
  Open(64u << 20);
  EXPECT_FALSE(Get("k100000", true));
  EXPECT_TRUE(Get("k100100", true));
  EXPECT_FALSE(Get("k100000", true)) << "it is not cached";
}

TEST_F(TableIoTest, WithoutFillTheCacheStaysAsItWas) {
  Open(64u << 20);
  EXPECT_TRUE(Get("k100000", false));
  Walk(ScanKind::kNoFill, true);
  Walk(ScanKind::kCompact, true);
  EXPECT_EQ(cache_->block_bytes(), 0u);
}

TEST_F(TableIoTest, LongWalksReadInLargePiecesBothWays) {
  const std::uint64_t mib = bytes_->size() >> 20;
  Open(64u << 20);
  for (const bool forward : {true, false}) {
    file_->reads = 0;
    Walk(ScanKind::kCompact, forward);
    EXPECT_LE(file_->reads, 2 * mib + 2) << forward;
    file_->reads = 0;
    Walk(ScanKind::kNoFill, forward);
    EXPECT_LE(file_->reads, 4 * mib + 12) << forward;
  }
  Walk(ScanKind::kRead, true);
  file_->reads = 0;
  Walk(ScanKind::kRead, false);
  EXPECT_EQ(file_->reads, 0u) << "the walk before has filled the cache";
}

TEST_F(TableIoTest, ALongWalkReadsWhatTheCacheLacksTogetherUnlessItLiesFarApart) {
  const struct {
    const char* lacks;
    std::size_t one_in;  // one in this many blocks (of about 40 entries) is uncached
    std::uint64_t most_reads;
    std::uint64_t most_bytes;
  } kCases[] = {{"every fifth block", 5, 4 * (bytes_->size() >> 20) + 12, bytes_->size()},
                {"every hundredth block", 100, 12, 12 * 4200}};
  for (const auto& c : kCases) {
    for (const bool forward : {true, false}) {
      SCOPED_TRACE(c.lacks + std::string(forward ? ", forward" : ", backward"));
      Open(64u << 20);
      TableIterator seeks(*table_, ScanKind::kRead);  // each seek reads and caches one block
      for (std::size_t i = 0; i < entries_.size(); ++i) {
        if (i / 40 % c.one_in != 0) seeks.Seek(entries_[i].key, UINT64_MAX);
      }
      file_->reads = 0;
      counters_.bytes_read = 0;
      Walk(ScanKind::kRead, forward);
      EXPECT_GT(file_->reads, 0u);
      EXPECT_LE(file_->reads, c.most_reads);
      EXPECT_LE(counters_.bytes_read, c.most_bytes);
    }
  }
}

TEST_F(TableIoTest, AFullCacheTakesFewOfTheBlocksThatThePageCacheHoldsAnyway) {
  Open(1u << 20);  // holds half of the table
  const auto key = [](int block) { return "k" + std::to_string(100'000 + 40 * block); };
  for (int block = 0; block < 300; ++block) EXPECT_TRUE(Get(key(block), true));
  int taken = 0;
  constexpr int kBlocks = 100;
  for (int block = 400; block < 400 + kBlocks; ++block) {
    EXPECT_TRUE(Get(key(block), true));
    const std::uint64_t before = file_->reads;
    EXPECT_TRUE(Get(key(block), true));
    if (file_->reads == before) ++taken;
  }
  EXPECT_GT(taken, 0) << "what is asked for often gets in";
  EXPECT_LT(taken, kBlocks / 2) << "most are not worth the work";
  EXPECT_LE(cache_->block_bytes() + cache_->charged_bytes(), 1u << 20);
}

TEST_F(TableIoTest, AFullCacheTakesEvenFewerBlocksOfASingleEntry) {
  entries_.resize(1100);
  for (auto& entry : entries_) entry.value.assign(5000, 'v');
  bytes_ = test::BuildTable(entries_).value().bytes;
  Open(256u << 10);
  int taken = 0;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    EXPECT_TRUE(Get(entries_[i].key, true));
    const std::uint64_t before = file_->reads;
    EXPECT_TRUE(Get(entries_[i].key, false));
    if (i >= 100 && file_->reads == before) ++taken;
  }
  EXPECT_NEAR(taken, 1000 / 32, 2);
}

TEST_F(TableIoTest, AFullCacheTakesWhatThePageCacheHoldsWithoutACall) {
  const auto get = [&](int i) { return Get(entries_[static_cast<std::size_t>(i)].key, true); };
  Open(64u << 20);
  file_->page_cache = std::make_shared<std::string>(*bytes_);
  EXPECT_TRUE(get(0));
  EXPECT_EQ(file_->reads, 1u) << "a cache with room takes the neighbours, too";
  Open(1u << 18);  // too small to load neighbouring blocks
  file_->page_cache = std::make_shared<std::string>(*bytes_);
  for (int i = 0; i < 10'000; i += 1000) EXPECT_TRUE(get(i));
  Walk(ScanKind::kRead, true);
  EXPECT_LT(file_->reads, 20u) << "of the long walk";
  file_->reads = 0;
  for (char& byte : *file_->page_cache) byte ^= 1;
  for (int i = 500; i < 10'000; i += 1000) EXPECT_TRUE(get(i));
  EXPECT_EQ(file_->reads, 10u) << "what does not check out is read to be sure";
}

TEST_F(TableIoTest, ALargeBlockIsVerifiedWhileItIsCopiedFromThePageCache) {
  const std::string value(20'000, 'v');
  for (const Compression compression : {Compression::kNone, Compression::kLz4}) {
    Random random(1);
    std::string noise(16'000, '\0');  // keeps the compressed block large
    for (char& byte : noise) byte = static_cast<char>(random.Next());
    auto built = test::BuildTable({{"k", PackTrailer(1, Kind::kPut), noise + value}},
                                  {.compression = compression});
    ASSERT_TRUE(built.ok());
    bytes_ = built->bytes;
    Open(1u << 20);
    file_->page_cache = std::make_shared<std::string>(*bytes_);
    const auto get = [&] {
      TableHit hit;
      const auto found = table_->Get("k", kMaxSeqno, false, &hit);
      return found.ok() && *found && hit.value == noise + value;
    };
    EXPECT_TRUE(get());
    EXPECT_EQ(file_->copies, 1u);
    EXPECT_EQ(file_->reads, 0u);
    (*file_->page_cache)[10'000] ^= 1;
    EXPECT_TRUE(get());
    EXPECT_EQ(file_->reads, 1u) << "the damaged copy is replaced by a read";
    (*bytes_)[10'000] ^= 1;
    EXPECT_FALSE(get());
  }
}

TEST_F(TableIoTest, ALargeCacheGrowsForTheSecondSeekOfABlockButForTheFirstLongWalk) {
  Open(4 * BlockCache::kSmallBytes);
  BlockCache::Slot other{nullptr};
  cache_->Insert(other, BlockCache::Allocate(BlockCache::kSmallBytes), CachePriority::kNormal);
  for (const std::uint64_t reads : {1, 2, 2}) {
    TableIterator(*table_, ScanKind::kRead).Seek("k110010", UINT64_MAX);
    EXPECT_EQ(file_->reads, reads);
  }
  Walk(ScanKind::kRead, true);
  file_->reads = 0;
  Walk(ScanKind::kRead, true);
  EXPECT_LE(file_->reads, 3u) << "only the first blocks of the first walk were read alone";
  cache_->Evict({&other, 1});
}

TEST_F(TableIoTest, AShortWalkReadsOnlyWhatItNeeds) {
  Open(64u << 20);
  TableIterator it(*table_, ScanKind::kRead);
  it.Seek("k110000", UINT64_MAX);
  for (int i = 0; i < 10; ++i) it.Next();
  EXPECT_LE(file_->reads, 2u);
  EXPECT_LE(counters_.bytes_read, 2u * 4200);
}

TEST_F(TableIoTest, MemoryIsChargedWhileOpenAndGivenBack) {
  Open(64u << 20);
  EXPECT_EQ(cache_->charged_bytes(), table_->memory_usage());
  EXPECT_GT(table_->memory_usage(), entries_.size() * 10 / 8) << "the filter is in it";
  {
    TableIterator it(*table_, ScanKind::kCompact);
    it.SeekToFirst();
    EXPECT_GT(cache_->charged_bytes(), table_->memory_usage() + (500u << 10)) << "its piece";
    TableIterator moved(std::move(it));
    EXPECT_EQ(moved.user_key(), "k100000");
  }
  EXPECT_EQ(cache_->charged_bytes(), table_->memory_usage());
  Walk(ScanKind::kRead, true);
  table_.reset();
  EXPECT_EQ(cache_->charged_bytes(), 0u);
  EXPECT_EQ(cache_->block_bytes(), 0u);
}

TEST_F(TableIoTest, ThreadsReadTheSameTableThroughATinyCache) {
  Open(1u << 18);
  std::vector<std::thread> threads;
  for (unsigned t = 0; t < 4; ++t) {
    threads.emplace_back([this, t] {
      Random random(t);
      TableIterator it(*table_, t % 2 == 0 ? ScanKind::kRead : ScanKind::kCompact);
      for (int i = 0; i < 1500; ++i) {
        const test::TestEntry& want = entries_[random.Uniform(entries_.size())];
        {
          const EpochGuard guard;
          TableHit hit;
          const auto found = table_->Get(want.key, kMaxSeqno, random.OneIn(2), &hit);
          CHECK(found.ok() && *found && hit.value == want.value);
        }
        it.Seek(want.key, UINT64_MAX);
        CHECK(it.Valid() && it.value() == want.value);
        for (int step = 0; step < 5 && it.Valid(); ++step) it.Next();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_LE(cache_->block_bytes() + cache_->charged_bytes(), std::size_t{1} << 18);
}

}  // namespace
}  // namespace beachdb::table_io_test
