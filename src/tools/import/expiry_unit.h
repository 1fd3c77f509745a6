// Recognises expiry times that were probably written in another unit than their field has.
#pragma once

#include <cstdint>

namespace beachdb::tools {

// Returns whether `time`, as seconds since 1970, is in the years 2001 to 2099.
inline bool LooksLikeSeconds(std::uint64_t time) {
  return time >= 1'000'000'000 && time < 4'102'444'800;
}

// Returns whether `time` is in those years as milliseconds, microseconds or nanoseconds.
inline bool LooksFinerThanSeconds(std::uint64_t time) {
  return LooksLikeSeconds(time / 1000) || LooksLikeSeconds(time / 1'000'000) ||
         LooksLikeSeconds(time / 1'000'000'000);
}

}  // namespace beachdb::tools
