// Allocates the memory of one Lua state. A script creates many small strings and tables, and the
// collector frees them in bursts that overflow the thread cache of malloc. The pool keeps such
// blocks in one free list for each size.
//
// Thread safety: none. Limits: it keeps at most kSpareBytesMax bytes of free blocks.
#pragma once

#include <array>
#include <cstddef>

namespace beachdb::scripts {

class BlockPool {
 public:
  static constexpr std::size_t kSpareBytesMax = 512u << 10;

  BlockPool() = default;
  BlockPool(const BlockPool&) = delete;
  BlockPool& operator=(const BlockPool&) = delete;
  ~BlockPool() { ReleaseSpareBlocks(); }

  // Works like realloc. `block` is null, or has `old_size` bytes. REQUIRES: new_size > 0.
  void* Resize(void* block, std::size_t old_size, std::size_t new_size);
  // `block` is null, or has `size` bytes.
  void Free(void* block, std::size_t size);

  std::size_t spare_bytes() const { return spare_bytes_; }
  void ReleaseSpareBlocks();

 private:
  // The sizes are 24, 40, 56 and so on, which glibc's malloc provides without padding.
  static constexpr std::size_t kClasses = 32;
  static constexpr std::size_t ClassOf(std::size_t size) { return size < 9 ? 0 : (size - 9) / 16; }
  static constexpr std::size_t SizeOf(std::size_t size_class) { return 24 + 16 * size_class; }

  struct SpareBlock {
    SpareBlock* next;
  };

  void* Allocate(std::size_t size);

  std::array<SpareBlock*, kClasses> spare_ = {};
  std::size_t spare_bytes_ = 0;
};

}  // namespace beachdb::scripts
