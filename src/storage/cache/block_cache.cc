#include "cache/block_cache.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"
#include "base/huge_pages.h"

namespace beachdb {
namespace {

// Blocks that scans have loaded and that have not been used again are kept in the list probation_.
// While that list holds more than 1/kProbationShare of the cached data, eviction takes its blocks
// first.
constexpr std::size_t kProbationShare = 8;
// Evict processes at most this many of a table's blocks each time it takes the cache's mutex, so
// that it never holds the mutex for more than a few microseconds.
constexpr std::size_t kEvictedTogether = 32;

// Eviction leaves 1/kDataShare of the cached bytes to data blocks. The parts of indexes and filters
// may use the rest.
constexpr std::size_t kDataShare = 8;
// Below that limit, one step of eviction in kPartAging examines a part, so that parts that are no
// longer used eventually leave the cache.
constexpr std::uint64_t kPartAging = 16;
// The hash table has one bucket for this many bytes of the budget, which is two entries for each
// block of 4 KiB. It then takes less than 1% of the budget.
constexpr std::size_t kBudgetPerBucket = 8u << 10;
constexpr std::size_t kBucketsMax = 4u << 20;
// SetBudget processes at most this many blocks or buckets each time it takes the cache's mutex.
constexpr std::size_t kResizeStep = 256;

constexpr CachePriority kAllPriorities[] = {CachePriority::kNormal, CachePriority::kScan,
                                            CachePriority::kPart};

std::size_t BucketsFor(std::size_t budget) {
  return std::clamp<std::size_t>(budget / kBudgetPerBucket, 1, kBucketsMax);
}

// Returns the memory of a hash table with `buckets` buckets, as an amount for Charge.
std::int64_t ChargeOfBuckets(std::size_t buckets) {
  return static_cast<std::int64_t>(buckets * sizeof(HashedSlots::Bucket));
}

}  // namespace

// Sets resizing_ for a scope. No block enters a ring or changes its ring meanwhile.
class BlockCache::Resizing {
 public:
  explicit Resizing(BlockCache& cache) : cache_(cache) { Set(true); }
  ~Resizing() { Set(false); }
  Resizing(const Resizing&) = delete;
  Resizing& operator=(const Resizing&) = delete;

 private:
  void Set(bool resizing) {
    MutexLock lock(cache_.mu_);
    cache_.resizing_ = resizing;
  }

  BlockCache& cache_;
};

BlockCache::~BlockCache() {
  MutexLock lock(mu_);
  if (const std::unique_ptr<HashedSlots> table{hashed()}) {
    Victims victims;
    for (HashedSlots::Bucket& bucket : table->buckets()) {
      for (const HashedSlots::Entry& entry : bucket.entries) {
        if (CachedBlock* block = Peek(entry.slot)) Unlink(block, victims);
      }
    }
    FreeAll(victims.first);
  }
  CHECK(CountBlocks() == 0);
}

BlockRef BlockCache::Insert(Slot& slot, BlockRef block, CachePriority priority) {
  Victims victims;
  bool grown = false;
  {
    MutexLock lock(mu_);
    // If another thread has already cached this block, return that thread's copy. Taking a
    // reference to the copy is safe, because no thread can evict it while we hold the mutex.
    if (CachedBlock* winner = slot.load(std::memory_order_relaxed)) return BlockRef(winner);
    if (Refuses(block)) return block;
    grown = Link(slot, block.block(), priority, victims);
  }
  RetireAll(victims);
  if (grown) on_growth_();
  return block;
}

std::uint64_t BlockCache::ReserveKeys(std::uint32_t count) {
  MutexLock lock(keys_mu_);
  if (hashed() == nullptr) {
    const std::size_t buckets = BucketsFor(budget());
    hashed_.store(new HashedSlots(buckets), std::memory_order_release);
    Charge(ChargeOfBuckets(buckets));
  }
  return std::exchange(next_key_, next_key_ + count);
}

BlockRef BlockCache::InsertHashed(std::uint64_t key, BlockRef block, CachePriority priority) {
  Victims victims;
  bool grown = false;
  {
    MutexLock lock(mu_);
    if (CachedBlock* winner = hashed()->Find(key)) return BlockRef(winner);
    if (Refuses(block)) return block;
    HashedSlots::Entry& entry = FreeEntryFor(key, victims);
    entry.key.store(key, std::memory_order_release);
    grown = Link(entry.slot, block.block(), priority, victims);
  }
  RetireAll(victims);
  if (grown) on_growth_();
  return block;
}

// Returns an empty entry in the bucket of `key`. If the bucket is full, evicts one of its blocks,
// preferably one that has not been used recently.
HashedSlots::Entry& BlockCache::FreeEntryFor(std::uint64_t key, Victims& victims) {
  auto& entries = hashed()->BucketOf(key).entries;
  for (HashedSlots::Entry& entry : entries) {
    if (Peek(entry.slot) == nullptr) return entry;
  }
  std::size_t i = key % entries.size();
  for (std::size_t tries = 0; tries < entries.size() && Peek(entries[i].slot)->TakeUsed();
       ++tries) {
    i = (i + 1) % entries.size();
  }
  Unlink(Peek(entries[i].slot), victims);
  return entries[i];
}

bool BlockCache::Refuses(const BlockRef& block) const {
  return resizing_ || block.block()->Footprint() > RoomForBlocks() / 2;
}

// Makes space for `block`, adds it to the cache, and publishes it in the empty slot `slot`.
// Returns whether the callback of OnGrowth is due.
bool BlockCache::Link(Slot& slot, CachedBlock* block, CachePriority priority, Victims& victims) {
  const std::size_t size = block->Footprint();
  EvictUntilFits(size, victims);
  block->slot_ = &slot;
  block->priority_ = priority;
  RingOf(block->priority_).Add(block);
  // Increment the reference count on behalf of the cache only after Add has succeeded. Add may
  // throw std::bad_alloc, and a reference that was taken before the exception would leak.
  block->Ref();
  const std::size_t before = block_bytes_.fetch_add(size);
  slot.store(block, std::memory_order_release);
  return before / kHugePage != (before + size) / kHugePage && before >= kSmallBytes &&
         HasRoomFor(kPreparedHugePages * kHugePage);
}

void BlockCache::Evict(std::span<Slot> slots) {
  while (!slots.empty()) {
    const std::span<Slot> some = slots.first(std::min(kEvictedTogether, slots.size()));
    slots = slots.subspan(some.size());
    Victims victims;
    {
      MutexLock lock(mu_);
      for (Slot& slot : some) {
        if (CachedBlock* block = slot.load(std::memory_order_relaxed)) Unlink(block, victims);
      }
    }
    FreeAll(victims.first);
  }
}

// Charge takes the mutex only if it has to evict blocks, so it can race with Insert. Insert may
// read charged_ before Charge updates it, while Charge reads block_bytes_ before Insert updates it.
// Neither of them then evicts, and memory use exceeds the budget by at most the inserted block. The
// next Insert, or the next Charge of a positive amount, evicts the excess.
void BlockCache::Charge(std::int64_t bytes) {
  charged_.fetch_add(bytes);
  if (bytes <= 0 || block_bytes_.load() <= RoomForBlocks()) return;
  Victims victims;
  {
    MutexLock lock(mu_);
    if (!resizing_) EvictUntilFits(0, victims);
  }
  RetireAll(victims);
}

void BlockCache::SetBudget(std::size_t bytes) {
  {
    const Resizing resizing(*this);
    std::size_t old_buckets = 0;
    {
      // A hash table that ReserveKeys creates after this point already has the new size.
      MutexLock lock(keys_mu_);
      budget_.store(bytes, std::memory_order_relaxed);
      if (hashed() != nullptr) old_buckets = hashed()->buckets().size();
    }
    const std::size_t buckets = old_buckets == 0 ? 0 : BucketsFor(bytes);
    // Evict first, so that the remaining blocks fit in a smaller hash table.
    EvictByAddress(ChargeOfBuckets(buckets) - ChargeOfBuckets(old_buckets));
    if (buckets != old_buckets) Rehash(buckets);
  }
  Victims victims;
  {
    MutexLock lock(mu_);
    for (const CachePriority priority : kAllPriorities) RingOf(priority).Compact();
    EvictUntilFits(0, victims);  // makes space for the charges that arrived meanwhile
  }
  RetireAll(victims);
}

// Returns the positions of all blocks, with the highest address first.
// REQUIRES: resizing_ is set.
std::vector<BlockCache::Candidate> BlockCache::ListCandidates() {
  std::vector<Candidate> candidates;
  {
    MutexLock lock(mu_);
    candidates.reserve(CountBlocks());
  }
  for (const CachePriority priority : kAllPriorities) {
    for (std::size_t frame = 0;;) {
      MutexLock lock(mu_);
      const auto frames = RingOf(priority).frames();
      const std::size_t end = std::min(frame + kResizeStep, frames.size());
      if (frame == end) break;
      for (; frame < end; ++frame) {
        if (frames[frame] == nullptr) continue;
        candidates.push_back({reinterpret_cast<std::uintptr_t>(frames[frame]),
                              static_cast<std::uint32_t>(frame), priority});
      }
    }
  }
  std::ranges::sort(candidates, std::greater<>(), &Candidate::address);
  return candidates;
}

// Evicts blocks until the rest would fit in the budget after a Charge of `coming_charge`. The
// blocks go in the order of their addresses, because BlockMemory returns only empty huge pages to
// the system. CLOCK would leave some blocks in almost every page. A hot block that is evicted here
// costs one miss. REQUIRES: resizing_ is set.
void BlockCache::EvictByAddress(std::int64_t coming_charge) {
  const auto fits = [&] {
    const auto used = static_cast<std::int64_t>(block_bytes() + charged_bytes());
    return std::cmp_less_equal(used + coming_charge, budget());
  };
  if (fits()) return;
  const std::vector<Candidate> candidates = ListCandidates();
  for (std::size_t i = 0; i < candidates.size() && !fits();) {
    Victims victims;
    {
      MutexLock lock(mu_);
      const std::size_t end = std::min(i + kResizeStep, candidates.size());
      for (; i < end && !fits(); ++i) {
        // The frame is free if the block's table has closed.
        CachedBlock* const block = RingOf(candidates[i].priority).frames()[candidates[i].frame];
        if (block != nullptr) Unlink(block, victims);
      }
    }
    RetireAll(victims);
  }
}

// Moves the hashed blocks to a new hash table with `buckets` buckets. A reader misses a block that
// has not moved yet.
// REQUIRES: resizing_ is set, and a hash table exists.
void BlockCache::Rehash(std::size_t buckets) {
  HashedSlots* const old = hashed_.exchange(new HashedSlots(buckets));
  // Nothing may throw while blocks point into the old table, so the victims are retired at the end.
  Victims victims;
  for (std::span<HashedSlots::Bucket> rest = old->buckets(); !rest.empty();) {
    const std::span<HashedSlots::Bucket> some = rest.first(std::min(kResizeStep, rest.size()));
    rest = rest.subspan(some.size());
    MutexLock lock(mu_);
    for (HashedSlots::Bucket& bucket : some) {
      for (HashedSlots::Entry& from : bucket.entries) {
        CachedBlock* const block = Peek(from.slot);
        if (block == nullptr) continue;
        // The old entry is cleared, because a later eviction clears only the new one.
        from.slot.store(nullptr, std::memory_order_release);
        const std::uint64_t key = from.key.load(std::memory_order_relaxed);
        HashedSlots::Entry& to = FreeEntryFor(key, victims);
        to.key.store(key, std::memory_order_release);
        block->slot_ = &to.slot;
        to.slot.store(block, std::memory_order_release);
      }
    }
  }
  charged_.fetch_add(ChargeOfBuckets(buckets) - ChargeOfBuckets(old->buckets().size()));
  Retire(old, [](void* table) { delete static_cast<HashedSlots*>(table); });
  RetireAll(victims);
}

std::size_t BlockCache::charged_bytes() const {
  const std::int64_t charged = charged_.load();
  return charged > 0 ? static_cast<std::size_t>(charged) : 0;
}

std::size_t BlockCache::RoomForBlocks() const {
  const std::size_t charged = charged_bytes();
  const std::size_t most = budget();
  return charged < most ? most - charged : 0;
}

std::size_t BlockCache::CountBlocks() const {
  return main_.count() + probation_.count() + parts_.count();
}

// Returns the list in which the next step of eviction looks for a block.
// REQUIRES: the cache holds at least one block.
ClockRing& BlockCache::NextRing() {
  const std::size_t data_bytes = main_.bytes() + probation_.bytes();
  if (parts_.count() > 0 &&
      (data_bytes <= block_bytes() / kDataShare || ++steps_ % kPartAging == 0)) {
    return parts_;
  }
  return main_.count() == 0 || probation_.bytes() > data_bytes / kProbationShare ? probation_
                                                                                 : main_;
}

void BlockCache::EvictUntilFits(std::size_t more, Victims& victims) {
  while (CountBlocks() > 0 && block_bytes_.load() + more > RoomForBlocks()) {
    Unlink(PickVictim(), victims);
  }
}

// Returns the next block to evict, chosen by the CLOCK algorithm. The first pass over the blocks
// clears their "used" bits, so the second pass normally finds a block whose bit is clear. If
// readers set the bits again too quickly, the function gives up after two passes and returns an
// arbitrary block.
// REQUIRES: the cache holds at least one block.
CachedBlock* BlockCache::PickVictim() {
  for (std::size_t mercy = 2 * CountBlocks(); mercy > 0; --mercy) {
    CachedBlock* block = NextRing().Advance();
    if (!block->TakeUsed()) return block;
    // If a block that a scan loaded has been used again, move it from probation_ to main_, where it
    // stays cached for longer.
    if (block->priority_ == CachePriority::kScan) {
      probation_.Remove(block);
      block->priority_ = CachePriority::kNormal;
      main_.Add(block);
    }
  }
  return (probation_.count() > 0 ? probation_ : NextRing()).Advance();
}

ClockRing& BlockCache::RingOf(CachePriority priority) {
  if (priority == CachePriority::kNormal) return main_;
  return priority == CachePriority::kScan ? probation_ : parts_;
}

void BlockCache::Unlink(CachedBlock* block, Victims& victims) {
  RingOf(block->priority_).Remove(block);
  const std::size_t bytes = block->Footprint();
  block_bytes_.fetch_sub(bytes);
  block->slot_->store(nullptr, std::memory_order_release);
  block->next_ = std::exchange(victims.first, block);
  victims.bytes += bytes;
}

void BlockCache::FreeAll(CachedBlock* first) {
  while (first != nullptr) std::exchange(first, first->next_)->Unref();
}

void BlockCache::RetireAll(const Victims& victims) {
  if (victims.first == nullptr) return;
  Retire(
      victims.first, [](void* first) { FreeAll(static_cast<CachedBlock*>(first)); }, victims.bytes);
}

}  // namespace beachdb
