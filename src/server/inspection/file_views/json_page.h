// Collects the items of one page of a JSON reply, within limits on their number and size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"

namespace beachdb {

class JsonPage {
 public:
  static constexpr std::size_t kBytesMax = 1u << 20;

  explicit JsonPage(std::uint64_t limit) : limit_(limit) {}

  // Adds an item that is already JSON, even if the page is full.
  void Add(std::string_view json) { text_.append(size_++ == 0 ? "" : ",").append(json); }
  bool full() const { return size_ >= limit_ || text_.size() >= kBytesMax; }
  std::uint64_t size() const { return size_; }
  std::string Array() const { return '[' + text_ + ']'; }

 private:
  std::uint64_t limit_;
  std::uint64_t size_ = 0;
  std::string text_;
};

// Returns the result of JsonText, or "null" if there is no text.
inline std::string JsonTextOrNull(const std::optional<std::string>& text) {
  return text ? JsonText(*text) : "null";
}

// Returns at most `size` bytes from the front of `bytes`, without splitting a UTF-8 character.
inline std::string_view CutBytes(std::string_view bytes, std::size_t size) {
  if (bytes.size() <= size) return bytes;
  constexpr std::size_t kContinuationsMax = 3;
  for (std::size_t back = 0; back <= kContinuationsMax && back < size; ++back) {
    if ((static_cast<unsigned char>(bytes[size - back]) & 0xc0) != 0x80)
      return bytes.substr(0, size - back);
  }
  return bytes.substr(0, size);
}

}  // namespace beachdb
