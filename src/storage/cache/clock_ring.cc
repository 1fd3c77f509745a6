#include "cache/clock_ring.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace beachdb {

void ClockRing::Add(CachedBlock* block) {
  if (free_.empty()) {
    CHECK(frames_.size() < UINT32_MAX);
    // Reserve as much capacity in the free list as in frames_, so that Remove can always push onto
    // the free list without allocating memory.
    if (frames_.size() == frames_.capacity()) {
      const std::size_t more = std::max<std::size_t>(64, 2 * frames_.size());
      free_.reserve(more);
      frames_.reserve(more);
    }
    block->frame_ = static_cast<std::uint32_t>(frames_.size());
    frames_.push_back(block);
  } else {
    block->frame_ = free_.back();
    free_.pop_back();
    frames_[block->frame_] = block;
  }
  bytes_ += block->Footprint();
}

void ClockRing::Remove(CachedBlock* block) {
  CHECK(frames_[block->frame_] == block);
  frames_[block->frame_] = nullptr;
  free_.push_back(block->frame_);
  bytes_ -= block->Footprint();
}

CachedBlock* ClockRing::Advance() {
  if (count() == 0) return nullptr;
  for (;;) {
    if (hand_ >= frames_.size()) hand_ = 0;
    CachedBlock* block = frames_[hand_++];
    // The next block's header is probably not in the CPU cache, so prefetch it while the caller
    // examines this block.
    if (hand_ < frames_.size()) __builtin_prefetch(frames_[hand_]);
    if (block != nullptr) return block;
  }
}

void ClockRing::Compact() {
  if (free_.size() <= count()) return;
  // Allocate first, so that no block has moved if the allocation throws.
  ClockRing dense;
  dense.free_.reserve(count());
  dense.frames_.reserve(count());
  while (dense.count() < count()) dense.Add(Advance());
  *this = std::move(dense);
}

}  // namespace beachdb
