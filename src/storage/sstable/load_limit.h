// A limit on the bytes that the lookups of one call read from files and decompress.
//
// Thread safety: none.
#pragma once

#include <cstdint>

#include "beachdb/result.h"

namespace beachdb {

struct LoadLimit {
  // Counts `bytes` before their memory is allocated, or returns kBusy if they exceed the limit. A
  // null limit admits everything.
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
