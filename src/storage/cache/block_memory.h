// A slab allocator for cached blocks that uses huge pages. With normal pages, a random block read
// would miss the TLB whenever it misses the CPU cache.
//
// Each allocation is a cell of some size class. A chunk is one huge page that is divided into cells
// of one class. There are 16 classes per power of two, so rounding up wastes at most one sixteenth
// of a cell. A class starts to use chunks only when a whole chunk's worth of its cells is in use,
// which keeps the memory use of a small database low. Until then, and for sizes above 64 KiB, cells
// come from the general allocator. Empty chunks are returned to the system, except for one per
// class.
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
  ~BlockMemory();  // REQUIRES: all cells have been deleted
  BlockMemory(const BlockMemory&) = delete;
  BlockMemory& operator=(const BlockMemory&) = delete;

  // Returns the process-wide instance. It is never destroyed, because a block may outlive every
  // cache.
  static BlockMemory& OfProcess();

  // Returns a cell of at least `bytes` bytes that is aligned to a cache line.
  Cell New(std::size_t bytes);
  // Frees `cell`. `bytes` must be the size that was passed to New.
  void Delete(Cell cell, std::size_t bytes);

  // Returns the actual size of the cell that New allocates for `bytes` bytes.
  static std::size_t CellSize(std::size_t bytes);
  // Returns the total size of the chunks that are currently allocated.
  std::size_t chunk_bytes() const { return chunk_bytes_.load(std::memory_order_relaxed); }

 private:
  static constexpr std::size_t kCellMax = 64u << 10;
  // 16 classes up to 1 KiB, then 16 for each of 6 doublings
  static constexpr std::size_t kSizes = 16 + 16 * 6;

  struct FreeCell {
    FreeCell* next;
  };
  // The header of a chunk, stored at the start of its huge page.
  struct Chunk {
    Chunk* previous;  // links the chunks of this size class that have free cells
    Chunk* next;
    FreeCell* free;
    std::uint32_t used;   // number of cells in use
    std::uint32_t fresh;  // index of the first cell never used; all later cells are unused too
  };
  struct Size {
    Mutex mu;
    Chunk* with_room GUARDED_BY(mu) = nullptr;
    std::size_t outside GUARDED_BY(mu) = 0;  // bytes of this class taken from the general allocator
  };

  static std::size_t IndexOf(std::size_t bytes);
  static std::size_t SizeAt(std::size_t index);
  static std::uint32_t CellsOf(std::size_t size);
  static void Link(Size& size, Chunk* chunk) REQUIRES(size.mu);
  static void Unlink(Size& size, Chunk* chunk) REQUIRES(size.mu);
  Chunk* NewChunk();

  const Source source_;
  std::atomic<std::size_t> chunk_bytes_{0};
  std::array<Size, kSizes> sizes_;
};

}  // namespace beachdb
