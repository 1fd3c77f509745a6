// The inner loop of a vector scan, with one implementation for each instruction set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace beachdb::search {

// This many dimensions of a code share a scale.
inline constexpr std::size_t kBlockDimensions = 32;

// Returns the sum of query[i] * elements[i] * scales[i / kBlockDimensions] over all blocks, modulo
// 2^32. The elements are signed bytes, and the scales are unsigned bytes. The arithmetic is exact,
// so all implementations return the same result.
using DotProduct = std::int32_t (*)(const std::int16_t* query, const char* scales,
                                    const char* elements, std::size_t blocks);

// Returns the implementations that this processor can run. The first is portable, and the last is
// the fastest.
std::vector<DotProduct> SupportedDotProducts();

}  // namespace beachdb::search
