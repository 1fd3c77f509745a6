#include "base/page_pool.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <new>
#include <span>
#include <vector>

#include <gtest/gtest.h>

#include "base/arena.h"
#include "base/huge_pages.h"

namespace beachdb::page_pool_test {
namespace {

const void* AddressOf(std::span<char> chunk) { return chunk.data(); }

// Returns whether the first page of `chunk` is mapped and has physical memory.
bool IsInMemory(std::span<char> chunk) {
  unsigned char state = 0;
  return ::mincore(chunk.data(), 1, &state) == 0 && (state & 1) != 0;
}

TEST(PagePoolTest, GivesWhatItKeptBeforeItAsksTheSystem) {
  std::int64_t kept = 0;
  PagePool pool(2 * kHugePage, [&](std::int64_t bytes) { kept += bytes; });
  std::vector<std::span<char>> pages;
  for (int i = 0; i < 3; ++i) pages.push_back(pool.Take(kHugePage));
  for (const std::span<char> page : pages) {
    ASSERT_EQ(page.size(), kHugePage);
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(page.data()) % kHugePage, 0u);
    std::memset(page.data(), 1, kHugePage);
  }
  EXPECT_EQ(kept, 0);
  for (const std::span<char> page : pages) pool.GiveBack(page);
  EXPECT_EQ(kept, std::int64_t{2 * kHugePage}) << "the first went back to the system";
  EXPECT_EQ(AddressOf(pool.Take(kHugePage)), AddressOf(pages[2]));
  EXPECT_EQ(AddressOf(pool.Take(kHugePage)), AddressOf(pages[1]));
  EXPECT_EQ(kept, 0);
  pool.GiveBack(pages[1]);
  pool.GiveBack(pages[2]);
}

TEST(PagePoolTest, WhatItKeptCountsNoMoreWhenItIsGone) {
  std::int64_t kept = 0;
  {
    PagePool pool(2 * kHugePage, [&](std::int64_t bytes) { kept += bytes; });
    pool.GiveBack(pool.Take(kHugePage));
    EXPECT_EQ(kept, std::int64_t{kHugePage});
  }
  EXPECT_EQ(kept, 0);
}

TEST(PagePoolTest, AnArenaBeginsSmallUnlessAPageWasKept) {
  PagePool pool(2 * kHugePage);
  EXPECT_FALSE(pool.HasKept(kHugePage));
  {
    Arena arena(&pool);
    arena.Allocate(100);
    EXPECT_LT(arena.MemoryUsage(), kHugePage);
    arena.Allocate(kHugePage / 4);
  }
  ASSERT_TRUE(pool.HasKept(kHugePage));
  Arena arena(&pool);
  arena.Allocate(100);
  EXPECT_EQ(arena.MemoryUsage(), kHugePage);
  EXPECT_FALSE(pool.HasKept(kHugePage));
}

TEST(PagePoolTest, ANewLimitAppliesToKeptAndToLaterChunks) {
  std::int64_t kept = 0;
  PagePool pool(kHugePage, [&](std::int64_t bytes) { kept += bytes; });
  for (const std::size_t pages : {3u, 1u, 0u, 2u}) {
    const auto limit = static_cast<std::int64_t>(pages * kHugePage);
    const std::int64_t before = kept;
    pool.SetKeepMax(pages * kHugePage);
    EXPECT_EQ(kept, std::min(before, limit));
    std::vector<std::span<char>> taken(4);
    for (std::span<char>& page : taken) page = pool.Take(kHugePage);
    for (const std::span<char> page : taken) pool.GiveBack(page);
    EXPECT_EQ(kept, limit);
  }
}

TEST(PagePoolTest, KeepsNothingWhenItMayNot) {
  PagePool pool(kHugePage - 1);
  pool.GiveBack(pool.Take(kHugePage));
  const std::span<char> page = pool.Take(kHugePage);
  ASSERT_FALSE(page.empty());
  EXPECT_EQ(std::ranges::count(page, 0), std::ssize(page)) << "new from the system";
  pool.GiveBack(page);
}

TEST(PagePoolTest, AnArenaTakesAndGivesBackItsLargeChunks) {
  std::int64_t kept = 0;
  PagePool pool(16 * kHugePage, [&](std::int64_t bytes) { kept += bytes; });
  for (int round = 0; round < 3; ++round) {
    {
      Arena arena(&pool);
      for (int i = 0; i < 800; ++i) std::memset(arena.Allocate(10'000), round, 10'000);
      EXPECT_EQ(kept, 0) << "all of it is in use";
    }
    EXPECT_GE(kept, std::int64_t{3 * kHugePage});
    EXPECT_LE(kept, std::int64_t{4 * kHugePage});
    EXPECT_EQ(kept % std::int64_t{kHugePage}, 0) << "the small chunks are not kept";
  }
}

TEST(PagePoolTest, AnArenaReusesTheChunksOfVeryLargeValues) {
  for (const std::size_t size : {kHugePage / 4 + 1, kHugePage / 2 + 40, kHugePage, 3 * kHugePage}) {
    PagePool pool(16 * kHugePage);
    for (char round = 0; round < 3; ++round) {
      Arena arena(&pool);
      for (int i = 0; i < 4; ++i) {
        char* const value = arena.Allocate(size);
        EXPECT_EQ(value[size - 1], round) << "the memory of the last round, for size " << size;
        std::memset(value, round + 1, size);
      }
    }
  }
}

TEST(PagePoolTest, AChunkThatTheSystemRefusesLeavesTheArenaUsable) {
  PagePool pool(16 * kHugePage);
  Arena arena(&pool);
  EXPECT_THROW(arena.Allocate(std::size_t{1} << 60), std::bad_alloc);
  EXPECT_EQ(arena.MemoryUsage(), 0u);
  EXPECT_EQ(arena.BytesUsed(), 0u);
  std::memset(arena.Allocate(kHugePage), 1, kHugePage);
  EXPECT_EQ(arena.MemoryUsage(), kHugePage);
}

TEST(PagePoolTest, AChunkIsReusedIfItIsAtMostAnEighthTooLarge) {
  constexpr std::size_t kWanted = 1u << 20;
  constexpr std::size_t kKept = kWanted + kWanted / 8;
  std::int64_t kept = 0;
  PagePool pool(16 * kHugePage, [&](std::int64_t bytes) { kept += bytes; });
  pool.GiveBack(pool.Take(kKept));
  EXPECT_FALSE(pool.HasKept(kWanted - 4096));
  EXPECT_FALSE(pool.HasKept(kKept + 4096));
  pool.GiveBack(pool.Take(kHugePage));
  EXPECT_EQ(kept, std::int64_t{kKept + kHugePage}) << "a request of another size frees nothing";
  Arena arena(&pool);
  arena.Allocate(kWanted);
  EXPECT_EQ(arena.MemoryUsage(), kKept);
  EXPECT_EQ(kept, std::int64_t{kHugePage});
}

TEST(PagePoolTest, ChunksOfAnOldSizeGoBackToTheSystem) {
  constexpr std::size_t kOld = kHugePage / 2;
  std::span<char> page;
  {
    PagePool pool(kHugePage);
    const std::span<char> old = pool.Take(kOld);
    page = pool.Take(kHugePage);
    old.front() = page.front() = 1;
    pool.GiveBack(old);
    EXPECT_TRUE(IsInMemory(old));
    pool.GiveBack(page);
    EXPECT_FALSE(IsInMemory(old));
    EXPECT_FALSE(pool.HasKept(kOld));
    EXPECT_TRUE(IsInMemory(page));
  }
  EXPECT_FALSE(IsInMemory(page));
}

}  // namespace
}  // namespace beachdb::page_pool_test
