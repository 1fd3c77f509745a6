#include "cache/block_cache.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"

namespace beachdb {
namespace {

// Eviction takes blocks from the probation ring while that ring holds more than 1/kProbationShare
// of the cached bytes.
constexpr std::size_t kProbationShare = 8;
// Evict processes this many slots per lock acquisition, which takes a few microseconds.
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
    // No thread can evict the existing block while we hold the mutex, so it is safe to take a
    // reference to it.
    if (CachedBlock* winner = slot.load(std::memory_order_relaxed)) return BlockRef(winner);
    if (size > RoomForBlocks() / 2) return block;
    EvictUntilFits(size, victims);

    CachedBlock* cached = block.block();
    cached->slot_ = &slot;
    cached->on_probation_ = priority == CachePriority::kScan;
    RingOf(*cached).Add(cached);
    // Take the cache's own reference only after Add, which may throw std::bad_alloc.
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

// Takes the mutex only if blocks must be evicted. Insert reads charged_ before it adds to
// block_bytes_, so a concurrent Insert and Charge can miss each other's update. The total can then
// exceed the budget by that one block, until the next Insert or positive Charge evicts.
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

// Returns the next block to evict. Two passes of the clock hand are enough to find an unused block,
// unless readers mark blocks faster than the hand clears them. In that case, the function returns
// an arbitrary block. REQUIRES: the cache holds at least one block.
CachedBlock* BlockCache::PickVictim() {
  for (std::size_t mercy = 2 * (main_.count() + probation_.count()); mercy > 0; --mercy) {
    const bool probation_goes =
        main_.count() == 0 || probation_.bytes() > block_bytes() / kProbationShare;
    CachedBlock* block = (probation_goes ? probation_ : main_).Advance();
    if (!block->TakeUsed()) return block;
    if (probation_goes) {  // the block was used again, so promote it to the main ring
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
