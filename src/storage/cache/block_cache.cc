#include "cache/block_cache.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"

namespace beachdb {
namespace {

// Blocks of scans may hold this part of the block memory before they are the ones to go.
constexpr std::size_t kProbationShare = 8;
// Blocks of a closing table that go under one lock: some microseconds.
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
    // While we hold the mutex nobody can unlink it, so its reference can be taken.
    if (CachedBlock* winner = slot.load(std::memory_order_relaxed)) return BlockRef(winner);
    if (size > RoomForBlocks() / 2) return block;
    EvictUntilFits(size, victims);

    CachedBlock* cached = block.block();
    cached->slot_ = &slot;
    cached->on_probation_ = priority == CachePriority::kScan;
    RingOf(*cached).Add(cached);
    cached->Ref();  // the cache's own; not before Add, which may run out of memory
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

// Insert adds block bytes and reads the charge; this adds to the charge and reads the block bytes:
// both sequentially consistent, so that one of the two sees the other and evicts.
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

// REQUIRES: at least one block. Two rounds are enough to find an unmarked block, unless readers
// mark them faster than the hand turns: then any one goes.
CachedBlock* BlockCache::PickVictim() {
  for (std::size_t mercy = 2 * (main_.count() + probation_.count()); mercy > 0; --mercy) {
    const bool probation_goes =
        main_.count() == 0 || probation_.bytes() > block_bytes() / kProbationShare;
    CachedBlock* block = (probation_goes ? probation_ : main_).Advance();
    if (!block->TakeUsed()) return block;
    if (probation_goes) {  // used a second time: it has earned a place among the others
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
