// Limits how many bytes one API call may read from table files and decompress, summed over all of
// its lookups.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>

#include "beachdb/result.h"

namespace beachdb {

struct LoadLimit {
  // Adds `bytes` to limit->bytes_loaded, or returns kBusy if the total would exceed
  // limit->bytes_max. Call this function before allocating the memory for those bytes. Always
  // succeeds if `limit` is nullptr.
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
