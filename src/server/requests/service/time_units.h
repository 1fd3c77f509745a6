// Units of time. The server measures durations in nanoseconds, unless a name states another unit.
#pragma once

#include <cstdint>

namespace beachdb::service {

inline constexpr std::uint64_t kMillisecond = 1'000'000;
inline constexpr std::uint64_t kSecond = 1000 * kMillisecond;
// A timeout that never expires, or a point in time that is never reached.
inline constexpr std::uint64_t kForever = UINT64_MAX;

// Returns the time `nanos` after `now`, or kForever if that would overflow.
inline std::uint64_t Later(std::uint64_t now, std::uint64_t nanos) {
  return nanos < kForever - now ? now + nanos : kForever;
}

}  // namespace beachdb::service
