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
    if (IsPooled(chunk.size)) {
      pool_->GiveBack(chunk.data);
    } else {
      UnmapPages(chunk.data, chunk.size);
    }
  }
}

char* Arena::AllocateSlow(std::size_t bytes, std::size_t align) {
  CHECK(align <= kPage && (align & (align - 1)) == 0);
  // If the PagePool has a free 2 MiB page, raise the chunk size to 2 MiB now so that the page gets
  // used. The page is already in memory, so reusing it is cheaper than mapping several small
  // chunks.
  if (chunk_size_ < kChunkMax && pool_ != nullptr && pool_->HasKept()) chunk_size_ = kChunkMax;
  // Starting a new chunk wastes the unused end of the current chunk, and that waste can be almost
  // as large as the request. To keep the waste small, double the chunk size until the request fits
  // in a quarter of a chunk. A request that exceeds a quarter of the largest chunk size gets its
  // own chunk.
  while (bytes > chunk_size_ / 4 && chunk_size_ < kChunkMax) chunk_size_ *= 2;
  if (bytes > chunk_size_ / 4) {
    CountUsed(bytes);
    // This chunk serves only this request. Later requests continue in the current chunk.
    return NewChunk(CheckedRoundUp(bytes, kPage));
  }
  next_ = NewChunk(chunk_size_);
  end_ = next_ + chunk_size_;
  chunk_size_ = std::min(chunk_size_ * 2, kChunkMax);
  return Take(0, bytes);  // a chunk is page-aligned, so it needs no padding
}

char* Arena::NewChunk(std::size_t size) {
  // Add the vector entry before allocating the chunk. In the opposite order, the chunk would leak
  // if push_back threw.
  chunks_.push_back({nullptr, size});
  char* data = IsPooled(size)      ? pool_->Take()
               : size >= kHugePage ? MapHugePages(size)
                                   : MapPages(size);
  if (data == nullptr) {
    chunks_.pop_back();
    throw std::bad_alloc();
  }
  chunks_.back().data = data;
  usage_.store(usage_.load(std::memory_order_relaxed) + size, std::memory_order_relaxed);
  return data;
}

}  // namespace beachdb
