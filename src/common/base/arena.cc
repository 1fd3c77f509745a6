#include "base/arena.h"

#include <algorithm>
#include <new>

#include "base/check.h"
#include "base/huge_pages.h"
#include "base/round_up.h"

namespace beachdb {

namespace {

constexpr std::size_t kPage = 4096;
constexpr std::size_t kChunkMax = kHugePage;

std::size_t CheckedRoundUp(std::size_t bytes, std::size_t unit) {
  CHECK(bytes <= SIZE_MAX - unit);
  return RoundUp(bytes, unit);
}

}  // namespace

Arena::~Arena() {
  for (const Chunk& chunk : chunks_) {
    if (chunk.is_pooled) {
      pool_->GiveBack(chunk.memory);
    } else {
      UnmapPages(chunk.memory.data(), chunk.memory.size());
    }
  }
}

char* Arena::AllocateSlow(std::size_t bytes, std::size_t align) {
  CHECK(align <= kPage && (align & (align - 1)) == 0);
  // If the PagePool has a free 2 MiB page, raise the chunk size to 2 MiB now so that the page gets
  // used. The page is already in memory, so reusing it is cheaper than mapping several small
  // chunks.
  if (chunk_size_ < kChunkMax && pool_ != nullptr && pool_->HasKept(kChunkMax)) {
    chunk_size_ = kChunkMax;
  }
  // Starting a new chunk wastes the unused end of the current chunk, and that waste can be almost
  // as large as the request. To keep the waste small, double the chunk size until the request fits
  // in a quarter of a chunk. A request that exceeds a quarter of the largest chunk size gets its
  // own chunk.
  while (bytes > chunk_size_ / 4 && chunk_size_ < kChunkMax) chunk_size_ *= 2;
  if (bytes > chunk_size_ / 4) {
    // This chunk serves only this request. Later requests continue in the current chunk.
    const std::span<char> own = NewChunk(CheckedRoundUp(bytes, kPage), /*is_reusable=*/true);
    CountUsed(bytes);
    return own.data();
  }
  const std::span<char> chunk = NewChunk(chunk_size_, /*is_reusable=*/chunk_size_ == kChunkMax);
  next_ = chunk.data();
  end_ = next_ + chunk.size();
  chunk_size_ = std::min(chunk_size_ * 2, kChunkMax);
  return Take(0, bytes);  // a chunk is page-aligned, so it needs no padding
}

std::span<char> Arena::NewChunk(std::size_t size, bool is_reusable) {
  // Add the vector entry before allocating the chunk. In the opposite order, the chunk would leak
  // if emplace_back threw.
  Chunk& chunk = chunks_.emplace_back();
  chunk.is_pooled = is_reusable && pool_ != nullptr;
  if (chunk.is_pooled) {
    chunk.memory = pool_->Take(size);
  } else if (char* const data = MapAnyPages(size)) {
    chunk.memory = {data, size};
  }
  if (chunk.memory.empty()) {
    chunks_.pop_back();
    throw std::bad_alloc();
  }
  usage_.store(MemoryUsage() + chunk.memory.size(), std::memory_order_relaxed);
  return chunk.memory;
}

}  // namespace beachdb
