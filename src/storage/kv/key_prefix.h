// Converts the first 16 bytes of a key into an integer, called the key prefix. Key prefixes sort in
// the same order as the bytes that they contain, so a merging iterator can order most keys with one
// integer comparison.
//
// If two key prefixes are equal, the caller must compare the full keys, even if both keys are
// shorter than 16 bytes. Short keys are padded with zeros, so "a" and "a\0" have the same key
// prefix.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"

namespace beachdb {

__extension__ using KeyPrefix128 = unsigned __int128;

inline constexpr std::size_t kKeyPrefixSize = sizeof(KeyPrefix128);

inline KeyPrefix128 KeyPrefixOf(std::string_view key) {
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
    high = KeyPrefix64(key);
  }
  return KeyPrefix128{high} << 64 | low;
}

}  // namespace beachdb
