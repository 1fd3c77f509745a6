// Reads several uncached data blocks, from any number of tables, in one batch. On a device that
// serves many requests in parallel, sixteen reads take little longer than one.
//
//   BlockBatch batch(fs, true);
//   const std::size_t place = batch.Add(table.blocks(), block);
//   ...
//   batch.Read();
//   ASSIGN_OR_RETURN(const BlockRef block, batch.Take(place));
//
// Each block is verified, counted and cached just as if Table::Get had read it.
//
// Thread safety: not thread-safe.
// REQUIRES: the caller holds an EpochGuard for the life of the batch, or keeps the tables open in
// some other way.
// Limits: a batch holds at most kBlocksMax blocks.
// Memory: at most kReadBufferSize bytes in addition to the blocks themselves.
// Errors: each block succeeds or fails on its own. An error names the file, block and offset.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "io/file_system.h"
#include "sstable/block_loader.h"

namespace beachdb {

class BlockBatch {
 public:
  static constexpr std::size_t kBlocksMax = 16;

  // Creates an empty batch. `fs` is the file system that opened the tables' files. If `fill_cache`
  // is true, the blocks that are read are offered to the block cache. If `memory_only` is true, a
  // block that is not in the page cache fails instead of waiting for the disk.
  BlockBatch(FileSystem& fs, bool fill_cache, LoadLimit* limit = nullptr, bool memory_only = false)
      : fs_(fs), fill_cache_(fill_cache), memory_only_(memory_only), limit_(limit) {}

  // Adds a block of `table` and returns its position in the batch. Adding a block a second time
  // returns the same position.
  std::size_t Add(BlockLoader& table, const BlockPlace& block);
  // Reads all blocks that were added.
  void Read();
  // Returns the block for which Add returned the position `place`, or the error from reading that
  // block. Take may be called several times for one position. The first call counts as a cache miss
  // and later calls count as cache hits, as if the lookups had run one after another.
  Result<BlockRef> Take(std::size_t place);

 private:
  struct Item {
    BlockLoader* table = nullptr;
    BlockPlace where;
    // The buffer that receives the read when the file uses direct I/O, which must read a larger,
    // aligned range around the block. This field is nullptr if the read goes straight into `block`.
    char* memory = nullptr;
    Result<BlockRef> block = BlockRef();
    bool taken = false;
  };
  // A group of block reads that are submitted together in one FileSystem::ReadMany call.
  struct Round {
    std::size_t count = 0;
    std::size_t used = 0;  // bytes of the read buffer in use
    std::array<ReadRequest, kBlocksMax> requests;
    std::array<Item*, kBlocksMax> items;
  };

  std::span<Item> Items() { return {items_.data(), count_}; }
  static CoveringRange RangeOf(const Item& item);
  void Start(Item& item, const CoveringRange& range, char* memory, Round& round) const;
  void Finish(Round& round);
  void Publish();

  FileSystem& fs_;
  const bool fill_cache_;
  const bool memory_only_;
  LoadLimit* const limit_;
  std::size_t count_ = 0;
  std::array<Item, kBlocksMax> items_;
};

}  // namespace beachdb
