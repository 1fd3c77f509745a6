// The circular array that the block cache uses for CLOCK eviction. Each element, called a frame,
// holds one cached block or is free. A cursor, called the hand, moves around the array to look for
// blocks to evict.
//
// A new block takes the most recently freed frame. After an eviction, that frame is the one that
// the hand has just passed. The hand therefore visits all older blocks before it reaches the new
// one.
//
// This class is not thread-safe, so the cache's mutex guards it. The array can have up to 2^32
// frames, and only Compact shrinks it. Its memory use is 12 to 24 bytes per block, based on the
// largest number of blocks that it has held since then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "cache/cached_block.h"

namespace beachdb {

class ClockRing {
 public:
  void Add(CachedBlock* block);
  // REQUIRES: `block` is in this ring.
  void Remove(CachedBlock* block);
  // Advances the CLOCK cursor (hand_) to the next block and returns that block. Returns nullptr if
  // the ring is empty.
  CachedBlock* Advance();
  // Drops the free frames if they are the majority, so that Advance need not skip them. The blocks
  // move to other frames, but the hand visits them in the same order.
  void Compact();

  std::span<CachedBlock* const> frames() const { return frames_; }  // a free frame is nullptr
  std::size_t count() const { return frames_.size() - free_.size(); }
  std::size_t bytes() const { return bytes_; }  // total size of the blocks, including headers

 private:
  std::vector<CachedBlock*> frames_;  // the cached blocks; nullptr marks an unused position
  // indexes of the unused positions in frames_, with the most recently freed last
  std::vector<std::uint32_t> free_;
  std::size_t hand_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb
