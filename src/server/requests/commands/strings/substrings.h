// Steps that the commands for the bytes and the bits of a string share.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb::service {

// The indexes in [begin, end).
struct IndexSpan {
  std::size_t begin = 0;
  std::size_t end = 0;
};
// Converts inclusive indexes into a span within a sequence of `size` elements. A negative index
// counts from the end, and an index before the start selects the first element.
IndexSpan ClampIndexes(std::int64_t first, std::int64_t last, std::size_t size);
// Returns whether both indexes are negative and in the wrong order. GETRANGE and BITCOUNT then
// select nothing, even if ClampIndexes would move both indexes to the first element.
inline bool AreCrossed(std::int64_t first, std::int64_t last) { return first < 0 && last < first; }

}  // namespace beachdb::service
