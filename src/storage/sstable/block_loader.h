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
// The functions that read take a BlockPlace, which an IndexCursor provides (index_cursor.h).
//
// Thread safety: thread-safe once SetIndex or SetDirectory has been called.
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
#include "sstable/part_directory.h"
#include "sstable/table_counters.h"
#include "sstable/table_format.h"
#include "sstable/table_index.h"
#include "sstable/table_parts.h"

namespace beachdb {

class BlockLoader {
 public:
  // Creates a loader for `file`. `seed` is the file's IdentityChecksum, which is needed to verify
  // block checksums. `counters` may be nullptr.
  BlockLoader(std::unique_ptr<File> file, std::uint32_t seed, BlockCache& cache,
              TableCounters* counters)
      : file_(std::move(file)), seed_(seed), cache_(cache), counters_(counters) {}
  ~BlockLoader();  // evicts the blocks that this table's own slots point to
  BlockLoader(const BlockLoader&) = delete;
  BlockLoader& operator=(const BlockLoader&) = delete;

  // Sets the table's resident index, or the directory of its partitioned index. Call one of these
  // functions before any of the functions below.
  void SetIndex(TableIndex index);
  void SetDirectory(PartDirectory directory);
  // Registers the callback `tell`. It runs once, after so many blocks of this table have been read
  // individually that prefetching the whole file is worthwhile.
  void OnManyReads(std::function<void()> tell);

  File& file() const { return *file_; }
  const std::string& path() const { return file_->path(); }
  BlockCache& cache() const { return cache_; }
  std::uint32_t seed() const { return seed_; }
  std::uint32_t size() const { return size_; }  // the number of data blocks
  std::uint64_t data_end() const { return data_end_; }
  // Returns nullptr if the table's index is resident.
  TableParts* parts() const { return parts_.get(); }
  // Returns the number of bytes of memory used by the table's index or part directory, and by its
  // arrays of pointers to cached blocks.
  std::size_t memory_usage() const;

  // Returns the number of the only data block that can hold the internal key (key, trailer).
  // Returns kNoBlock if that requires an index part that is not cached. IndexCursor reads the part.
  std::uint32_t FindInMemory(std::string_view key, std::uint64_t trailer) const {
    if (parts_ == nullptr) [[likely]]
      return FindResident(key, trailer);
    return FindInCachedPart(key, trailer);
  }

  // Returns block i if it is cached, or else nullptr.
  // REQUIRES: the caller holds an EpochGuard for as long as it uses the block.
  CachedBlock* Lookup(std::uint32_t i) const {
    if (slots_ != nullptr) [[likely]]
      return cache_.Lookup(slots_[i]);
    return LookupHashed(i);
  }
  // Works like Lookup, but does not mark the block as recently used or update the cache statistics.
  // REQUIRES: if the index is partitioned, the caller holds an EpochGuard even to test the result.
  CachedBlock* Peek(std::uint32_t i) const {
    if (slots_ != nullptr) [[likely]]
      return BlockCache::Peek(slots_[i]);
    return PeekHashed(i);
  }

  // Load and Read both read the block from the file, verify it and return it. Load may also add the
  // block to the block cache, while Read bypasses the cache. If `limit` is given, both count the
  // block's decompressed size against that limit. The caller must count the block's on-disk size
  // against the limit itself.
  // REQUIRES: the caller holds no EpochGuard, because these functions may block on I/O.
  Result<BlockRef> Load(const BlockPlace& place, LoadLimit* limit = nullptr);
  Result<BlockRef> Read(const BlockPlace& place, LoadLimit* limit = nullptr) const;
  // Returns the block if it can be read from the kernel's page cache. Returns an empty
  // reference if the block is not in the page cache or is corrupt. The caller can then call Read to
  // get the block or the error.
  BlockRef ReadCached(const BlockPlace& place, LoadLimit* limit = nullptr) const;
  // Reads the block from the kernel's page cache, as ReadCached does. ReadCached makes no system
  // call, whereas this function may make a non-blocking read call, which fails instead of waiting
  // for the device.
  BlockRef ReadWithoutWaiting(const BlockPlace& place, LoadLimit* limit = nullptr) const;

  // Inserts block i into the block cache before any reader has asked for it. The block gets a low
  // priority, so it is evicted early unless a reader uses it.
  void Warm(std::uint32_t i, BlockRef block) { Insert(i, std::move(block), CachePriority::kScan); }
  // Inserts the block, which was just read, into the block cache if the cache's admission policy
  // accepts it. Returns the cached block in that case, and otherwise returns `block` itself.
  BlockRef Offer(const BlockPlace& place, BlockRef block, CachePriority priority);
  // Works like Offer for a block that a long scan has read together with its neighbours.
  BlockRef OfferReadAhead(const BlockPlace& place, BlockRef block);

  // ---- For callers that read the file themselves -----------------------------------------------

  // Returns kCorruption if the index gives the block an on-disk size that is larger than any valid
  // block. Call this function before allocating memory for the block.
  Status CheckSize(const BlockPlace& place) const;
  // Allocates a buffer into which the caller can read the block from the file. If the block is not
  // compressed, Adopt later uses this buffer as the block without copying it.
  BlockRef AllocateStored(const BlockPlace& place) const;
  // Verifies and returns the block, which the caller has read into `stored`, a buffer from
  // AllocateStored. `got` is the result of that read, which is a byte count or an error.
  Result<BlockRef> Adopt(const BlockPlace& place, BlockRef stored, const Result<std::size_t>& got,
                         LoadLimit* limit = nullptr) const;
  // Verifies the block and returns a copy of it. The caller has read the file range `range`, which
  // contains the block, into `memory`. `got` is the result of that read, which is a byte count or
  // an error.
  Result<BlockRef> Copy(const BlockPlace& place, const CoveringRange& range, const char* memory,
                        const Result<std::size_t>& got, LoadLimit* limit = nullptr) const;
  // Verifies and decompresses `stored`, the bytes of the block as they are in the file, and returns
  // the resulting block.
  Result<BlockRef> Make(const BlockPlace& place, std::string_view stored,
                        LoadLimit* limit = nullptr) const;
  // Verifies the checksum of `stored`, the bytes of the block in the file. Returns the block's
  // contents, compression type and uncompressed size. To decompress a block into its own buffer, a
  // caller uses Open, Expand and Validate, in that order, instead of Make.
  Result<StoredBlock> Open(const BlockPlace& place, std::string_view stored) const;
  // Decompresses the block into the buffer `raw`, which must have space for stored.raw_size +
  // kBlockSlack bytes.
  Status Expand(const BlockPlace& place, const StoredBlock& stored, char* raw) const;
  // Checks the structure of the decompressed contents (DataBlock::Validate).
  Status Validate(const BlockPlace& place, std::string_view contents) const;

  // Counts one single-block read toward the threshold that triggers the OnManyReads callback. Call
  // it before each system call that reads a single block.
  void CountSingleRead() const;
  void CountRead(std::uint64_t bytes) const;
  Error BlockError(const BlockPlace& place, const Error& error) const;

 private:
  // These classes have fast paths that use the resident index directly.
  friend class IndexCursor;
  friend class Table;
  friend class TableProbe;

  // FindResident works like FindInMemory, and also prefetches the block's element of slots_.
  // REQUIRES, for both functions: the index is resident.
  std::uint32_t FindResident(std::string_view key, std::uint64_t trailer) const {
    return index_.Find(key, trailer, slots_.get());
  }
  BlockPlace ResidentPlace(std::uint32_t i) const { return {i, index_.block(i)}; }
  // REQUIRES, for these three functions: the index is partitioned.
  std::uint32_t FindInCachedPart(std::string_view key, std::uint64_t trailer) const;
  CachedBlock* LookupHashed(std::uint32_t i) const;
  CachedBlock* PeekHashed(std::uint32_t i) const;

  BlockRef Insert(std::uint32_t i, BlockRef block, CachePriority priority);
  BlockRef ReadBy(bool (File::*read)(std::uint64_t, std::span<char>), const BlockPlace& place,
                  LoadLimit* limit) const;
  // Works like ReadCached in one pass over the block. It may fail where ReadCached succeeds.
  BlockRef ReadLargeCached(const BlockPlace& place, LoadLimit* limit) const;
  // Returns a new block with the decompressed and validated contents of `opened`.
  Result<BlockRef> Expanded(const BlockPlace& place, const StoredBlock& opened,
                            LoadLimit* limit) const;
  // Tries to load block i and its neighbours into the cache with one read. It does so only while
  // the cache has free space, and it ignores errors. REQUIRES: the index is resident.
  void LoadAround(std::uint32_t i, LoadLimit* limit);
  // Returns the first and last block numbers of a run of uncached blocks that includes block i.
  // LoadAround fetches these blocks with one read. Returns {i, i} if loading the neighbouring
  // blocks is not worthwhile.
  std::pair<std::uint32_t, std::uint32_t> LackingAround(std::uint32_t i) const;

  const std::unique_ptr<File> file_;
  const std::uint32_t seed_;
  BlockCache& cache_;
  TableCounters* const counters_;
  // A resident table has index_ and slots_. A partitioned table has parts_, and the cache finds its
  // block i under the key first_key_ + i.
  std::unique_ptr<TableParts> parts_;
  std::unique_ptr<BlockCache::Slot[]> slots_;
  TableIndex index_;
  std::uint32_t size_ = 0;
  std::uint64_t first_key_ = 0;
  std::uint64_t data_end_ = 0;
  mutable std::atomic<std::int64_t> reads_until_many_{0};
  std::function<void()> on_many_reads_;
};

}  // namespace beachdb
