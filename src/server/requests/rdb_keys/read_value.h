// Decodes the collection in a payload of RESTORE.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "types/metadata.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

// REQUIRES: the type is not kString.
types::Type CollectionTypeOf(rdb::ValueType value_type);

// The contents of a collection, as the rows of types::Chunk.
struct DecodedCollection {
  types::Type type = types::Type::kHash;
  std::string rows;
};

// Decodes a payload, and counts the work and the memory in `records`. Hash fields that have expired
// are kept, with their times. Returns kInvalidArgument if the payload is malformed, has no
// elements, or has any data that BeachDB cannot store. REQUIRES: rdb::HasValidChecksum(payload),
// and the payload does not hold a string.
Result<DecodedCollection> DecodeCollection(std::string_view payload, types::Records& records);

}  // namespace beachdb::rdb_keys
