// Loads the data blocks of an open table, either from the block cache or from the file. Every byte
// read from the file is verified. Reading a corrupt block returns kCorruption with the file, the
// offset, and the expected and actual values. The corrupt block is not cached, and the other blocks
// remain readable.
//
//   Lookup, Peek   Use only the block cache.
//   Load           Serves a point lookup. Reads the block if necessary and offers it to the cache.
//                  While the cache has free space, it also loads the neighbouring blocks.
//   Read           Reads from the file and bypasses the block cache.
//   ReadCached     Works like Read, but succeeds only if the block is in the page cache.
//
// Two classes read many blocks at once. They do their own I/O and use this class to verify and
// decode the bytes: BlockBatch for blocks of any number of tables, and BlockScanner for scans.
//
// Thread safety: thread-safe once SetIndex has been called.
// Lifetime: the cache and the counters must outlive the loader, and the loader must outlive its
// readers.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "cache/block_cache.h"
#include "io/aligned_read.h"
#include "io/file_system.h"
#include "sstable/load_limit.h"
#include "sstable/table_format.h"
#include "sstable/table_index.h"

namespace beachdb {

// Counts reads from table files. The counters are relaxed atomics, and cache hits never touch them.
struct TableCounters {
  std::atomic<std::uint64_t> blocks_read{0};
  std::atomic<std::uint64_t> bytes_read{0};
};

class BlockLoader {
 public:
  // Creates a loader for `file`. `seed` is the file's IdentityChecksum, which is needed to verify
  // block checksums. `counters` may be nullptr.
  BlockLoader(std::unique_ptr<File> file, std::uint32_t seed, BlockCache& cache,
              TableCounters* counters)
      : file_(std::move(file)), seed_(seed), cache_(cache), counters_(counters) {}
  ~BlockLoader();  // evicts this table's blocks from the cache
  BlockLoader(const BlockLoader&) = delete;
  BlockLoader& operator=(const BlockLoader&) = delete;

  // Sets the table's index. Call it before any of the functions below.
  void SetIndex(TableIndex index);
  // Registers the callback `tell`. It runs once, after so many blocks of this table have been read
  // individually that prefetching the whole file is worthwhile.
  void OnManyReads(std::function<void()> tell);

  File& file() const { return *file_; }
  const std::string& path() const { return file_->path(); }
  BlockCache& cache() const { return cache_; }
  std::uint32_t seed() const { return seed_; }
  const TableIndex& index() const { return index_; }
  std::uint32_t size() const { return index_.blocks(); }
  BlockHandle handle(std::uint32_t i) const { return index_.block(i); }
  // Returns the number of bytes of memory used by the table's index and by its array of pointers to
  // cached blocks.
  std::size_t memory_usage() const {
    return index_.memory_usage() + size() * sizeof(BlockCache::Slot);
  }

  // Returns the number of the only data block that can hold the internal key (key, trailer). Also
  // prefetches that block's element of slots_, the array of pointers to cached blocks.
  std::uint32_t Find(std::string_view key, std::uint64_t trailer) const {
    return index_.Find(key, trailer, slots_.get());
  }
  void PrefetchSlot(std::uint32_t i) const { __builtin_prefetch(&slots_[i]); }

  // Returns block i if it is cached, or else nullptr.
  // REQUIRES: the caller holds an EpochGuard for as long as it uses the block.
  CachedBlock* Lookup(std::uint32_t i) const { return cache_.Lookup(slots_[i]); }
  // Works like Lookup, but does not mark the block as recently used or update the cache statistics.
  CachedBlock* Peek(std::uint32_t i) const { return BlockCache::Peek(slots_[i]); }

  // Load and Read both read block i from the file, verify it and return it. Load may also add the
  // block to the block cache, while Read bypasses the cache. If `limit` is given, both count the
  // block's decompressed size against that limit. The caller must count the block's on-disk size
  // against the limit itself.
  // REQUIRES: the caller holds no EpochGuard, because these functions may block on I/O.
  Result<BlockRef> Load(std::uint32_t i, LoadLimit* limit = nullptr);
  Result<BlockRef> Read(std::uint32_t i, LoadLimit* limit = nullptr) const;
  // Returns block i if the block can be read from the kernel's page cache. Returns an empty
  // reference if the block is not in the page cache or is corrupt. The caller can then call Read to
  // get the block or the error.
  BlockRef ReadCached(std::uint32_t i, LoadLimit* limit = nullptr) const;
  // Reads block i from the kernel's page cache, as ReadCached does. ReadCached makes no system
  // call, whereas this function may make a non-blocking read call, which fails instead of waiting
  // for the device.
  BlockRef ReadWithoutWaiting(std::uint32_t i, LoadLimit* limit = nullptr) const;

  // Inserts block i into the block cache before any reader has asked for it. The block gets a low
  // priority, so it is evicted early unless a reader uses it.
  void Warm(std::uint32_t i, BlockRef block) {
    cache_.Insert(slots_[i], std::move(block), CachePriority::kScan);
  }
  // Inserts block i, which was just read, into the block cache if the cache's admission policy
  // accepts it. Returns the cached block in that case, and otherwise returns `block` itself.
  BlockRef Offer(std::uint32_t i, BlockRef block, CachePriority priority);

  // ---- For callers that read the file themselves -----------------------------------------------

  // Returns kCorruption if the index gives block i an on-disk size that is larger than any valid
  // block. Call this function before allocating memory for the block.
  Status CheckSize(std::uint32_t i) const;
  // Allocates a buffer into which the caller can read block i from the file. If the block is not
  // compressed, Adopt later uses this buffer as the block without copying it.
  BlockRef AllocateStored(std::uint32_t i) const;
  // Verifies and returns block i, which the caller has read into `stored`, a buffer from
  // AllocateStored. `got` is the result of that read, which is a byte count or an error.
  Result<BlockRef> Adopt(std::uint32_t i, BlockRef stored, const Result<std::size_t>& got,
                         LoadLimit* limit = nullptr) const;
  // Verifies block i and returns a copy of it. The caller has read the file range `range`, which
  // contains the block, into `memory`. `got` is the result of that read, which is a byte count or
  // an error.
  Result<BlockRef> Copy(std::uint32_t i, const CoveringRange& range, const char* memory,
                        const Result<std::size_t>& got, LoadLimit* limit = nullptr) const;
  // Verifies and decompresses `stored`, the bytes of block i as they are in the file, and returns
  // the resulting block.
  Result<BlockRef> Make(std::uint32_t i, std::string_view stored, LoadLimit* limit = nullptr) const;
  // Verifies the checksum of `stored`, the bytes of block i in the file. Returns the block's
  // contents, compression type and uncompressed size. To decompress a block into its own buffer, a
  // caller uses Open, Expand and Validate, in that order, instead of Make.
  Result<StoredBlock> Open(std::uint32_t i, std::string_view stored) const;
  // Decompresses block i into the buffer `raw`, which must have space for stored.raw_size +
  // kBlockSlack bytes.
  Status Expand(std::uint32_t i, const StoredBlock& stored, char* raw) const;
  // Checks the structure of the decompressed contents (DataBlock::Validate).
  Status Validate(std::uint32_t i, std::string_view contents) const;

  // Counts one single-block read toward the threshold that triggers the OnManyReads callback. Call
  // it before each system call that reads a single block.
  void CountSingleRead() const;
  void CountRead(std::uint64_t bytes) const;
  Error BlockError(std::uint32_t i, const Error& error) const;

 private:
  BlockRef ReadBy(bool (File::*read)(std::uint64_t, std::span<char>), std::uint32_t i,
                  LoadLimit* limit) const;
  // Tries to load block i and its neighbours into the cache with one read. It does so only while
  // the cache has free space, and it ignores errors.
  void LoadAround(std::uint32_t i, LoadLimit* limit);
  // Returns the first and last block numbers of a run of uncached blocks that includes block i.
  // LoadAround fetches these blocks with one read. Returns {i, i} if loading the neighbouring
  // blocks is not worthwhile.
  std::pair<std::uint32_t, std::uint32_t> LackingAround(std::uint32_t i) const;

  const std::unique_ptr<File> file_;
  const std::uint32_t seed_;
  BlockCache& cache_;
  TableCounters* const counters_;
  TableIndex index_;
  std::unique_ptr<BlockCache::Slot[]> slots_;
  mutable std::atomic<std::int64_t> reads_until_many_{0};
  std::function<void()> on_many_reads_;
};

}  // namespace beachdb
