// A page-aligned buffer for direct I/O.
//
// Large buffers come directly from mmap instead of malloc. malloc keeps a separate arena per
// thread, and long-lived allocations fragment these arenas so that freed memory is not returned.
// Every thread that ever ran a compaction would then keep the memory of its buffers.
//
// This class is movable and not thread-safe. The constructor throws std::bad_alloc if it fails.
#pragma once

#include <cstddef>
#include <utility>

namespace beachdb {

class AlignedBuffer {
 public:
  static constexpr std::size_t kAlignment = 4096;

  AlignedBuffer() = default;
  // Allocates at least `size` bytes. The contents are unspecified.
  explicit AlignedBuffer(std::size_t size);
  AlignedBuffer(AlignedBuffer&& other) noexcept
      : data_(std::exchange(other.data_, nullptr)), size_(std::exchange(other.size_, 0)) {}
  AlignedBuffer& operator=(AlignedBuffer&& other) noexcept {
    AlignedBuffer taken(std::move(other));
    std::swap(data_, taken.data_);
    std::swap(size_, taken.size_);
    return *this;
  }
  AlignedBuffer(const AlignedBuffer&) = delete;
  AlignedBuffer& operator=(const AlignedBuffer&) = delete;
  ~AlignedBuffer();

  char* data() const { return data_; }
  // Returns the size of the buffer in bytes, which is a multiple of kAlignment.
  std::size_t size() const { return size_; }

 private:
  char* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace beachdb
