#include "scripts/block_pool.h"

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::scripts {
namespace {

TEST(BlockPoolTest, ABlockKeepsItsBytesThroughEverySize) {
  constexpr std::size_t kLargest = 700;
  BlockPool pool;
  std::string expected;
  char* block = nullptr;
  for (std::size_t step = 1; step < 2 * kLargest; ++step) {
    const std::size_t size = step <= kLargest ? step : 2 * kLargest - step;
    block = static_cast<char*>(pool.Resize(block, expected.size(), size));
    if (size > expected.size()) block[size - 1] = static_cast<char>(size);
    expected.resize(size, static_cast<char>(size));
    ASSERT_EQ(std::string_view(block, size), expected);
  }
  pool.Free(block, expected.size());
}

TEST(BlockPoolTest, FreedBlocksAreReusedUpToALimit) {
  constexpr std::size_t kSize = 504;
  BlockPool pool;
  std::vector<void*> blocks(2 * BlockPool::kSpareBytesMax / kSize);
  for (void*& block : blocks) block = pool.Resize(nullptr, 0, kSize - 15);
  for (void* const block : blocks) pool.Free(block, kSize - 15);
  const std::size_t kept = BlockPool::kSpareBytesMax / kSize;
  EXPECT_EQ(pool.spare_bytes(), kept * kSize);

  void* const reused = pool.Resize(nullptr, 0, kSize);
  EXPECT_EQ(reused, blocks[kept - 1]);
  std::memset(reused, 0, kSize);
  pool.Free(reused, kSize);
  pool.ReleaseSpareBlocks();
  EXPECT_EQ(pool.spare_bytes(), 0u);
}

}  // namespace
}  // namespace beachdb::scripts
