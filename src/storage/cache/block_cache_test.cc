#include "cache/block_cache.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/epoch.h"
#include "base/huge_pages.h"
#include "base/random.h"
#include "cache/block_memory.h"

namespace beachdb::block_cache_test {
namespace {

BlockRef Filled(std::size_t size, char fill) {
  BlockRef block = BlockCache::Allocate(size);
  std::memset(block.block()->mutable_data(), fill, size);
  return block;
}

// Holds the slots of one table. Like a table, it evicts their blocks when it is destroyed.
class Slots {
 public:
  Slots(BlockCache& cache, std::size_t count)
      : cache_(cache), slots_(std::make_unique<BlockCache::Slot[]>(count)), count_(count) {}
  ~Slots() { cache_.Evict({slots_.get(), count_}); }
  Slots(const Slots&) = delete;
  Slots& operator=(const Slots&) = delete;

  BlockCache::Slot& operator[](std::size_t i) { return slots_[i]; }
  std::size_t count() const { return count_; }
  std::size_t Cached() const {
    std::size_t cached = 0;
    for (std::size_t i = 0; i < count_; ++i) cached += slots_[i].load() != nullptr ? 1 : 0;
    return cached;
  }

 private:
  BlockCache& cache_;
  std::unique_ptr<BlockCache::Slot[]> slots_;
  std::size_t count_;
};

TEST(BlockCacheTest, GrowthIsReportedOnlyBetweenASmallAndAnAlmostFullCache) {
  BlockCache cache(33u << 20);
  std::vector<std::size_t> mebibytes;
  cache.OnGrowth([&] { mebibytes.push_back(cache.block_bytes() >> 20); });
  Slots slots(cache, 1000);
  for (std::size_t i = 0; i < slots.count(); ++i) {
    cache.Insert(slots[i], BlockCache::Allocate(50'000), CachePriority::kNormal);
  }
  EXPECT_EQ(mebibytes, (std::vector<std::size_t>{18, 20, 22, 24}));
}

TEST(BlockCacheTest, AnInsertedBlockIsFoundUntilItIsEvicted) {
  BlockCache cache(1 << 20);
  Slots slots(cache, 1);
  const EpochGuard guard;
  EXPECT_EQ(cache.Lookup(slots[0]), nullptr);
  EXPECT_EQ(cache.Insert(slots[0], Filled(100, 'a'), CachePriority::kNormal).bytes(),
            std::string(100, 'a'));
  ASSERT_NE(cache.Lookup(slots[0]), nullptr);
  EXPECT_EQ(cache.Lookup(slots[0])->bytes(), std::string(100, 'a'));
  EXPECT_EQ(cache.block_bytes(), CachedBlock::FootprintOf(100));
  EXPECT_EQ(cache.hits(), 2u);
  EXPECT_EQ(cache.misses(), 1u);
  cache.Evict({&slots[0], 1});
  EXPECT_EQ(cache.Lookup(slots[0]), nullptr);
  EXPECT_EQ(cache.block_bytes(), 0u);
}

TEST(BlockCacheTest, TheFirstBlockOfASlotWins) {
  BlockCache cache(1 << 20);
  Slots slots(cache, 1);
  const BlockRef first = cache.Insert(slots[0], Filled(10, 'a'), CachePriority::kNormal);
  const BlockRef second = cache.Insert(slots[0], Filled(10, 'b'), CachePriority::kNormal);
  EXPECT_EQ(second.block(), first.block());
  EXPECT_EQ(cache.block_bytes(), CachedBlock::FootprintOf(10));
}

TEST(BlockCacheTest, AReferenceKeepsABlockOfAClosedTable) {
  BlockCache cache(1 << 20);
  BlockRef kept;
  {
    Slots slots(cache, 100);
    for (std::size_t i = 0; i < slots.count(); ++i) {
      const BlockRef block = cache.Insert(slots[i], Filled(10, 'a'), CachePriority::kNormal);
      if (i == 50) kept = block;
    }
  }
  EXPECT_EQ(cache.block_bytes(), 0u);
  EXPECT_EQ(kept.bytes(), std::string(10, 'a'));
}

TEST(BlockCacheTest, AReferenceAndAGuardKeepAnEvictedBlock) {
  BlockCache cache(1 << 20);
  BlockRef kept;
  {
    Slots slots(cache, 2);
    cache.Insert(slots[0], Filled(10, 'a'), CachePriority::kNormal);
    cache.Insert(slots[1], Filled(10, 'b'), CachePriority::kNormal);
    const EpochGuard guard;
    kept = BlockRef(cache.Lookup(slots[0]));
    const CachedBlock* guarded = cache.Lookup(slots[1]);
    cache.Charge(1 << 20);
    EXPECT_EQ(slots.Cached(), 0u);
    EXPECT_EQ(guarded->bytes(), std::string(10, 'b'));
  }
  DrainRetired();
  EXPECT_EQ(kept.bytes(), std::string(10, 'a'));
}

TEST(BlockCacheTest, BlocksAndChargesTogetherStayWithinTheBudget) {
  const std::size_t budget = 20 * CachedBlock::FootprintOf(1000);
  BlockCache cache(budget);
  Slots slots(cache, 200);
  for (std::size_t i = 0; i < slots.count(); ++i) {
    if (i % 10 == 0) cache.Charge(500);
    cache.Insert(slots[i], Filled(1000, 'x'), CachePriority::kNormal);
    ASSERT_LE(cache.block_bytes() + cache.charged_bytes(), budget);
    ASSERT_EQ(cache.block_bytes(), slots.Cached() * CachedBlock::FootprintOf(1000));
  }
  EXPECT_GT(slots.Cached(), 5u) << "it keeps what fits";
  cache.Charge(static_cast<std::int64_t>(budget));
  EXPECT_EQ(slots.Cached(), 0u) << "charges come first";
  EXPECT_EQ(cache.Insert(slots[0], Filled(1000, 'x'), CachePriority::kNormal).bytes().size(),
            1000u);
  EXPECT_EQ(slots.Cached(), 0u) << "what cannot fit is returned uncached";
  cache.Charge(-static_cast<std::int64_t>(budget));
  cache.Insert(slots[0], Filled(1000, 'x'), CachePriority::kNormal);
  EXPECT_EQ(slots.Cached(), 1u);
}

TEST(BlockCacheTest, AGiantBlockEvictsNothing) {
  BlockCache cache(100'000);
  Slots slots(cache, 50);
  for (std::size_t i = 0; i < 49; ++i) {
    cache.Insert(slots[i], Filled(1000, 'x'), CachePriority::kNormal);
  }
  EXPECT_EQ(cache.Insert(slots[49], Filled(60'000, 'g'), CachePriority::kNormal).bytes().size(),
            60'000u);
  EXPECT_EQ(slots.Cached(), 49u);
}

TEST(BlockCacheTest, WhatIsUsedStaysWhenTheRestGoes) {
  BlockCache cache(100 * CachedBlock::FootprintOf(1000));
  Slots slots(cache, 1000);
  for (std::size_t i = 0; i < slots.count(); ++i) {
    cache.Insert(slots[i], Filled(1000, 'x'), CachePriority::kNormal);
    const EpochGuard guard;
    for (std::size_t hot = 0; hot < 10; ++hot) cache.Lookup(slots[hot]);
  }
  for (std::size_t hot = 0; hot < 10; ++hot) EXPECT_NE(slots[hot].load(), nullptr) << hot;
}

TEST(BlockCacheTest, AScanDoesNotWashOutWhatWasThere) {
  BlockCache cache(100 * CachedBlock::FootprintOf(1000));
  Slots hot(cache, 80);
  for (std::size_t i = 0; i < hot.count(); ++i) {
    cache.Insert(hot[i], Filled(1000, 'x'), CachePriority::kNormal);
  }
  Slots scanned(cache, 2000);
  for (std::size_t i = 0; i < scanned.count(); ++i) {
    cache.Insert(scanned[i], Filled(1000, 's'), CachePriority::kScan);
  }
  EXPECT_EQ(hot.Cached(), 80u) << "though none of them was used meanwhile";
  EXPECT_GT(scanned.Cached(), 5u) << "a scan may use what is left";
}

TEST(BlockCacheTest, WhatScansUseAgainEarnsItsPlace) {
  BlockCache cache(100 * CachedBlock::FootprintOf(1000));
  Slots old(cache, 100);
  for (std::size_t i = 0; i < old.count(); ++i) {
    cache.Insert(old[i], Filled(1000, 'x'), CachePriority::kNormal);
  }
  Slots scanned(cache, 20);
  for (int round = 0; round < 50; ++round) {
    for (std::size_t i = 0; i < scanned.count(); ++i) {
      const EpochGuard guard;
      if (cache.Lookup(scanned[i]) == nullptr) {
        cache.Insert(scanned[i], Filled(1000, 's'), CachePriority::kScan);
      }
      cache.Lookup(scanned[i]);
    }
  }
  EXPECT_EQ(scanned.Cached(), 20u);
}

// Many threads read through a cache that fits only a fraction of the blocks, while the main thread
// keeps closing and replacing the table.
TEST(BlockCacheTest, ThreadsSeeWholeBlocksOfTheirSlotWhateverIsEvicted) {
  constexpr std::size_t kSlots = 64;
  constexpr std::size_t kSize = 256;
  BlockCache cache(16 * CachedBlock::FootprintOf(kSize));
  struct Shared {
    explicit Shared(BlockCache& c) : slots(c, kSlots) {}
    Slots slots;
  };
  std::atomic<Shared*> table{new Shared(cache)};
  std::atomic<bool> stop{false};
  std::vector<std::thread> threads;
  for (unsigned t = 0; t < 6; ++t) {
    threads.emplace_back([&, t] {
      Random random(t);
      BlockRef kept;
      char kept_fill = 0;
      while (!stop.load()) {
        const EpochGuard guard;
        Slots& slots = table.load()->slots;
        const std::size_t i = random.Uniform(kSlots);
        const auto fill = static_cast<char>(i);
        CachedBlock* block = cache.Lookup(slots[i]);
        if (block == nullptr) {
          const auto priority = random.OneIn(2) ? CachePriority::kScan : CachePriority::kNormal;
          kept = cache.Insert(slots[i], Filled(kSize, fill), priority);
          kept_fill = fill;
        } else {
          CHECK(block->bytes().front() == fill && block->bytes().back() == fill);
          if (random.OneIn(4)) {
            kept = BlockRef(block);
            kept_fill = fill;
          }
        }
        if (kept) CHECK(kept.bytes().front() == kept_fill);
        if (random.OneIn(16)) {
          cache.Charge(300);
          cache.Charge(-300);
        }
      }
    });
  }
  for (int closing = 0; closing < 30; ++closing) {
    std::this_thread::yield();
    for (int i = 0; i < 2000; ++i) ASSERT_LE(cache.block_bytes(), cache.budget());
    Shared* old = table.exchange(new Shared(cache));
    Retire(old, [](void* p) { delete static_cast<Shared*>(p); });
  }
  stop.store(true);
  for (std::thread& thread : threads) thread.join();
  delete table.load();
  DrainRetired();
  EXPECT_EQ(cache.block_bytes(), 0u);
}

TEST(BlockCacheTest, PartsOutliveDataBlocksButLeaveThemSpaceAndAgeOut) {
  BlockCache cache(64 * CachedBlock::FootprintOf(1000));
  Slots parts(cache, 200);
  Slots data(cache, 6000);
  // Uses the first `count` parts, and returns how many of them were not cached.
  const auto use_parts = [&](std::size_t count) {
    std::size_t misses = 0;
    for (std::size_t i = 0; i < count; ++i) {
      if (BlockCache::Touch(parts[i]) != nullptr) continue;
      ++misses;
      cache.Insert(parts[i], Filled(1000, 'p'), CachePriority::kPart);
    }
    return misses;
  };
  std::size_t next = 0;
  const auto read_data = [&](std::size_t count) {
    while (count-- > 0) cache.Insert(data[next++], Filled(1000, 'd'), CachePriority::kNormal);
  };
  use_parts(50);
  for (int round = 0; round < 10; ++round) {
    ASSERT_EQ(use_parts(50), 0u) << "each part is used once per 200 data blocks";
    read_data(200);
  }
  use_parts(200);
  EXPECT_GE(data.Cached(), 7u);
  read_data(3000);
  EXPECT_EQ(parts.Cached(), 0u);
}

// The blocks are so small that full buckets, and not the budget, cause the evictions.
TEST(BlockCacheTest, AHashedKeyNeverFindsTheBlockOfAnotherKey) {
  BlockCache cache(16u << 10);
  const std::uint64_t first = cache.ReserveKeys(100);
  EXPECT_EQ(cache.ReserveKeys(1), first + 100);
  std::atomic<int> hits = 0;
  std::atomic<int> wrong = 0;
  std::vector<std::thread> threads;
  for (std::uint64_t t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      Random random(t);
      for (int step = 0; step < 5000; ++step) {
        const std::uint64_t i = random.Uniform(24);
        const auto fill = static_cast<char>(i);
        const EpochGuard guard;
        BlockRef block(cache.PeekHashed(first + i));
        hits += block ? 1 : 0;
        if (!block) block = cache.InsertHashed(first + i, Filled(8, fill), CachePriority::kNormal);
        wrong += block.bytes() == std::string(8, fill) ? 0 : 1;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(wrong, 0);
  EXPECT_GT(hits, 1000);
  EXPECT_EQ(cache.block_bytes(), 8 * CachedBlock::FootprintOf(8)) << "two full buckets";
}

TEST(BlockCacheTest, ANewBudgetKeepsExactlyTheBlocksThatFit) {
  const std::size_t footprint = CachedBlock::FootprintOf(1000);
  BlockCache cache(10 * footprint);
  cache.Charge(static_cast<std::int64_t>(footprint));
  Slots slots(cache, 2000);
  for (const std::size_t blocks : {1000u, 999u, 300u, 1500u, 0u, 20u}) {
    const std::size_t before = slots.Cached();
    cache.SetBudget((blocks + 1) * footprint);
    EXPECT_EQ(slots.Cached(), std::min(before, blocks));
    for (std::size_t i = 0; i < slots.count(); ++i) {
      cache.Insert(slots[i], Filled(1000, 'x'), static_cast<CachePriority>(i % 3));
    }
    EXPECT_EQ(slots.Cached(), blocks);
    EXPECT_EQ(cache.block_bytes(), blocks * footprint);
  }
}

TEST(BlockCacheTest, AReductionReturnsHugePagesEvenIfEachHoldsHotBlocks) {
  DrainRetired();
  const std::size_t before = BlockMemory::OfProcess().chunk_bytes();
  BlockCache cache(64u << 20);
  Slots slots(cache, 16'000);
  for (std::size_t i = 0; i < slots.count(); ++i) {
    cache.Insert(slots[i], BlockCache::Allocate(4064), CachePriority::kNormal);
    if (i % 16 == 0) BlockCache::Touch(slots[i]);
  }
  cache.SetBudget(8u << 20);
  EXPECT_LE(BlockMemory::OfProcess().chunk_bytes(), before + cache.budget() + 3 * kHugePage);
}

TEST(BlockCacheTest, TheHashTableFollowsTheBudgetAndKeepsItsBlocks) {
  constexpr std::uint32_t kKeys = 4000;
  BlockCache cache(1u << 20);
  const std::uint64_t first = cache.ReserveKeys(kKeys);
  const auto found_bytes = [&] {
    const EpochGuard guard;
    std::size_t bytes = 0;
    for (std::uint32_t i = 0; i < kKeys; ++i) {
      const CachedBlock* block = cache.PeekHashed(first + i);
      if (block == nullptr) continue;
      EXPECT_EQ(block->bytes().back(), static_cast<char>(i));
      bytes += CachedBlock::FootprintOf(4064);
    }
    return bytes;
  };
  for (const std::size_t budget : {8u << 20, 12u << 20, 5u << 20, 64u << 10, 4u << 20}) {
    SCOPED_TRACE(budget);
    const std::size_t before = cache.block_bytes();
    cache.SetBudget(budget);
    EXPECT_EQ(cache.charged_bytes(), budget / 128);
    EXPECT_LE(cache.block_bytes() + cache.charged_bytes(), budget);
    EXPECT_GE(cache.block_bytes(), std::min(before, budget) / 2);
    EXPECT_EQ(found_bytes(), cache.block_bytes());
    for (std::uint32_t i = 0; i < kKeys; ++i) {
      cache.InsertHashed(first + i, Filled(4064, static_cast<char>(i)), CachePriority::kNormal);
    }
    EXPECT_GE(cache.block_bytes(), budget / 4 * 3);
    EXPECT_EQ(found_bytes(), cache.block_bytes());
  }
}

// Each thread reads hashed blocks, and fills and closes its own tables.
TEST(BlockCacheTest, ThreadsSeeTheirBlocksWhileTheBudgetChanges) {
  constexpr std::uint32_t kKeys = 200;
  BlockCache cache(1u << 20);
  const std::uint64_t first = cache.ReserveKeys(kKeys);
  std::atomic<int> running = 3;
  std::atomic<int> wrong = 0;
  std::vector<std::thread> threads;
  for (std::uint64_t t = 0; t < 3; ++t) {
    threads.emplace_back([&, t] {
      Random random(t);
      for (int table = 0; table < 100; ++table) {
        Slots slots(cache, 100);
        cache.Charge(5000);
        for (std::size_t i = 0; i < slots.count(); ++i) {
          cache.Insert(slots[i], Filled(2000, 's'), static_cast<CachePriority>(i % 3));
          const std::uint64_t key = first + random.Uniform(kKeys);
          const auto fill = static_cast<char>(key);
          const EpochGuard guard;
          if (const CachedBlock* block = cache.PeekHashed(key)) {
            wrong += block->bytes().back() == fill ? 0 : 1;
          } else {
            cache.InsertHashed(key, Filled(2000, fill), CachePriority::kNormal);
          }
        }
        cache.Charge(-5000);
      }
      --running;
    });
  }
  for (Random random(3); running > 0; std::this_thread::yield()) {
    cache.SetBudget((32u << 10) + random.Uniform(1u << 20));
    EXPECT_LE(cache.block_bytes(), cache.budget());
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(wrong, 0);
  cache.SetBudget(1u << 20);
  EXPECT_EQ(cache.charged_bytes(), cache.budget() / 128) << "only the hash table is charged";
}

TEST(ClockRingTest, CompactDropsFreeFramesAndKeepsTheOrderOfTheHand) {
  ClockRing ring;
  std::vector<BlockRef> blocks(100);
  for (BlockRef& block : blocks) {
    block = BlockCache::Allocate(10);
    ring.Add(block.block());
  }
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    if (i % 10 != 0) ring.Remove(blocks[i].block());
  }
  for (int i = 0; i < 3; ++i) ring.Advance();
  ring.Compact();
  EXPECT_EQ(ring.frames().size(), 10u);
  for (std::size_t i = 3; i < 13; ++i) {
    CachedBlock* const block = ring.Advance();
    ASSERT_EQ(block, blocks[i % 10 * 10].block());
    ring.Remove(block);
  }
  EXPECT_EQ(ring.bytes(), 0u);
}

}  // namespace
}  // namespace beachdb::block_cache_test
