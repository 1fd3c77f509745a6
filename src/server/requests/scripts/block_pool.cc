#include "scripts/block_pool.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#endif

namespace beachdb::scripts {
namespace {

// Lets AddressSanitizer report an access to a block of `capacity` bytes beyond its first `size`.
void LimitAccess([[maybe_unused]] void* block, [[maybe_unused]] std::size_t size,
                 [[maybe_unused]] std::size_t capacity) {
#if defined(__SANITIZE_ADDRESS__)
  ASAN_POISON_MEMORY_REGION(block, capacity);
  ASAN_UNPOISON_MEMORY_REGION(block, size);
#endif
}

}  // namespace

void* BlockPool::Allocate(std::size_t size) {
  const std::size_t size_class = ClassOf(size);
  if (size_class >= kClasses) return std::malloc(size);
  SpareBlock* const block = spare_[size_class];
  if (block == nullptr) return std::malloc(SizeOf(size_class));
  spare_[size_class] = block->next;
  __builtin_prefetch(block->next);  // It has usually left the CPU's cache since it was freed.
  spare_bytes_ -= SizeOf(size_class);
  LimitAccess(block, size, SizeOf(size_class));
  return block;
}

void BlockPool::Free(void* block, std::size_t size) {
  const std::size_t size_class = ClassOf(size);
  if (block == nullptr || size_class >= kClasses ||
      spare_bytes_ + SizeOf(size_class) > kSpareBytesMax)
    return std::free(block);
  LimitAccess(block, sizeof(SpareBlock), SizeOf(size_class));
  spare_[size_class] = new (block) SpareBlock{spare_[size_class]};
  spare_bytes_ += SizeOf(size_class);
}

void* BlockPool::Resize(void* block, std::size_t old_size, std::size_t new_size) {
  if (block == nullptr) return Allocate(new_size);
  if (ClassOf(std::min(old_size, new_size)) >= kClasses) return std::realloc(block, new_size);
  void* const moved = Allocate(new_size);
  if (moved == nullptr) return nullptr;
  std::memcpy(moved, block, std::min(old_size, new_size));
  Free(block, old_size);
  return moved;
}

void BlockPool::ReleaseSpareBlocks() {
  for (SpareBlock*& first : spare_) {
    while (SpareBlock* const block = first) {
      first = block->next;
      std::free(block);
    }
  }
  spare_bytes_ = 0;
}

}  // namespace beachdb::scripts
