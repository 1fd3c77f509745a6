// The summary of the TTLs of a hash's fields. It starts the payload of a hash with the extension
// kFieldTtls, so a lookup or a scan of keys can tell from the metadata alone that all fields have
// expired. See docs/internals/formats/collections-hash.md.
//
//   summary = held byte, varint count, varint earliest time, varint latest time,
//             varint last number, varint reclaimed number
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace beachdb::types {

// Says whether a writer leaves the TTLs of a hash held. No field expires while they are held, which
// lets a load or a migration finish its work on the hash first.
enum class TtlHold : std::uint8_t { kRelease, kHold };

struct TtlSummary {
  void AppendTo(std::string& out) const;
  // Takes a summary off the front of `in`. Returns false if it is malformed.
  bool TakeFrom(std::string_view& in);

  bool is_held = false;
  std::uint64_t count = 0;  // of the stored fields that have a TTL, including expired ones
  std::uint64_t earliest_ms = 0;
  std::uint64_t latest_ms = 0;
  std::uint64_t last_number = 0;  // Each TTL gets the next number.
  // All TTLs that end at earliest_ms have higher numbers than this one.
  std::uint64_t reclaimed_number = 0;
};

// The times are Unix milliseconds, and 0 means never.
struct HashExpiry {
  std::uint64_t first_field_ms = 0;
  std::uint64_t all_fields_ms = 0;  // From this time on, the key does not exist.
  bool is_held = false;
};

// Reads the encoded metadata of any type. It returns no times for malformed bytes, which the
// command that opens the collection reports.
HashExpiry ExpiryOfHash(std::string_view metadata);

}  // namespace beachdb::types
