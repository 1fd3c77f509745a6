// Wraps XXH3 from the xxHash library. Its main use is to hash keys for Bloom filters.
#pragma once

#include <cstdint>
#include <string_view>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace beachdb {

// Returns the 64-bit hash of `bytes`. The hash function must never change, because the Bloom
// filters in existing table files were built with it.
inline std::uint64_t Hash64(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

}  // namespace beachdb
