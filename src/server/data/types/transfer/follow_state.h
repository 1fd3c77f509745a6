// Defines what a server stores while `beach follow` copies a Redis server to it. The format is
// specified in docs/internals/formats/follow.md.
//
// A replica must not expire a key by its own clock, because a command that extends the TTL may
// still be on its way. Redis sends a DEL when the key expires. The follower therefore stores each
// expiry time far in the future, which is called holding it, and releases the times at the end.
// The TTLs of hash fields keep their times, and are held by a flag (see types/hash/hash_expiry.h).
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb::types {

// The key of the record that holds the follower's token and its position.
inline constexpr std::string_view kFollowKey =
    "\xff\xff"
    "follow";

inline constexpr std::uint64_t kHeldExpiryBaseMs = 4'000'000'000'000'000'000;
// Expiry times from this one on (the year 33658) are stored unchanged.
inline constexpr std::uint64_t kHeldExpiryLimitMs = 1'000'000'000'000'000;

// Returns the held form of an expiry time. The time 0, which means no TTL, is returned unchanged.
constexpr std::uint64_t HoldExpiry(std::uint64_t ms) {
  return ms != 0 && ms < kHeldExpiryLimitMs ? kHeldExpiryBaseMs + ms : ms;
}
constexpr bool IsHeldExpiry(std::uint64_t ms) {
  return ms > kHeldExpiryBaseMs && ms - kHeldExpiryBaseMs < kHeldExpiryLimitMs;
}
// Returns the real time for a held expiry time, and any other time unchanged.
constexpr std::uint64_t ReleaseExpiry(std::uint64_t ms) {
  return IsHeldExpiry(ms) ? ms - kHeldExpiryBaseMs : ms;
}

}  // namespace beachdb::types
