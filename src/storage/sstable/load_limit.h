// Limits the bytes that the lookups of one call may read from files and decompress.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>

#include "beachdb/result.h"

namespace beachdb {

struct LoadLimit {
  // Charges `bytes` to the limit, or returns kBusy if that would exceed it. Call it before
  // allocating the memory. Always succeeds if `limit` is nullptr.
  static Status Take(LoadLimit* limit, std::uint64_t bytes) {
    if (limit == nullptr) return OkStatus();
    if (bytes > limit->bytes_max - limit->bytes_loaded)
      return Error(Code::kBusy, "the key's block exceeds the limit of bytes to load");
    limit->bytes_loaded += bytes;
    return OkStatus();
  }

  std::uint64_t bytes_max = 0;
  std::uint64_t bytes_loaded = 0;
};

}  // namespace beachdb
