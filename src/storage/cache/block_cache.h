// Caches the blocks of table files within the database's memory budget.
//
// Each open table owns an array of slots, with one atomic pointer per block. A cache hit is
// therefore one atomic load, with no hash lookup, list update or lock.
//
// Eviction uses the CLOCK algorithm (Corbato 1968). A hit sets a bit in the block, and the clock
// hand evicts blocks whose bit is clear. Blocks that scans load enter a small probation ring, which
// is evicted first, and move to the main ring if they are used again (the idea of S3-FIFO, Yang et
// al. 2023). A block larger than half of the memory available for blocks is never cached.
//
// Evicted blocks are freed by epoch-based reclamation (base/epoch.h). A reader that holds an
// EpochGuard can thus use a block without incrementing its reference count. To keep the block after
// releasing the guard, the reader takes a BlockRef.
//
// The cache also tracks the memory budget of the whole database. Memtables, iterators, and the
// indexes and filters of open tables report their memory through Charge, and blocks get the rest.
//
// This class is thread-safe. A hit writes only to per-thread counters and, if it is clear, to the
// block's used bit. Insert and Evict hold a mutex for a few hundred nanoseconds. The cache must
// outlive every table and iterator that uses it, but a BlockRef may outlive the cache.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/counter.h"
#include "base/mutex.h"
#include "cache/cached_block.h"
#include "cache/clock_ring.h"

namespace beachdb {

enum class CachePriority : std::uint8_t {
  kNormal,  // evicted when the clock hand finds it unused since the previous pass
  kScan,    // evicted first, so that large scans do not displace frequently used blocks
};

class BlockCache {
 public:
  using Slot = std::atomic<CachedBlock*>;

  explicit BlockCache(std::size_t budget) : budget_(budget) {}
  ~BlockCache();  // REQUIRES: Evict has removed all blocks from the cache
  BlockCache(const BlockCache&) = delete;
  BlockCache& operator=(const BlockCache&) = delete;

  // Returns a new, uninitialized block of `size` bytes for the caller to fill. It is not cached
  // yet.
  static BlockRef Allocate(std::size_t size) { return BlockRef::Adopt(CachedBlock::New(size)); }

  // Returns the block in `slot` and marks it as used, or returns nullptr if the block is not
  // cached.
  // REQUIRES: the caller holds an EpochGuard.
  CachedBlock* Lookup(Slot& slot) const {
    CachedBlock* block = slot.load(std::memory_order_acquire);
    if (block == nullptr) {
      CountMiss();
      return nullptr;
    }
    CountHit(*block);
    return block;
  }
  // CountMiss and CountHit update the statistics as Lookup does, and CountHit also marks the block
  // as used. They are for callers that looked for the block with Peek, which does neither.
  void CountMiss() const { misses_.Add(1); }
  void CountHit(CachedBlock& block) const {
    block.MarkUsed();
    hits_.Add(1);
  }
  // Works like Lookup, but does not mark the block as used or update the statistics. It is meant
  // for bulk reads and prefetch hints.
  static CachedBlock* Peek(const Slot& slot) { return slot.load(std::memory_order_acquire); }
  // Returns whether `size` more bytes of blocks fit without an eviction.
  bool HasRoomFor(std::size_t size) const {
    return block_bytes_.load(std::memory_order_relaxed) + size <= RoomForBlocks();
  }
  // Decides whether to cache a block of `size` bytes that is cheap to read again because it is in
  // the kernel's page cache. Returns true for every block while the block cache has free space, and
  // for one block in eight once it is full. A frequently read block is offered often and so is soon
  // admitted, while most rarely read blocks are rejected and cause no eviction. The idea comes from
  // bimodal insertion (Qureshi et al. 2007).
  bool Admits(std::size_t size) const {
    constexpr unsigned kOneIn = 8;
    if (HasRoomFor(size)) return true;
    static thread_local unsigned misses = 0;
    return ++misses % kOneIn == 0;
  }
  // Publishes the filled `block` in `slot`, evicting other blocks as needed, and returns it. If
  // another thread filled the slot first, returns that thread's block instead. A block that is too
  // large is returned without being cached.
  BlockRef Insert(Slot& slot, BlockRef block, CachePriority priority) EXCLUDES(mu_);
  // Removes the blocks in `slots` from the cache when a table closes. Each block is freed at once,
  // unless a BlockRef still refers to it.
  // REQUIRES: no reader can access `slots` any more. Every reader that has accessed them must also
  // have released its EpochGuard.
  void Evict(std::span<Slot> slots) EXCLUDES(mu_);

  // Charges `bytes` of other memory, such as memtables and indexes, against the budget. A negative
  // number releases an earlier charge. Evicts blocks until the total fits the budget again.
  void Charge(std::int64_t bytes) EXCLUDES(mu_);

  std::size_t budget() const { return budget_; }
  // Returns the memory used by cached blocks, including their headers.
  std::size_t block_bytes() const { return block_bytes_.load(std::memory_order_relaxed); }
  // Returns the memory that is currently charged through Charge.
  std::size_t charged_bytes() const;
  std::uint64_t hits() const { return hits_.Sum(); }
  std::uint64_t misses() const { return misses_.Sum(); }

 private:
  // A list of blocks that were evicted together and will be freed together. The blocks are linked
  // through CachedBlock::next_.
  struct Victims {
    CachedBlock* first = nullptr;
    std::size_t bytes = 0;
  };

  std::size_t RoomForBlocks() const;
  void EvictUntilFits(std::size_t more, Victims& victims) REQUIRES(mu_);
  CachedBlock* PickVictim() REQUIRES(mu_);
  ClockRing& RingOf(const CachedBlock& block) REQUIRES(mu_);
  void Unlink(CachedBlock* block, Victims& victims) REQUIRES(mu_);
  static void FreeAll(CachedBlock* first);
  static void RetireAll(const Victims& victims);

  const std::size_t budget_;
  std::atomic<std::int64_t> charged_{0};
  std::atomic<std::size_t> block_bytes_{0};  // written only while holding mu_

  Mutex mu_;
  ClockRing main_ GUARDED_BY(mu_);
  // blocks that scans loaded and that have not been used since; evicted first
  ClockRing probation_ GUARDED_BY(mu_);

  mutable Counter hits_;
  mutable Counter misses_;
};

}  // namespace beachdb
