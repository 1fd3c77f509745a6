#include "cache/block_cache.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"

namespace beachdb {
namespace {

// Blocks that scans have loaded and that have not been used again are kept in the list probation_.
// While that list holds more than 1/kProbationShare of the cached bytes, eviction takes its blocks
// first.
constexpr std::size_t kProbationShare = 8;
// Evict processes at most this many of a table's blocks each time it takes the cache's mutex, so
// that it never holds the mutex for more than a few microseconds.
constexpr std::size_t kEvictedTogether = 32;

}  // namespace

BlockCache::~BlockCache() {
  MutexLock lock(mu_);
  CHECK(main_.count() == 0);
  CHECK(probation_.count() == 0);
}

BlockRef BlockCache::Insert(Slot& slot, BlockRef block, CachePriority priority) {
  const std::size_t size = block.block()->Footprint();
  Victims victims;
  {
    MutexLock lock(mu_);
    // If another thread has already cached this block, return that thread's copy. Taking a
    // reference to the copy is safe, because no thread can evict it while we hold the mutex.
    if (CachedBlock* winner = slot.load(std::memory_order_relaxed)) return BlockRef(winner);
    if (size > RoomForBlocks() / 2) return block;
    EvictUntilFits(size, victims);

    CachedBlock* cached = block.block();
    cached->slot_ = &slot;
    cached->on_probation_ = priority == CachePriority::kScan;
    RingOf(*cached).Add(cached);
    // Increment the reference count on behalf of the cache only after Add has succeeded. Add may
    // throw std::bad_alloc, and a reference that was taken before the exception would leak.
    cached->Ref();
    block_bytes_.fetch_add(size);
    slot.store(cached, std::memory_order_release);
  }
  RetireAll(victims);
  return block;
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
    EvictUntilFits(0, victims);
  }
  RetireAll(victims);
}

std::size_t BlockCache::charged_bytes() const {
  const std::int64_t charged = charged_.load();
  return charged > 0 ? static_cast<std::size_t>(charged) : 0;
}

std::size_t BlockCache::RoomForBlocks() const {
  const std::size_t charged = charged_bytes();
  return charged < budget_ ? budget_ - charged : 0;
}

void BlockCache::EvictUntilFits(std::size_t more, Victims& victims) {
  while (main_.count() + probation_.count() > 0 && block_bytes_.load() + more > RoomForBlocks()) {
    Unlink(PickVictim(), victims);
  }
}

// Returns the next block to evict, chosen by the CLOCK algorithm. The first pass over the blocks
// clears their "used" bits, so the second pass normally finds a block whose bit is clear. If
// readers set the bits again too quickly, the function gives up after two passes and returns an
// arbitrary block.
// REQUIRES: the cache holds at least one block.
CachedBlock* BlockCache::PickVictim() {
  for (std::size_t mercy = 2 * (main_.count() + probation_.count()); mercy > 0; --mercy) {
    const bool probation_goes =
        main_.count() == 0 || probation_.bytes() > block_bytes() / kProbationShare;
    CachedBlock* block = (probation_goes ? probation_ : main_).Advance();
    if (!block->TakeUsed()) return block;
    // If a block that a scan loaded has been used again, move it from probation_ to main_, where it
    // stays cached for longer.
    if (probation_goes) {
      probation_.Remove(block);
      block->on_probation_ = false;
      main_.Add(block);
    }
  }
  CachedBlock* block = probation_.Advance();
  return block != nullptr ? block : main_.Advance();
}

ClockRing& BlockCache::RingOf(const CachedBlock& block) {
  return block.on_probation_ ? probation_ : main_;
}

void BlockCache::Unlink(CachedBlock* block, Victims& victims) {
  RingOf(*block).Remove(block);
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
