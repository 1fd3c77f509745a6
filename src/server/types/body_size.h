// Estimates the size of a collection without reading all of it, for MEMORY USAGE and the inspector.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "types/collection.h"

namespace beachdb::types {

// Estimates the bytes of a collection's body from its first records and its number of elements. The
// result is exact for a string in chunks, and 0 for a collection without a body.
Result<std::uint64_t> EstimateBodySize(const Collection& collection);

}  // namespace beachdb::types
