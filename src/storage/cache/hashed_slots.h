// A fixed-size hash table of pointers to cached blocks. It serves the tables that do not keep their
// own array with one pointer per block, because such arrays grow with the database. The size of
// this hash table depends only on the memory budget, so the cache replaces it when that changes.
//
// A key maps to one bucket of four entries, which fills one CPU cache line. If all four entries are
// in use, an insertion evicts one of their blocks.
//
// Thread safety: Find takes no lock. Only the holder of the block cache's mutex modifies an entry.
// It changes an entry's key only while the entry's slot is nullptr.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "cache/cached_block.h"

namespace beachdb {

class HashedSlots {
 public:
  struct Entry {
    std::atomic<std::uint64_t> key{0};
    std::atomic<CachedBlock*> slot{nullptr};
  };
  struct alignas(64) Bucket {
    std::array<Entry, 4> entries;
  };

  // REQUIRES: `buckets` is between 1 and 2^32.
  explicit HashedSlots(std::size_t buckets) : buckets_(buckets) {}

  // Returns the block that is stored under `key`, or nullptr.
  // REQUIRES: the caller holds an EpochGuard or the block cache's mutex.
  CachedBlock* Find(std::uint64_t key) const {
    for (const Entry& entry : buckets_[IndexOf(key)].entries) {
      CachedBlock* const block = entry.slot.load(std::memory_order_acquire);
      if (block == nullptr || entry.key.load(std::memory_order_acquire) != key) continue;
      // The entry may have been reused between the two loads, so that the key belongs to a later
      // block. An evicted block never returns to the cache, so an unchanged slot rules that out.
      if (entry.slot.load(std::memory_order_acquire) == block) return block;
    }
    return nullptr;
  }

  Bucket& BucketOf(std::uint64_t key) { return buckets_[IndexOf(key)]; }
  std::span<Bucket> buckets() { return buckets_; }

 private:
  // Uses Fibonacci hashing, which spreads the consecutive keys of one table evenly.
  std::size_t IndexOf(std::uint64_t key) const {
    return ((key * 0x9e3779b97f4a7c15) >> 32) * buckets_.size() >> 32;
  }

  std::vector<Bucket> buckets_;
};

}  // namespace beachdb
