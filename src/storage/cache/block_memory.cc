#include "cache/block_memory.h"

#include <bit>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/huge_pages.h"
#include "base/per_process.h"

namespace beachdb {
namespace {

constexpr std::size_t kLine = 64;
constexpr std::align_val_t kLineAlignment{kLine};
constexpr std::size_t kSteps = 16;  // size classes per power of two
// For allocations of up to this many bytes, the size classes are 64 bytes (one cache line) apart.
constexpr std::size_t kFineMax = kSteps * kLine;
constexpr std::size_t kChunkHeader = kLine;
constexpr std::size_t kPage = 4096;
constexpr int kGrowingMax = 2;

// Returns the offset of the first allocation (cell) in a huge page, which comes after the page's
// Chunk header. If `cell_size` is a multiple of 4 KiB, the offset is 4 KiB, so that every cell is
// aligned to 4 KiB. The alignment helps if the system provides ordinary 4 KiB pages instead of a
// huge page, because each cell then spans as few pages as possible.
std::size_t FirstCell(std::size_t cell_size) {
  return cell_size % kPage == 0 ? kPage : kChunkHeader;
}

#if defined(BEACHDB_SANITIZED)
constexpr auto kSourceOfProcess = BlockMemory::Source::kGeneralAllocator;
#else
constexpr auto kSourceOfProcess = BlockMemory::Source::kChunks;
#endif

}  // namespace

BlockMemory& BlockMemory::OfProcess() {
  static constinit PerProcess<BlockMemory, kSourceOfProcess> memory;
  return memory.Get();
}

BlockMemory::~BlockMemory() {
  for (Size& size : sizes_) {
    MutexLock lock(size.mu);
    CHECK(size.outside == 0);
    if (size.with_room == nullptr) continue;
    CHECK(size.with_room->used == 0 && size.with_room->next == nullptr);
    GiveBackHugePage(reinterpret_cast<char*>(size.with_room));
  }
}

// ---- sizes --------------------------------------------------------------------------------------

std::size_t BlockMemory::IndexOf(std::size_t bytes) {
  if (bytes <= kFineMax) return bytes == 0 ? 0 : (bytes - 1) / kLine;
  // `doubling` is the largest n for which 2^n < bytes.
  const auto doubling = static_cast<std::size_t>(std::bit_width(bytes - 1)) - 1;
  const std::size_t step = (std::size_t{1} << doubling) / kSteps;
  const std::size_t within = (bytes - 1 - (std::size_t{1} << doubling)) / step;
  return kSteps + (doubling - 10) * kSteps + within;
}

std::size_t BlockMemory::SizeAt(std::size_t index) {
  if (index < kSteps) return (index + 1) * kLine;
  const std::size_t doubling = 10 + (index - kSteps) / kSteps;
  const std::size_t base = std::size_t{1} << doubling;
  return base + (index % kSteps + 1) * (base / kSteps);
}

std::size_t BlockMemory::CellSize(std::size_t bytes) {
  return bytes > kCellMax ? (bytes + kLine - 1) / kLine * kLine : SizeAt(IndexOf(bytes));
}

std::uint32_t BlockMemory::CellsOf(std::size_t size) {
  return static_cast<std::uint32_t>((kHugePage - FirstCell(size)) / size);
}

// ---- cells --------------------------------------------------------------------------------------

BlockMemory::Cell BlockMemory::New(std::size_t bytes) {
  const std::size_t cell_size = CellSize(bytes);
  if (bytes <= kCellMax) {
    Size& size = sizes_[IndexOf(bytes)];
    MutexLock lock(size.mu);
    if (size.with_room == nullptr && size.outside >= kHugePage && source_ == Source::kChunks)
      AddChunk(size);
    if (Chunk* const chunk = size.with_room) {
      char* memory = nullptr;
      if (chunk->free != nullptr) {
        memory = reinterpret_cast<char*>(std::exchange(chunk->free, chunk->free->next));
      } else {
        memory = reinterpret_cast<char*>(chunk) + FirstCell(cell_size) + chunk->fresh++ * cell_size;
      }
      ++chunk->used;
      const bool full = chunk->free == nullptr && chunk->fresh == CellsOf(cell_size);
      if (full) Unlink(size, chunk);
      return {memory, true};
    }
    size.outside += cell_size;
  }
  return {static_cast<char*>(::operator new(cell_size, kLineAlignment)), false};
}

void BlockMemory::Delete(Cell cell, std::size_t bytes) {
  const std::size_t cell_size = CellSize(bytes);
  if (!cell.in_chunk) {
    ::operator delete(cell.memory, kLineAlignment);
    if (bytes > kCellMax) return;
    Size& size = sizes_[IndexOf(bytes)];
    MutexLock lock(size.mu);
    size.outside -= cell_size;
    return;
  }
  auto* const chunk = reinterpret_cast<Chunk*>(reinterpret_cast<std::uintptr_t>(cell.memory) &
                                               ~std::uintptr_t{kHugePage - 1});
  Size& size = sizes_[IndexOf(bytes)];
  {
    MutexLock lock(size.mu);
    const bool was_full = chunk->free == nullptr && chunk->fresh == CellsOf(cell_size);
    chunk->free = new (cell.memory) FreeCell{chunk->free};
    if (was_full) Link(size, chunk);
    const bool only_one = chunk->previous == nullptr && chunk->next == nullptr;
    if (--chunk->used > 0 || only_one) return;
    Unlink(size, chunk);
  }
  GiveBackHugePage(reinterpret_cast<char*>(chunk));
  chunk_bytes_.fetch_sub(kHugePage, std::memory_order_relaxed);
}

// ---- chunks -------------------------------------------------------------------------------------

void BlockMemory::AddChunk(Size& size) {
  char* const page = TakeHugePage();
  if (page == nullptr) return;
  chunk_bytes_.fetch_add(kHugePage, std::memory_order_relaxed);
  // The first access to a huge page can take milliseconds, so it happens without the lock. Further
  // threads keep the lock, because each of them would otherwise add a chunk of its own.
  if (size.growing < kGrowingMax) {
    ++size.growing;
    {
      MutexUnlock unlock(size.mu);
      *static_cast<volatile char*>(page) = 0;
    }
    --size.growing;
  }
  Link(size, new (page) Chunk{});
}

void BlockMemory::Link(Size& size, Chunk* chunk) {
  chunk->previous = nullptr;
  chunk->next = size.with_room;
  if (chunk->next != nullptr) chunk->next->previous = chunk;
  size.with_room = chunk;
}

void BlockMemory::Unlink(Size& size, Chunk* chunk) {
  (chunk->previous != nullptr ? chunk->previous->next : size.with_room) = chunk->next;
  if (chunk->next != nullptr) chunk->next->previous = chunk->previous;
  chunk->previous = chunk->next = nullptr;
}

}  // namespace beachdb
