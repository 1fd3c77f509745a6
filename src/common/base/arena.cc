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
  // Prefer a pooled huge page, which is already resident, to small chunks that need new memory.
  if (chunk_size_ < kChunkMax && pool_ != nullptr && pool_->HasKept()) chunk_size_ = kChunkMax;
  // Starting a new chunk abandons the rest of the current one. Limit that waste to a quarter of a
  // chunk, by growing the chunk size or by giving the request its own chunk.
  while (bytes > chunk_size_ / 4 && chunk_size_ < kChunkMax) chunk_size_ *= 2;
  if (bytes > chunk_size_ / 4) {
    CountUsed(bytes);
    return NewChunk(CheckedRoundUp(bytes, kPage));  // the current chunk stays in use
  }
  next_ = NewChunk(chunk_size_);
  end_ = next_ + chunk_size_;
  chunk_size_ = std::min(chunk_size_ * 2, kChunkMax);
  return Take(0, bytes);  // a chunk is page-aligned, so it needs no padding
}

char* Arena::NewChunk(std::size_t size) {
  // Grow the vector first, so that the chunk does not leak if push_back throws.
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
