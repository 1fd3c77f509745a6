// The head of a key is its first 16 bytes as an integer that sorts like those bytes. Comparing
// heads decides most comparisons in a merging iterator, and nearly all of them for keys of up to 16
// bytes. Shorter keys are padded with zeros, so two keys with equal heads still need a full
// comparison.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"

namespace beachdb {

__extension__ using KeyHead128 = unsigned __int128;

inline constexpr std::size_t kKeyHeadSize = sizeof(KeyHead128);

inline KeyHead128 HeadOf(std::string_view key) {
  const char* p = key.data();
  const std::size_t size = key.size();
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  if (size >= 16) [[likely]] {
    high = __builtin_bswap64(LoadFixed64(p));
    low = __builtin_bswap64(LoadFixed64(p + 8));
  } else if (size > 8) {
    high = __builtin_bswap64(LoadFixed64(p));
    // Load the last 8 bytes of the key, and shift out the bytes that are already in `high`.
    low = __builtin_bswap64(LoadFixed64(p + size - 8)) << (8 * (16 - size));
  } else {
    high = KeyHead64(key);
  }
  return KeyHead128{high} << 64 | low;
}

}  // namespace beachdb
