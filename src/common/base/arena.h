// A bump allocator for one memtable. The arena frees all of its memory at once when it is
// destroyed.
//
// The arena allocates from chunks of memory that it maps with mmap. The first chunk is 16 KiB, and
// each later chunk is twice as large, up to 2 MiB. The 2 MiB chunks are aligned and request huge
// pages, which avoids TLB misses when searching a large memtable. A PagePool can recycle the 2 MiB
// chunks. If the pool has a page ready, the arena starts with that page and skips the small chunks.
//
// There is no size limit. A request that would waste much of a chunk gets a chunk of its own, which
// the pool also recycles. A failed allocation throws std::bad_alloc and leaves the arena usable.
//
// Only one thread may allocate at a time. Any thread may call MemoryUsage() and BytesUsed(), and
// read the allocated memory.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/huge_pages.h"
#include "base/page_pool.h"

namespace beachdb {

class Arena {
 public:
  // `pool` supplies the large chunks and must outlive the arena. If it is nullptr, all chunks come
  // from the operating system.
  explicit Arena(PagePool* pool = nullptr) : pool_(pool) {}
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  // Returns `bytes` bytes of uninitialized, unaligned memory. Never returns nullptr, even for 0
  // bytes.
  char* Allocate(std::size_t bytes) {
    if (bytes > static_cast<std::size_t>(end_ - next_)) [[unlikely]] {
      return AllocateSlow(bytes, 1);
    }
    return Take(0, bytes);
  }

  // Works like Allocate, but aligns the result to `align`, which must be a power of two up to 4096.
  char* AllocateAligned(std::size_t bytes, std::size_t align = 8) {
    const std::size_t padding = -reinterpret_cast<std::uintptr_t>(next_) & (align - 1);
    if (bytes + padding > static_cast<std::size_t>(end_ - next_)) [[unlikely]] {
      return AllocateSlow(bytes, align);
    }
    return Take(padding, bytes);
  }

  // Returns the total size, in bytes, of the memory chunks that the arena has mapped. This amount
  // counts against the database's memory budget. The first chunks are small, so a nearly empty
  // memtable uses little of that budget.
  std::size_t MemoryUsage() const { return usage_.load(std::memory_order_relaxed); }
  // Returns the number of bytes that the arena has handed out, including padding. The engine uses
  // this number to decide when a memtable is full.
  std::size_t BytesUsed() const { return used_.load(std::memory_order_relaxed); }

 private:
  struct Chunk {
    std::span<char> memory;
    bool is_pooled = false;
  };

  char* Take(std::size_t padding, std::size_t bytes) {
    char* result = next_ + padding;
    next_ = result + bytes;
    CountUsed(padding + bytes);
    return result;
  }
  // Only one thread writes used_, so a plain load and store can replace an atomic addition.
  void CountUsed(std::size_t bytes) {
    used_.store(used_.load(std::memory_order_relaxed) + bytes, std::memory_order_relaxed);
  }

  char* AllocateSlow(std::size_t bytes, std::size_t align);
  // Returns a chunk of at least `size` bytes. Only a reusable chunk comes from the pool.
  std::span<char> NewChunk(std::size_t size, bool is_reusable);

  PagePool* const pool_;
  // A dummy byte. next_ points to this byte until the first chunk is allocated, so that Allocate(0)
  // does not return nullptr.
  char nothing_ = 0;
  char* next_ = &nothing_;
  char* end_ = &nothing_;
  std::size_t chunk_size_ = 16u << 10;  // size of the next chunk
  std::vector<Chunk> chunks_;
  std::atomic<std::size_t> usage_{0};
  std::atomic<std::size_t> used_{0};
};

}  // namespace beachdb
