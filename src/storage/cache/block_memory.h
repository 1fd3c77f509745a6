// A slab allocator for cached blocks that uses huge pages. With normal pages, a random block read
// would miss the TLB whenever it misses the CPU cache.
//
// Each allocation, called a "cell", is rounded up to a size class. There are 16 classes per power
// of two, so rounding up wastes at most one sixteenth of a cell. A "chunk" is one huge page that is
// divided into cells of one class.
//
// At first, the cells of a class come from the general allocator (operator new), so that a small
// database uses little memory. The class switches to chunks once enough of its cells are in use to
// fill a chunk. Cells above 64 KiB always come from the general allocator. Empty chunks are
// returned to the system, except for one per class.
//
// The free cells in a chunk do not count against the budget of any cache. New allocations use them
// before another chunk is allocated.
//
// In sanitizer builds, all cells come from the general allocator so that the sanitizer can check
// them.
//
// This class is thread-safe, with one lock per size class. New throws std::bad_alloc if the system
// is out of memory.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/mutex.h"

namespace beachdb {

class BlockMemory {
 public:
  struct Cell {
    char* memory;
    bool in_chunk;
  };

  enum class Source : std::uint8_t { kChunks, kGeneralAllocator };

  explicit BlockMemory(Source source = Source::kChunks) : source_(source) {}
  ~BlockMemory();  // REQUIRES: every allocation has been freed with Delete
  BlockMemory(const BlockMemory&) = delete;
  BlockMemory& operator=(const BlockMemory&) = delete;

  // Returns the process-wide instance. It is never destroyed, because a block may outlive every
  // cache.
  static BlockMemory& OfProcess();

  // Allocates at least `bytes` bytes, aligned to a 64-byte cache line, and returns the allocation.
  Cell New(std::size_t bytes);
  // Frees `cell`. `bytes` must be the size that was passed to New.
  void Delete(Cell cell, std::size_t bytes);

  // Returns the number of bytes that New really allocates for a request of `bytes` bytes, after
  // rounding up to a size class.
  static std::size_t CellSize(std::size_t bytes);
  // Returns the total size in bytes of the huge pages that the allocator currently holds.
  std::size_t chunk_bytes() const { return chunk_bytes_.load(std::memory_order_relaxed); }

 private:
  static constexpr std::size_t kCellMax = 64u << 10;
  // The number of size classes. There are 16 classes up to 1 KiB, and 16 more for each of the 6
  // powers of two from there to 64 KiB.
  static constexpr std::size_t kSizes = 16 + 16 * 6;

  struct FreeCell {
    FreeCell* next;
  };
  // The header at the start of a chunk, which is a huge page divided into cells of one size.
  struct Chunk {
    // `previous` and `next` link this huge page into its size class's list of huge pages that still
    // have free space.
    Chunk* previous;
    Chunk* next;
    FreeCell* free;
    std::uint32_t used;   // number of allocations (cells) in this huge page that are in use
    std::uint32_t fresh;  // the cells at this index and above have never been allocated
  };
  struct Size {
    Mutex mu;
    Chunk* with_room GUARDED_BY(mu) = nullptr;
    // The number of bytes of this size class that are currently allocated with operator new instead
    // of from huge pages.
    std::size_t outside GUARDED_BY(mu) = 0;
    int growing GUARDED_BY(mu) = 0;  // the number of threads that have released `mu` in AddChunk
  };

  static std::size_t IndexOf(std::size_t bytes);
  static std::size_t SizeAt(std::size_t index);
  static std::uint32_t CellsOf(std::size_t size);
  static void Link(Size& size, Chunk* chunk) REQUIRES(size.mu);
  static void Unlink(Size& size, Chunk* chunk) REQUIRES(size.mu);
  // Puts a new chunk at the front of size.with_room, unless the system has no memory for it.
  // May release the lock meanwhile.
  void AddChunk(Size& size) REQUIRES(size.mu);

  const Source source_;
  std::atomic<std::size_t> chunk_bytes_{0};
  std::array<Size, kSizes> sizes_;
};

}  // namespace beachdb
