// The circular array that the block cache uses for CLOCK eviction. Each element, called a frame,
// holds one cached block or is free. A cursor, called the hand, moves around the array to look for
// blocks to evict.
//
// A new block takes the most recently freed frame. After an eviction, that is the frame that the
// hand has just passed, so the hand visits all older blocks before it reaches the new one.
//
// This class is not thread-safe, so the cache's mutex guards it. It supports up to 2^32 frames and
// never shrinks. It uses 12 to 24 bytes for each block that it held at its peak.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cache/cached_block.h"

namespace beachdb {

class ClockRing {
 public:
  void Add(CachedBlock* block);
  // REQUIRES: `block` is in this ring.
  void Remove(CachedBlock* block);
  // Moves the hand to the next block and returns that block. Returns nullptr if the ring is empty.
  CachedBlock* Advance();

  std::size_t count() const { return frames_.size() - free_.size(); }
  std::size_t bytes() const { return bytes_; }  // total size of the blocks, including headers

 private:
  std::vector<CachedBlock*> frames_;  // nullptr marks a free frame
  std::vector<std::uint32_t> free_;   // stack of free frame indexes; the latest is at the back
  std::size_t hand_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb
