// Defines the encoding of a value with a TTL, which is the same in batches, memtables and tables.
//
//   offset  size  field
//        0     8  expiry time         on the database's clock, little-endian; in seconds for
//                                     kPutExpiring and its reference, else in milliseconds
//        8     n  value
//
// From its expiry time on, the entry acts as a tombstone for every reader, including snapshots.
// A marked put (kPutMarked) always has this encoding, and its expiry time is 0 if it has no TTL.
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

// A point in time on the database's clock. The clock may count from any starting point, so its
// seconds alone may need all 64 bits. A single 64-bit count of milliseconds could overflow, which
// is why the seconds and the milliseconds are separate fields.
struct Moment {
  std::uint64_t second = 0;
  std::uint32_t milli = 0;  // 0 to 999

  static Moment OfMs(std::uint64_t ms) {
    return {ms / 1000, static_cast<std::uint32_t>(ms % 1000)};
  }
  std::uint64_t SecondRoundedUp() const { return second + (milli > 0 ? 1 : 0); }
  // Returns the time in milliseconds, or UINT64_MAX if that would overflow.
  std::uint64_t Ms() const {
    return second > (UINT64_MAX - milli) / 1000 ? UINT64_MAX : second * 1000 + milli;
  }
  bool IsAfter(Moment other) const {
    return second != other.second ? second > other.second : milli > other.milli;
  }
};

// Returns true if this kind stores its expiry time in seconds, and false if it uses milliseconds.
inline constexpr bool ExpiresInSeconds(Kind kind) {
  return kind == Kind::kPutExpiring || kind == kReferenceExpiring;
}
// Returns the expiry time at the start of the encoded value `stored`. All functions in this file
// require `stored` to have at least kExpirySize bytes.
inline std::uint64_t ExpiresAt(std::string_view stored) { return LoadFixed64(stored.data()); }
// Returns true if an entry has a TTL. `kind` may be any kind, and `stored` is the entry's value.
inline bool HasTtl(Kind kind, std::string_view stored) {
  return IsExpiring(kind) && (kind != Kind::kPutMarked || ExpiresAt(stored) != 0);
}
// Returns the expiry time of a stored value as a Moment. REQUIRES: IsExpiring(kind).
inline Moment EndOf(Kind kind, std::string_view stored) {
  return ExpiresInSeconds(kind) ? Moment{ExpiresAt(stored)} : Moment::OfMs(ExpiresAt(stored));
}
// Returns the expiry time of the encoded value `stored`, rounded up to a whole second. Table
// metadata and compactions work with whole seconds.
inline std::uint64_t EndSecond(std::uint64_t trailer, std::string_view stored) {
  return EndOf(TrailerKind(trailer), stored).SecondRoundedUp();
}
// Returns the field name under which the dump tools print the expiry time.
inline const char* ExpiryName(Kind kind) {
  return ExpiresInSeconds(kind) ? "expires_at" : "expires_at_ms";
}
inline std::string_view ValueBehindExpiry(std::string_view stored) {
  return stored.substr(kExpirySize);
}

// Returns whether the value of a marked put, without its expiry time, needs kFeatureExtendedPut.
inline bool IsExtendedValue(std::string_view value) {
  return !value.empty() && static_cast<unsigned char>(value.front()) >= 0x80;
}
// Returns whether that value also needs kFeatureReceiptPut.
inline bool IsReceiptValue(std::string_view value) {
  return !value.empty() && static_cast<unsigned char>(value.front()) >= 0xC0;
}
// Returns whether that value also needs kFeatureUsersPut, which is the bit kUsersPut of a batch.
inline bool IsUsersValue(std::string_view value) {
  return !value.empty() && static_cast<unsigned char>(value.front()) >= 0xE0;
}
inline constexpr std::uint32_t kUsersPut = 32;

inline std::string WithExpiry(std::uint64_t expires_at, std::string_view value) {
  std::string stored;
  stored.reserve(kExpirySize + value.size());
  PutFixed64(stored, expires_at);
  return stored.append(value);
}

// Summarizes the expiry times in one table, so that the engine can estimate how much of the table
// has expired without reading it. All times are in seconds.
struct Endings {
  std::uint64_t count = 0;   // number of entries with a TTL
  std::uint64_t first = 0;   // earliest expiry time; 0 if no entry has a TTL
  std::uint64_t middle = 0;  // median expiry time
  std::uint64_t last = 0;

  // Returns a lower bound on the number of entries that have expired at time `now`.
  std::uint64_t EndedBy(std::uint64_t now) const {
    if (count == 0 || now < first) return 0;
    if (now >= last) return count;
    return now >= middle ? (count + 1) / 2 : 1;
  }
  friend bool operator==(const Endings&, const Endings&) = default;
};
// Returns the summary of the expiry times in `ends`, which are in seconds and need not be sorted.
// Reorders `ends`.
Endings EndingsOf(std::vector<std::uint64_t>& ends);

}  // namespace beachdb
