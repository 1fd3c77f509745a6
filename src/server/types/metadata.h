// The metadata of a collection: the marked record under the collection's own name. See
// docs/reference/formats/collections.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::types {

// The numbers are stored.
enum class Type : std::uint8_t { kHash = 1, kList, kSet, kSortedSet, kStream };

// Returns the name that the TYPE command reports, such as "zset".
std::string_view NameOf(Type type);

struct Metadata {
  Type type = Type::kHash;
  std::uint64_t count = 0;  // the number of elements
  std::uint64_t id = 0;     // the ID of the body, or 0 if the elements are packed into `payload`
  std::uint64_t seed = 0;   // for the hashes in the keys of the body
  // The number of records that were ever put into the body, up to Collection::kFewRecords.
  std::uint64_t records_written = 0;
  std::string payload = {};  // Each type defines its own.
};

std::string EncodeMetadata(const Metadata& metadata);
// Returns kCorruption for malformed bytes, and kNotSupported for a type of a later version.
Result<Metadata> DecodeMetadata(std::string_view bytes);
// Returns the type of encoded metadata without decoding the rest, or nullopt if it is
// unknown.
std::optional<Type> TypeOfMetadata(std::string_view bytes);
// Returns false if the encoded metadata certainly does not have the body `id`. Metadata that cannot
// be decoded may have any body.
bool MayHaveBody(std::string_view bytes, std::uint64_t id);

}  // namespace beachdb::types
