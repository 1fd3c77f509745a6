// Where the data blocks of an open table come from: the block cache, in which each has a slot, or
// the file. Every byte of the file is checked on the way; a bad block is kCorruption with file,
// offset, expected and found, is not cached, and leaves the others readable.
//
//   Lookup, Peek   from the cache alone
//   Load           for a lookup: read if need be, and then cached, if it is worth that; while the
//                  cache has room the neighbours come with it
//   Read           past the cache
//   ReadCached     past the cache, unless the device would have to be asked
//
// Who reads many at once does that by itself, and has the blocks made here: block_batch.h, for
// blocks of any number of tables; block_scanner.h, for those of a walk.
//
// Thread safety: all of it, from any thread, once SetIndex has been called.
// Lifetime: the cache and the counters outlive it; it outlives whoever reads from it.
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

// Counters of what reads did; each adds with relaxed atomics only off the cached path.
struct TableCounters {
  std::atomic<std::uint64_t> blocks_read{0};
  std::atomic<std::uint64_t> bytes_read{0};
};

class BlockLoader {
 public:
  // `seed`: IdentityChecksum of the file. `counters` may be nullptr.
  BlockLoader(std::unique_ptr<File> file, std::uint32_t seed, BlockCache& cache,
              TableCounters* counters)
      : file_(std::move(file)), seed_(seed), cache_(cache), counters_(counters) {}
  ~BlockLoader();  // evicts its blocks
  BlockLoader(const BlockLoader&) = delete;
  BlockLoader& operator=(const BlockLoader&) = delete;

  // Before anything below.
  void SetIndex(TableIndex index);
  // Who is told, once, when single reads are so many that all of the file is worth fetching.
  void OnManyReads(std::function<void()> tell);

  File& file() const { return *file_; }
  const std::string& path() const { return file_->path(); }
  BlockCache& cache() const { return cache_; }
  std::uint32_t seed() const { return seed_; }
  const TableIndex& index() const { return index_; }
  std::uint32_t size() const { return index_.blocks(); }
  BlockHandle handle(std::uint32_t i) const { return index_.block(i); }
  // Of the index and the slots.
  std::size_t memory_usage() const {
    return index_.memory_usage() + size() * sizeof(BlockCache::Slot);
  }

  // The block that holds (key, trailer) if any does. Prefetches its slot.
  std::uint32_t Find(std::string_view key, std::uint64_t trailer) const {
    return index_.Find(key, trailer, slots_.get());
  }
  void PrefetchSlot(std::uint32_t i) const { __builtin_prefetch(&slots_[i]); }

  // Block i, if it is cached. REQUIRES: an EpochGuard, for as long as it is used.
  CachedBlock* Lookup(std::uint32_t i) const { return cache_.Lookup(slots_[i]); }
  // The same, but nobody counts it as asked for.
  CachedBlock* Peek(std::uint32_t i) const { return BlockCache::Peek(slots_[i]); }

  // REQUIRES, from here on: no EpochGuard, as they may block. A `limit` bounds the bytes that
  // they decompress; the caller counts the stored bytes.
  Result<BlockRef> Load(std::uint32_t i, LoadLimit* limit = nullptr);
  Result<BlockRef> Read(std::uint32_t i, LoadLimit* limit = nullptr) const;
  BlockRef ReadCached(std::uint32_t i,
                      LoadLimit* limit = nullptr) const;  // none: only Read can tell
  // This is ReadCached, but it never asks the device.
  BlockRef ReadWithoutWaiting(std::uint32_t i, LoadLimit* limit = nullptr) const;

  // Block i as the builder has made it, for whoever asks next. It is the first to go until somebody
  // does.
  void Warm(std::uint32_t i, BlockRef block) {
    cache_.Insert(slots_[i], std::move(block), CachePriority::kScan);
  }
  // Block i, that has been read, into the cache if it is worth a place there. Returns the one that
  // is there, or else itself.
  BlockRef Offer(std::uint32_t i, BlockRef block, CachePriority priority);

  // ---- for whoever reads the file by himself ----------------------------------------------------

  // Whether it could be a block, by its size: before any memory is taken for it.
  Status CheckSize(std::uint32_t i) const;
  // Memory for its stored bytes, which becomes the block itself if they are not compressed;
  BlockRef AllocateStored(std::uint32_t i) const;
  // the block, when a read into that memory has returned `got`.
  Result<BlockRef> Adopt(std::uint32_t i, BlockRef stored, const Result<std::size_t>& got,
                         LoadLimit* limit = nullptr) const;
  // The block, when a read of `range`, which covers it, into `memory` has returned `got`.
  Result<BlockRef> Copy(std::uint32_t i, const CoveringRange& range, const char* memory,
                        const Result<std::size_t>& got, LoadLimit* limit = nullptr) const;
  // The block from its stored bytes.
  Result<BlockRef> Make(std::uint32_t i, std::string_view stored, LoadLimit* limit = nullptr) const;
  // The same step by step, for memory of the caller's own: the stored bytes, taken apart;
  Result<StoredBlock> Open(std::uint32_t i, std::string_view stored) const;
  // expanded into `raw`, which has room for them and kBlockSlack;
  Status Expand(std::uint32_t i, const StoredBlock& stored, char* raw) const;
  // validated.
  Status Validate(std::uint32_t i, std::string_view contents) const;

  // Before a system call that is made for one block.
  void CountSingleRead() const;
  void CountRead(std::uint64_t bytes) const;
  Error BlockError(std::uint32_t i, const Error& error) const;

 private:
  BlockRef ReadBy(bool (File::*read)(std::uint64_t, std::span<char>), std::uint32_t i,
                  LoadLimit* limit) const;
  // While the cache has room, block i and its neighbours by one read, if that works;
  void LoadAround(std::uint32_t i, LoadLimit* limit);
  // from the first of them to the last, which belongs to them. Only i: not worth it.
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
