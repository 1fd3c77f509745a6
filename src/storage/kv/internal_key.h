// An internal key identifies one version of a user key. docs/internals/formats/internal_key.md
// specifies the format.
//
//   offset    size  field
//        0       n  user key
//        n       8  trailer: seqno << 8 | kind, little-endian
//
// Internal keys are ordered by user key, ascending and compared as unsigned bytes, and then by
// trailer, descending. The newest version of a key therefore comes first. Sequence numbers (seqnos)
// have 56 bits.
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb {

using Seqno = std::uint64_t;

inline constexpr Seqno kMaxSeqno = (Seqno{1} << 56) - 1;

// The type of an operation or entry. These values are stored in WAL files and tables. No kind has
// the value 0, so zeroed bytes never parse as an entry.
enum class Kind : std::uint8_t {
  kDelete = 1,
  kPut = 2,
  kDeleteRange = 3,  // a range tombstone; stored separately from point entries (range_tombstones.h)
  kGuard = 4,  // a precondition on a key (see Guard in batch_format.h); occurs only in batches
  kPutExpiring = 5,    // a put whose value starts with its expiry time in seconds (expiry.h)
  kPutExpiringMs = 6,  // a put whose value starts with its expiry time in milliseconds
  kPutMarked = 7,      // like kPutExpiringMs, but readers see a mark, and the time 0 means no TTL
};
inline constexpr Kind kLastKind = Kind::kPutMarked;  // the last kind that a batch may hold

// The following kinds occur only in tables. A reference stands for a put whose value was moved to
// a value table (kv/reference.h).
inline constexpr Kind kReferenceExpiring = Kind{8};    // stands for a kPutExpiring
inline constexpr Kind kReferenceExpiringMs = Kind{9};  // stands for a kPutExpiringMs
inline constexpr Kind kReference = Kind{10};           // stands for a kPut
inline constexpr Kind kSeparatedValue = Kind{11};      // the kind of all entries of a value table

inline constexpr bool IsReference(Kind kind) {
  return kind >= kReferenceExpiring && kind <= kReference;
}
// Returns true if the value of an entry of this kind starts with an expiry time. A marked put has
// that field even if it has no TTL (see HasTtl in expiry.h).
inline constexpr bool IsExpiring(Kind kind) {
  return kind >= Kind::kPutExpiring && kind <= kReferenceExpiringMs;
}
// Returns the name that the dump tools print for `kind`, such as "put" or "delete_range". Returns
// "unknown" for an invalid kind.
inline constexpr std::string_view KindName(Kind kind) {
  constexpr std::string_view kNames[] = {"unknown",
                                         "delete",
                                         "put",
                                         "delete_range",
                                         "guard",
                                         "put_expiring",
                                         "put_expiring_ms",
                                         "put_marked",
                                         "reference_expiring",
                                         "reference_expiring_ms",
                                         "reference",
                                         "separated_value"};
  const auto i = static_cast<std::uint8_t>(kind);
  return kNames[i <= static_cast<std::uint8_t>(kSeparatedValue) ? i : 0];
}
// A placeholder Kind that is used only in seek targets. Its numeric value is larger than that of
// every real kind. Versions of a key are sorted by (seqno, kind) in descending order, so such a
// target sorts before every entry that has the same key and sequence number.
inline constexpr Kind kKindForSeek = Kind{255};

inline constexpr std::uint64_t PackTrailer(Seqno seqno, Kind kind) {
  return seqno << 8 | static_cast<std::uint8_t>(kind);
}
inline constexpr Seqno TrailerSeqno(std::uint64_t trailer) { return trailer >> 8; }
inline constexpr Kind TrailerKind(std::uint64_t trailer) {
  return static_cast<Kind>(trailer & 0xff);
}
// Returns the trailer (packed sequence number and kind) to use in a seek target, so that the seek
// finds the newest version of a key that is visible at `snapshot`.
inline constexpr std::uint64_t SeekTrailer(Seqno snapshot) {
  return PackTrailer(snapshot, kKindForSeek);
}

// Compares two internal keys. Returns a negative number if a sorts before b, zero if they are
// equal, and a positive number if a sorts after b.
inline int CompareInternal(std::string_view a_key, std::uint64_t a_trailer, std::string_view b_key,
                           std::uint64_t b_trailer) {
  if (const int order = a_key.compare(b_key); order != 0) return order;
  return a_trailer > b_trailer ? -1 : a_trailer < b_trailer ? 1 : 0;
}

}  // namespace beachdb
