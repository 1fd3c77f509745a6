// Keeps data blocks of a table that is being written, so that they can be put into the block cache
// when the table goes live.
//
// A compaction replaces tables whose blocks are cached with tables whose blocks are not. Readers of
// that key range would then have to load every block again, one read at a time, from a file that
// may not be in the page cache either. To avoid this, the builder keeps each new block whose
// entries mostly came from cached blocks. The kept blocks enter the cache once the table can be
// opened. Yang et al. describe the problem in "Leaper" (2020).
//
// Thread safety: not thread-safe.
// Lifetime: the cache must outlive this object.
// Memory: the blocks are charged to the cache's budget. They may use the cache's free space, or up
// to an eighth of the budget if the cache is full. Blocks that do not fit are not kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/block_cache.h"
#include "sstable/table.h"

namespace beachdb {

class WarmBlocks {
 public:
  explicit WarmBlocks(BlockCache* cache) : cache_(cache) {}  // keeps nothing if `cache` is nullptr
  ~WarmBlocks() { Uncharge(); }
  WarmBlocks(WarmBlocks&& other) noexcept
      : cache_(other.cache_),
        blocks_(std::move(other.blocks_)),
        bytes_(std::exchange(other.bytes_, 0)) {}
  WarmBlocks& operator=(WarmBlocks&&) = delete;
  WarmBlocks(const WarmBlocks&) = delete;
  WarmBlocks& operator=(const WarmBlocks&) = delete;

  // Keeps a copy of the contents of data block i. Does nothing if the copy does not fit in the
  // block cache's memory budget.
  void Keep(std::uint32_t i, std::string_view contents);
  // Inserts the kept blocks into the block cache as blocks of `table`. This object is empty
  // afterwards.
  void Publish(Table& table);
  bool empty() const { return blocks_.empty(); }

 private:
  struct Block {
    std::uint32_t number;
    BlockRef ref;
  };

  void Uncharge();

  BlockCache* cache_;
  std::vector<Block> blocks_;
  // total size of the kept blocks, which counts against the block cache's memory budget
  std::size_t bytes_ = 0;
};

}  // namespace beachdb
