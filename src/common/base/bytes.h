// Inline functions that compare and copy short byte strings. For strings of the size of a typical
// key, a call to memcmp or memcpy costs more than the work itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/coding.h"

namespace beachdb {

// Returns whether `a` and `b` are equal. Compares the last bytes first, because adjacent keys
// usually share a prefix.
inline bool EqualBytes(std::string_view a, std::string_view b) {
  const std::size_t size = a.size();
  if (size != b.size()) return false;
  if (size < 4) {
    for (std::size_t i = 0; i < size; ++i) {
      if (a[i] != b[i]) return false;
    }
    return true;
  }
  if (size < 8) {
    return LoadFixed32(a.data() + size - 4) == LoadFixed32(b.data() + size - 4) &&
           LoadFixed32(a.data()) == LoadFixed32(b.data());
  }
  if (LoadFixed64(a.data() + size - 8) != LoadFixed64(b.data() + size - 8)) return false;
  for (std::size_t i = 0; i + 8 < size; i += 8) {
    if (LoadFixed64(a.data() + i) != LoadFixed64(b.data() + i)) return false;
  }
  return true;
}

// Returns whether `a` sorts before `b`. It is fastest if they differ in their first 8 bytes.
inline bool BytesLess(std::string_view a, std::string_view b) {
  const std::uint64_t a_prefix = KeyPrefix64(a), b_prefix = KeyPrefix64(b);
  return a_prefix != b_prefix ? a_prefix < b_prefix : a < b;
}

// Copies `from` to `to` in words. The last word may overlap the previous one.
// REQUIRES: `to` and `from` do not overlap.
inline void CopyBytes(char* to, std::string_view from) {
  const std::size_t size = from.size();
  if (size < 4) {
    for (std::size_t i = 0; i < size; ++i) to[i] = from[i];
    return;
  }
  if (size < 8) {
    std::memcpy(to, from.data(), 4);
    std::memcpy(to + size - 4, from.data() + size - 4, 4);
    return;
  }
  for (std::size_t i = 0; i + 8 < size; i += 8) std::memcpy(to + i, from.data() + i, 8);
  std::memcpy(to + size - 8, from.data() + size - 8, 8);
}

}  // namespace beachdb
