// Caches the blocks of table files within the database's memory budget.
//
// An open table normally owns an array of slots, with one atomic pointer per block. A cache hit is
// therefore one atomic load, with no hash lookup, list update or lock. A table whose index is
// partitioned has slots only for the parts of its index and filter. Its data blocks are found
// through a hash table (HashedSlots), which also needs no lock.
//
// Eviction uses the CLOCK algorithm (Corbato 1968). A hit sets the block's "used" bit, and eviction
// looks for blocks whose bit is clear. A block that a scan loads first enters a small "probation"
// list, whose blocks are evicted before the others. If the block is used again, it moves to the
// main list (the idea of S3-FIFO, Yang et al. 2023). A block larger than half of the memory
// available for blocks is never cached. The parts of indexes and filters are in a third list, and
// may take up to seven eighths of the cache, because each part serves many data blocks.
//
// Evicted blocks are freed by epoch-based reclamation (base/epoch.h). A reader that holds an
// EpochGuard can thus use a block without incrementing its reference count. To keep the block after
// releasing the guard, the reader takes a BlockRef.
//
// The cache also tracks the memory budget of the whole database. Memtables, iterators, and the
// indexes and Bloom filters of open tables report their memory use through Charge. Cached blocks
// may use the rest of the budget. SetBudget changes the budget while the cache is in use.
//
// This class is thread-safe. A hit writes only to per-thread counters and to the block's "used"
// bit, and it skips that bit if the bit is already set. Insert and Evict hold a mutex for a few
// hundred nanoseconds. The cache must outlive every table and iterator that uses it, but a BlockRef
// may outlive the cache.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "base/counter.h"
#include "base/mutex.h"
#include "cache/cached_block.h"
#include "cache/clock_ring.h"

namespace beachdb {

// Remembers which blocks have missed the block cache once, in one bit for each hash of a block.
// Blocks that share a bit only make each other's first miss look like a second one.
//
// This class is thread-safe. Concurrent updates may be lost, which at worst costs another miss.
class FirstMisses {
 public:
  // Returns false for the first miss of the block `id`. Returns true for the second miss, and then
  // forgets the block.
  bool IsSecond(std::uint64_t id) {
    constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const std::uint64_t bit = id * kGoldenRatio >> (64 - kHashBits);
    std::atomic<std::uint64_t>& word = words_[bit / 64];
    const std::uint64_t mask = std::uint64_t{1} << bit % 64;
    const std::uint64_t before = word.load(std::memory_order_relaxed);
    word.store(before ^ mask, std::memory_order_relaxed);
    return (before & mask) != 0;
  }

 private:
  static constexpr int kHashBits = 18;  // The bits take 32 KiB.

  std::array<std::atomic<std::uint64_t>, (std::size_t{1} << kHashBits) / 64> words_{};
};

// A fixed-size hash table of pointers to cached blocks. It serves the tables that do not keep their
// own array with one pointer per block, because such arrays grow with the database. The size of
// this hash table depends only on the memory budget, so the cache replaces it when that changes.
//
// A key maps to one bucket of four entries, which fills one CPU cache line. If all four entries are
// in use, an insertion evicts one of their blocks.
//
// Thread safety: Find takes no lock. Only the holder of the block cache's mutex modifies an entry.
// It changes an entry's key only while the entry's slot is nullptr.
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

class BlockCache {
 public:
  using Slot = std::atomic<CachedBlock*>;
  static constexpr std::size_t kSmallBytes = 16u << 20;  // See AdmitsSingle.

  explicit BlockCache(std::size_t budget) : budget_(budget) {}
  ~BlockCache();  // REQUIRES: Evict has been called for the slots of every table
  BlockCache(const BlockCache&) = delete;
  BlockCache& operator=(const BlockCache&) = delete;

  // Sets a callback that an insert calls, without a lock, each time the cache has grown by a huge
  // page. It is called only beyond kSmallBytes, and while the budget has room for the pages of
  // PrepareHugePages. REQUIRES: no other thread uses the cache yet.
  void OnGrowth(std::function<void()> tell) { on_growth_ = std::move(tell); }

  // Returns a new, uninitialized block of `size` bytes for the caller to fill. It is not cached
  // yet.
  static BlockRef Allocate(std::size_t size) { return BlockRef::Adopt(CachedBlock::New(size)); }

  // Returns the cached block and marks it as recently used, or returns nullptr if the block is not
  // cached. `slot` is the pointer that the table keeps for this block.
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
  // CountMiss and CountHit add a miss or a hit to the statistics, and CountHit also marks the block
  // as recently used. Lookup does this automatically, but callers that use Peek must call these
  // functions themselves.
  void CountMiss() const { misses_.Add(1); }
  void CountHit(CachedBlock& block) const {
    block.MarkUsed();
    hits_.Add(1);
  }
  // Works like Lookup, but does not mark the block as used or update the statistics. It is meant
  // for bulk reads and prefetch hints.
  static CachedBlock* Peek(const Slot& slot) { return slot.load(std::memory_order_acquire); }
  // Works like Lookup, but does not update the statistics, which describe only data blocks.
  static CachedBlock* Touch(const Slot& slot) {
    CachedBlock* block = Peek(slot);
    if (block != nullptr) block->MarkUsed();
    return block;
  }
  // Returns whether `size` more bytes of blocks fit without an eviction.
  bool HasRoomFor(std::size_t size) const {
    return block_bytes_.load(std::memory_order_relaxed) + size <= RoomForBlocks();
  }
  // Decides whether to cache a block of `size` bytes. This policy is meant for blocks that are
  // cheap to read again because they are in the kernel's page cache. Returns true for every block
  // while the block cache has free space, and for one block in eight once the block cache is full.
  // A frequently read block gets many chances and is soon cached. Most rarely read blocks are
  // rejected and cause no eviction. The idea comes from bimodal insertion (Qureshi et al. 2007).
  bool Admits(std::size_t size) const {
    constexpr unsigned kOneIn = 8;
    if (HasRoomFor(size)) return true;
    static thread_local unsigned misses = 0;
    return ++misses % kOneIn == 0;
  }
  // Works like Admits for a block that was read alone, and whose `id` distinguishes it from other
  // blocks. Once the cache is no longer small, it grows only for a block's second miss. New memory
  // can cost more than reading a block again, and random reads of a large database miss most blocks
  // only once for a long time.
  bool AdmitsSingle(std::size_t size, std::uint64_t id) {
    if (block_bytes() < kSmallBytes || !HasRoomFor(size)) return Admits(size);
    return first_misses_.IsSecond(id);
  }
  // Adds `block` to the cache and returns it, evicting other blocks as needed. `slot` is the
  // pointer that the table keeps for this block, and Insert makes it point to `block`. If another
  // thread has cached the same block first, Insert returns that thread's copy instead. A block that
  // is too large for the cache is returned without being cached.
  BlockRef Insert(Slot& slot, BlockRef block, CachePriority priority) EXCLUDES(mu_);
  // Removes all blocks of a table from the cache when the table closes. `slots` is the table's
  // array of pointers to its cached blocks. Each block is freed at once, unless a BlockRef still
  // refers to it.
  // REQUIRES: no reader can access `slots` any more, and every reader that has accessed them has
  // released its EpochGuard.
  void Evict(std::span<Slot> slots) EXCLUDES(mu_);

  // Reserves `count` consecutive keys for the blocks of a table that has no slots, and returns the
  // first key. Keys are never reused, so the blocks of a closed table are simply left to age out.
  // The first call allocates the hash table, and charges it to the budget.
  std::uint64_t ReserveKeys(std::uint32_t count) EXCLUDES(mu_, keys_mu_);
  // These functions work like Peek and Insert, for a key from ReserveKeys.
  // REQUIRES, for PeekHashed: the caller holds an EpochGuard, even if it does not use the block.
  CachedBlock* PeekHashed(std::uint64_t key) const { return hashed()->Find(key); }
  BlockRef InsertHashed(std::uint64_t key, BlockRef block, CachePriority priority) EXCLUDES(mu_);

  // Counts `bytes` of memory that is used outside the cache, such as for memtables and indexes,
  // against the shared budget. A negative number releases an earlier charge. Evicts cached blocks
  // until the total memory use fits the budget again.
  void Charge(std::int64_t bytes) EXCLUDES(mu_);

  // Replaces the budget, evicts the blocks that no longer fit, and resizes the hash table. It
  // releases the mutex between short steps, except to compact a ring that is mostly empty. Until
  // the call returns, inserts return their block without caching it, and Charge leaves the eviction
  // to this call.
  // REQUIRES: no other call of SetBudget is running.
  void SetBudget(std::size_t bytes) EXCLUDES(mu_, keys_mu_);

  std::size_t budget() const { return budget_.load(std::memory_order_relaxed); }
  // Returns the memory used by cached blocks, including their headers.
  std::size_t block_bytes() const { return block_bytes_.load(std::memory_order_relaxed); }
  // Returns the number of bytes that memtables, indexes and other users outside the cache have
  // currently reported through Charge.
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

  // The position of a block that SetBudget may evict. The block may be gone by then.
  struct Candidate {
    std::uintptr_t address;
    std::uint32_t frame;
    CachePriority priority;
  };
  class Resizing;

  HashedSlots* hashed() const { return hashed_.load(std::memory_order_acquire); }
  std::vector<Candidate> ListCandidates() EXCLUDES(mu_);
  void EvictByAddress(std::int64_t coming_charge) EXCLUDES(mu_);
  void Rehash(std::size_t buckets) EXCLUDES(mu_);
  std::size_t RoomForBlocks() const;
  bool Refuses(const BlockRef& block) const REQUIRES(mu_);
  bool Link(Slot& slot, CachedBlock* block, CachePriority priority, Victims& victims) REQUIRES(mu_);
  HashedSlots::Entry& FreeEntryFor(std::uint64_t key, Victims& victims) REQUIRES(mu_);
  std::size_t CountBlocks() const REQUIRES(mu_);
  ClockRing& NextRing() REQUIRES(mu_);
  void EvictUntilFits(std::size_t more, Victims& victims) REQUIRES(mu_);
  CachedBlock* PickVictim() REQUIRES(mu_);
  ClockRing& RingOf(CachePriority priority) REQUIRES(mu_);
  void Unlink(CachedBlock* block, Victims& victims) REQUIRES(mu_);
  static void FreeAll(CachedBlock* first);
  static void RetireAll(const Victims& victims);

  std::atomic<std::size_t> budget_;
  std::function<void()> on_growth_ = [] {};
  std::atomic<std::int64_t> charged_{0};
  std::atomic<std::size_t> block_bytes_{0};  // written only while holding mu_

  Mutex mu_;
  ClockRing main_ GUARDED_BY(mu_);
  // The blocks that scans have loaded and that have not been used since. Eviction takes these
  // blocks before those in main_.
  ClockRing probation_ GUARDED_BY(mu_);
  ClockRing parts_ GUARDED_BY(mu_);          // the parts of indexes and filters
  std::uint64_t steps_ GUARDED_BY(mu_) = 0;  // counts the steps of eviction, to age the parts
  bool resizing_ GUARDED_BY(mu_) = false;    // true while SetBudget runs

  Mutex keys_mu_;  // taken before mu_
  std::uint64_t next_key_ GUARDED_BY(keys_mu_) = 0;
  // The cache owns this hash table. The first call of ReserveKeys creates it, and SetBudget
  // replaces and retires it. Any holder of a key may use it under an EpochGuard or under mu_.
  std::atomic<HashedSlots*> hashed_{nullptr};

  mutable Counter hits_;
  mutable Counter misses_;
  FirstMisses first_misses_;
};

}  // namespace beachdb
