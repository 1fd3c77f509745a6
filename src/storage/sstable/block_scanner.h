// Fetches the data blocks of one table, one after another, for an iterator.
//
// A cached block is used in place. If the block that a seek lands in or the two blocks after it are
// not cached, they are read one at a time. After that, the scanner reads ahead. Each read-ahead
// request, called a "piece", is larger than the last, from 16 KiB up to 256 KiB, so a long scan in
// either direction needs few reads. Compactions read 512 KiB pieces from the start. A piece runs
// from one uncached block to another and includes any cached blocks in between. Otherwise a scan of
// a mostly cached table would need one read for each missing block.
//
// Thread safety: not thread-safe.
// Lifetime: the block that Fetch returns is valid until the next Fetch, or longer if KeepsBehind is
// true.
// Memory: holds the current block, the previously fetched block during a reverse scan, and at most
// one piece. The piece is charged to the cache's budget.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/aligned_buffer.h"
#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "sstable/block_loader.h"
#include "sstable/data_block.h"

namespace beachdb {

enum class ScanKind : std::uint8_t {
  kRead,     // a user's iterator; fills the cache with CachePriority::kScan
  kNoFill,   // a user's iterator with ReadOptions::fill_cache off
  kCompact,  // a background job; makes large reads and never fills the cache
};

// The iterator operation that needs the block.
enum class ScanStep : std::uint8_t { kSeek, kForward, kBackward };

// Statistics about the work that a scan has done so far. They are always collected, which is cheap
// because they are updated only once per block.
struct ScanCost {
  // The number of tables that the scan has visited. BlockScanner does not set this field. The
  // iterator that moves from table to table does.
  std::uint64_t tables = 0;
  std::uint64_t blocks_cached = 0;
  std::uint64_t blocks_read = 0;
  std::uint64_t reads = 0;       // read calls on the file
  std::uint64_t bytes_read = 0;  // bytes read from the file

  ScanCost& operator+=(const ScanCost& other) {
    tables += other.tables;
    blocks_cached += other.blocks_cached;
    blocks_read += other.blocks_read;
    reads += other.reads;
    bytes_read += other.bytes_read;
    return *this;
  }
};

class BlockScanner {
 public:
  BlockScanner(BlockLoader& blocks, ScanKind kind) : blocks_(&blocks), kind_(kind) {}
  ~BlockScanner();
  // The new object takes over the buffers, and with them their charge against the cache's budget.
  BlockScanner(BlockScanner&&) noexcept = default;

  std::uint32_t blocks() const { return blocks_->size(); }
  std::uint32_t Find(std::string_view key, std::uint64_t trailer) const {
    return blocks_->Find(key, trailer);
  }

  // Returns the address of block i if it is cached, or else nullptr. Use the address only for
  // prefetching, because the block may be evicted at any time.
  const char* Peek(std::uint32_t i) const;
  // Returns whether the last fetched block came from the cache. REQUIRES: ScanKind::kCompact.
  bool from_cache() const { return static_cast<bool>(block_); }
  const ScanCost& cost() const { return cost_; }
  // Returns whether the block that Fetch returned last will remain valid after the next call to
  // Fetch, provided that the call passes ScanStep::kBackward.
  bool KeepsBehind() const { return static_cast<bool>(block_); }
  // Returns data block i, after verifying it. The call invalidates the previously fetched block,
  // even if it fails. The exception is a backward step for which KeepsBehind() returned true.
  Result<DataBlock> Fetch(std::uint32_t i, ScanStep step);

 private:
  bool FindCached(std::uint32_t i);
  Result<DataBlock> FetchAlone(std::uint32_t i);
  Result<DataBlock> FetchFromPiece(std::uint32_t i, ScanStep step);
  std::uint32_t EndOfPiece(std::uint32_t i, ScanStep step, std::size_t wanted) const;
  Status ReadPiece(std::uint32_t i, ScanStep step);
  Result<DataBlock> OpenInPlace(std::uint32_t i, std::string_view stored);
  DataBlock Hold(std::uint32_t i, BlockRef block);
  // Makes `buffer` hold at least `size` bytes, and charges the change in its size to the memory
  // budget of `cache`.
  static void Resize(BlockCache& cache, AlignedBuffer& buffer, std::size_t size);

  BlockLoader* blocks_;
  ScanKind kind_;
  int run_ = 0;  // blocks fetched since the last seek
  ScanCost cost_;
  BlockRef block_;
  // In a reverse scan, the previously fetched block. The caller may still be using one of its
  // values.
  BlockRef behind_;

  AlignedBuffer piece_;  // read-ahead buffer with the file's bytes [piece_begin_, piece_end_)
  std::uint64_t piece_begin_ = 0;
  std::uint64_t piece_end_ = 0;
  std::size_t piece_size_ = 0;  // bytes to request in the next read

  AlignedBuffer raw_;  // the current block of the read-ahead buffer, after decompression
};

}  // namespace beachdb
