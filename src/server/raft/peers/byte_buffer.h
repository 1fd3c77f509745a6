// A queue of bytes in one contiguous block. Unlike std::string, it does not initialise the space
// that a read will fill, and it grows with realloc, which remaps a large block instead of copying
// it. Thread safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <new>
#include <span>
#include <string_view>
#include <utility>

namespace beachdb::cluster::peers {

class ByteBuffer {
 public:
  ByteBuffer() = default;
  ByteBuffer(const ByteBuffer&) = delete;
  ByteBuffer& operator=(const ByteBuffer&) = delete;
  ~ByteBuffer() { std::free(block_); }

  std::string_view view() const { return {block_ + begin_, size()}; }
  std::size_t size() const { return end_ - begin_; }
  bool empty() const { return end_ == begin_; }

  // Returns space for `bytes` more bytes, which Commit adds to the queue. Invalidates all views.
  std::span<char> Reserve(std::size_t bytes) {
    if (capacity_ - end_ < bytes && begin_ > 0) {
      std::memmove(block_, block_ + begin_, size());
      end_ -= begin_;
      begin_ = 0;
    }
    if (capacity_ - end_ < bytes) {
      const std::size_t capacity = std::max(end_ + bytes, 2 * end_);
      void* const block = std::realloc(block_, capacity);
      if (block == nullptr) throw std::bad_alloc();
      block_ = static_cast<char*>(block);
      capacity_ = capacity;
    }
    return {block_ + end_, bytes};
  }
  void Commit(std::size_t bytes) { end_ += bytes; }
  void Append(std::string_view bytes) {
    Commit(bytes.copy(Reserve(bytes.size()).data(), bytes.size()));
  }
  // Moves all bytes of `other` to the end of this queue, without a copy if this one is empty.
  void TakeFrom(ByteBuffer& other) {
    if (empty()) {
      std::swap(block_, other.block_);
      std::swap(capacity_, other.capacity_);
      begin_ = other.begin_;
      end_ = other.end_;
    } else {
      Append(other.view());
    }
    other.begin_ = other.end_ = 0;
  }

  // Removes bytes from the front. Views of them stay valid until the next Reserve or Append.
  void Consume(std::size_t bytes) {
    begin_ += bytes;
    if (empty()) begin_ = end_ = 0;
  }
  // Removes all bytes, and frees the block if it is larger than `capacity_max`.
  void Clear(std::size_t capacity_max) {
    begin_ = end_ = 0;
    if (capacity_ <= capacity_max) return;
    std::free(block_);
    block_ = nullptr;
    capacity_ = 0;
  }

 private:
  char* block_ = nullptr;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace beachdb::cluster::peers
