// Holds the bytes that a connection has not sent yet. Large replies and shared pub/sub messages are
// added without being copied. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace beachdb::service {

class ReplyQueue {
 public:
  // Returns the buffer to which new replies are appended.
  std::string& tail() {
    if (tail_.size() >= kTailBytesMax) Seal();
    return tail_;
  }
  // Appends the bytes, and leaves the string empty.
  void Take(std::string& bytes) {
    if (bytes.size() < kTailBytesMax) {
      tail() += bytes;
    } else {
      Seal();
      tail_.swap(bytes);
      Seal();
    }
    bytes.clear();
  }
  // Appends a shared buffer without copying it. The buffer does not count towards memory_usage(),
  // because its owner already accounts for it in the memory budget.
  void Share(std::shared_ptr<const std::string> bytes) {
    Seal();
    Push(std::move(bytes), 0);
  }

  // Returns the first contiguous run of unsent bytes.
  std::string_view front() const {
    return std::string_view(sealed_.empty() ? tail_ : *sealed_.front().bytes).substr(sent_);
  }
  // Removes bytes that have been sent. REQUIRES: `bytes` is at most front().size().
  void Remove(std::size_t bytes) {
    sent_ += bytes;
    if (!front().empty()) return;
    if (sealed_.empty()) {
      tail_.clear();
    } else {
      sealed_size_ -= sent_;
      sealed_memory_ -= sealed_.front().memory;
      sealed_.pop_front();
    }
    sent_ = 0;
  }
  // Removes all bytes, and returns them.
  std::string TakeAll() {
    std::string all;
    for (; size() > 0; Remove(front().size())) all += front();
    return all;
  }
  void ReleaseSpareMemory() { tail_.shrink_to_fit(); }

  std::size_t size() const { return sealed_size_ + tail_.size() - sent_; }
  std::size_t memory_usage() const { return sealed_memory_ + tail_.capacity(); }

 private:
  static constexpr std::size_t kTailBytesMax = 512u << 10;
  struct Segment {
    std::shared_ptr<const std::string> bytes;
    std::size_t memory;
  };

  void Push(std::shared_ptr<const std::string> bytes, std::size_t memory) {
    constexpr std::size_t kSegmentBytes = 128;
    sealed_size_ += bytes->size();
    sealed_memory_ += memory + kSegmentBytes;
    sealed_.push_back({std::move(bytes), memory + kSegmentBytes});
  }
  void Seal() {
    if (tail_.empty()) return;
    const std::size_t memory = tail_.capacity();
    Push(std::make_shared<const std::string>(std::exchange(tail_, {})), memory);
  }

  std::list<Segment> sealed_;
  std::string tail_;
  // The number of bytes already sent from the first buffer in sealed_, or from tail_ if sealed_ is
  // empty.
  std::size_t sent_ = 0;
  std::size_t sealed_size_ = 0;
  std::size_t sealed_memory_ = 0;
};

}  // namespace beachdb::service
