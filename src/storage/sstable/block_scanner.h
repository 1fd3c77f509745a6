// Fetches the data blocks of one table, one after another, for an iterator.
//
// A cached block is used without being copied. After a seek, the first three blocks are read one at
// a time if they are not cached. From then on, the scanner reads ahead. Each read-ahead request,
// called a "piece", is larger than the previous one, from 16 KiB up to 256 KiB. A long scan in
// either direction therefore needs few reads. Compactions always read 512 KiB pieces.
//
// A piece begins and ends with an uncached block, but includes any cached blocks in between.
// Otherwise a scan of a mostly cached table would need one read for each missing block. If the
// table's index is partitioned, a piece does not extend beyond the blocks of one index part.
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
#include "sstable/index_cursor.h"

namespace beachdb {

enum class ScanKind : std::uint8_t {
  kRead,     // a user's iterator; fills the cache with CachePriority::kScan
  kNoFill,   // a user's iterator with ReadOptions::fill_cache off
  kCompact,  // a background job; makes large reads and never fills the cache
  // These two kinds work like kRead and kNoFill, but never wait for the device and never read
  // ahead. A block that is in neither the block cache nor the page cache gives the error kBusy.
  kReadInMemory,
  kNoFillInMemory,
};
inline bool IsMemoryOnly(ScanKind kind) { return kind >= ScanKind::kReadInMemory; }
// Returns the kBusy error of a memory-only scan that would have to wait for the device.
const Error& ScanNotInMemory();

// The kind of iterator movement for which BlockScanner::Fetch is called.
enum class ScanStep : std::uint8_t { kSeek, kForward, kBackward };

// Statistics about the work that a scan has done so far. They are always collected, which is cheap
// because they are updated only once per block.
struct ScanCost {
  // The number of tables that the scan has visited. This field is set by the iterator that moves
  // from table to table, and not by BlockScanner.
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
  BlockScanner(BlockLoader& blocks, ScanKind kind)
      : blocks_(&blocks), index_(blocks), kind_(kind) {}
  ~BlockScanner();
  // Moving a scanner transfers its buffers, so the new object is responsible for releasing their
  // memory from the block cache's budget.
  BlockScanner(BlockScanner&&) noexcept = default;

  std::uint32_t blocks() const { return blocks_->size(); }
  // FindInMemory and Find return the number of the block that can hold (key, trailer). If that
  // requires an index part that is not cached, FindInMemory returns kNoBlock, and Find reads it.
  std::uint32_t FindInMemory(std::string_view key, std::uint64_t trailer) const {
    return blocks_->FindInMemory(key, trailer);
  }
  Result<std::uint32_t> Find(std::string_view key, std::uint64_t trailer);

  // Returns the address of block i if it is cached, or else nullptr. Use the address only for
  // prefetching, because the block may be evicted at any time.
  const char* Peek(std::uint32_t i) const;
  // Returns whether the last fetched block came from the cache. REQUIRES: ScanKind::kCompact.
  bool from_cache() const { return static_cast<bool>(block_); }
  const ScanCost& cost() const { return cost_; }
  // Returns true if the current block will stay valid while the caller fetches one more block with
  // ScanStep::kBackward. The current block is the one that Fetch returned last.
  bool KeepsBehind() const { return static_cast<bool>(block_); }
  // Returns data block i, after verifying it. Each call invalidates the block that the previous
  // call returned, even if the new call fails. However, the previous block stays valid if `step` is
  // kBackward and KeepsBehind() was true before the call.
  Result<DataBlock> Fetch(std::uint32_t i, ScanStep step);

 private:
  // Returns how to read an index part, after `run` blocks have been fetched since the last seek.
  PartRead PartReadAfter(int run) const;
  // Returns the error to report for a failure to load an index part.
  const Error& PartError(const Error& error) const;
  bool FindCached(std::uint32_t i);
  Result<DataBlock> FetchFromPageCache(const BlockPlace& place);
  Result<DataBlock> FetchAlone(const BlockPlace& place);
  Result<DataBlock> FetchFromPiece(const BlockPlace& place, ScanStep step);
  std::uint32_t EndOfPiece(const BlockPlace& place, ScanStep step, std::size_t wanted) const;
  Status ReadPiece(const BlockPlace& place, ScanStep step);
  Result<DataBlock> OpenInPlace(const BlockPlace& place, std::string_view stored);
  DataBlock Hold(const BlockPlace& place, BlockRef block);
  // Makes `buffer` hold at least `size` bytes, and charges the change in its size to the memory
  // budget of `cache`.
  static void Resize(BlockCache& cache, AlignedBuffer& buffer, std::size_t size);

  BlockLoader* blocks_;
  IndexCursor index_;
  ScanKind kind_;
  int run_ = 0;  // blocks fetched since the last seek
  ScanCost cost_;
  BlockRef block_;
  // Keeps the previously fetched block in memory during a reverse scan, because the caller may
  // still be using a value from that block.
  BlockRef behind_;

  AlignedBuffer piece_;  // read-ahead buffer with the file's bytes [piece_begin_, piece_end_)
  std::uint64_t piece_begin_ = 0;
  std::uint64_t piece_end_ = 0;
  std::size_t piece_size_ = 0;  // size in bytes of the next read-ahead request

  // holds the current block after it was decompressed from the read-ahead buffer
  AlignedBuffer raw_;
};

}  // namespace beachdb
