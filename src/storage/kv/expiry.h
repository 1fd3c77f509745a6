// Values with an end: what a put with expiry stores, in batches, memtables and tables.
//
//   offset  size  field
//        0     8  expires at          by the database's clock, little-endian: seconds
//                                     (kPutExpiring) or milliseconds (kPutExpiringMs)
//        8     n  value
//
// From that moment on the entry is as good as a tombstone to every reader, snapshots included.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "kv/internal_key.h"

namespace beachdb {

inline constexpr std::size_t kExpirySize = 8;

// A time by the database's clock. Its seconds take all of 64 bits: clocks may be of any era.
struct Moment {
  std::uint64_t second = 0;
  std::uint32_t milli = 0;  // below 1000

  static Moment OfMs(std::uint64_t ms) {
    return {ms / 1000, static_cast<std::uint32_t>(ms % 1000)};
  }
  std::uint64_t SecondRoundedUp() const { return second + (milli > 0 ? 1 : 0); }
  // The largest number there is, for what lies beyond it.
  std::uint64_t Ms() const {
    return second > (UINT64_MAX - milli) / 1000 ? UINT64_MAX : second * 1000 + milli;
  }
  bool IsAfter(Moment other) const {
    return second != other.second ? second > other.second : milli > other.milli;
  }
};

// REQUIRES: at least kExpirySize bytes, here and below.
inline std::uint64_t ExpiresAt(std::string_view stored) { return LoadFixed64(stored.data()); }
// REQUIRES: IsExpiring(kind).
inline Moment EndOf(Kind kind, std::string_view stored) {
  return kind == Kind::kPutExpiring ? Moment{ExpiresAt(stored)} : Moment::OfMs(ExpiresAt(stored));
}
// The first whole second at which it has ended: what tables note, and compactions go by.
inline std::uint64_t EndSecond(std::uint64_t trailer, std::string_view stored) {
  return EndOf(TrailerKind(trailer), stored).SecondRoundedUp();
}
// What dumps call the number.
inline const char* ExpiryName(Kind kind) {
  return kind == Kind::kPutExpiring ? "expires_at" : "expires_at_ms";
}
inline std::string_view ValueBehindExpiry(std::string_view stored) {
  return stored.substr(kExpirySize);
}

inline std::string WithExpiry(std::uint64_t expires_at, std::string_view value) {
  std::string stored;
  stored.reserve(kExpirySize + value.size());
  PutFixed64(stored, expires_at);
  return stored.append(value);
}

// When the puts with an end of one table end: how much of it is dead, told without reading it.
struct Endings {
  std::uint64_t count = 0;   // of such puts
  std::uint64_t first = 0;   // seconds, here and below; 0 if there are none
  std::uint64_t middle = 0;  // by then half of them have ended
  std::uint64_t last = 0;

  // How many of them have ended by `now`, at least.
  std::uint64_t EndedBy(std::uint64_t now) const {
    if (count == 0 || now < first) return 0;
    if (now >= last) return count;
    return now >= middle ? (count + 1) / 2 : 1;
  }
  friend bool operator==(const Endings&, const Endings&) = default;
};
// Of puts that end at these seconds, in any order; they are reordered.
Endings EndingsOf(std::vector<std::uint64_t>& ends);

}  // namespace beachdb
