// The state of a sorted set that has the extension kDeferredRemoval.
//
// A large removal deletes its sort keys as one range. Their member records are ordered by hash, so
// they stay until a cleanup has passed over all member records. Such a record is called stale. See
// docs/internals/formats/collections-sorted-set.md.
//
// Invariants:
//   1. A member record is stale if and only if its sort key is absent from the score index.
//   2. The score of a stale record has a code in [lowest_code, highest_code].
//   3. A stale record has one of the `cursors_left` cursors from `cursor` on. They wrap around.
//   4. A cleanup is scheduled.
#pragma once

#include <cstddef>
#include <cstdint>

#include "types/collection.h"

namespace beachdb::types {

struct DeferredRemoval {
  // The number of different cursors of ScanMembers.
  static constexpr std::uint64_t kCursors = std::uint64_t{1} << 52;

  // Returns the size of the state, which is at the start of the payload.
  static std::size_t SizeIn(const Metadata& metadata) {
    return metadata.has(kDeferredRemoval) ? 4 * sizeof(std::uint64_t) : 0;
  }
  // Decodes the state. Without the extension, the result covers no score and no cursor.
  static Result<DeferredRemoval> Of(const Collection& collection);
  // Stores the state, or removes it together with the extension if no cursors are left.
  void StoreIn(Metadata& metadata) const;

  bool Covers(std::uint64_t code) const { return code >= lowest_code && code <= highest_code; }

  std::uint64_t lowest_code = UINT64_MAX;
  std::uint64_t highest_code = 0;
  std::uint64_t cursor = 0;
  std::uint64_t cursors_left = 0;
};

}  // namespace beachdb::types
