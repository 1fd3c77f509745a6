// Estimates the size of a collection without reading all of it.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "types/collection.h"

namespace beachdb::types {

inline constexpr std::uint64_t kDefaultSizeSamples = 16;

// Estimates the bytes of a collection's body from at most `samples` elements, which are spread over
// all of it. Each element counts once, with 20 bytes for its key. An unchanged collection always
// gives the same result. That is exact for a string in chunks and for a collection of at most
// `samples` elements, and 0 for a collection without a body. A Bloom filter counts only the blocks
// that its items are expected to use.
//
// A longer list costs one seek for each sample, a stream at most 16, and any other collection one.
// REQUIRES: samples > 0.
Result<std::uint64_t> EstimateBodySize(const Collection& collection,
                                       std::uint64_t samples = kDefaultSizeSamples);

// Works like EstimateBodySize, but gives the elements the sizes of packed_size.h. A field name that
// several entries of a stream have counts once. The result never exceeds that of EstimateBodySize.
Result<std::uint64_t> EstimatePackedBodySize(const Collection& collection,
                                             std::uint64_t samples = kDefaultSizeSamples);

}  // namespace beachdb::types
