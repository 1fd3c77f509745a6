// The time stamp with which a standalone server that has an archive ends each batch of writes. It
// is a delete, so it leaves no key behind and is accepted on a full disk.
//
//   \xff\xff a <milliseconds since 1970, as 8 big-endian bytes>
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace beachdb {

inline constexpr std::string_view kTimeStampPrefix =
    "\xff\xff"
    "a";

inline std::string TimeStampKey(std::uint64_t time_ms) {
  std::string key(kTimeStampPrefix);
  PutFixed64(key, __builtin_bswap64(time_ms));
  return key;
}

// Returns the time in `key`, or nullopt if it is not the key of a time stamp.
inline std::optional<std::uint64_t> TimeOfStampKey(std::string_view key) {
  if (key.size() != kTimeStampPrefix.size() + 8 || !key.starts_with(kTimeStampPrefix))
    return std::nullopt;
  return KeyPrefix64(key.substr(kTimeStampPrefix.size()));
}

}  // namespace beachdb
