// Scans the records of a stream whose keys end with an ID: entries, and all kinds of records of
// pending entries.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "types/collection.h"
#include "types/stream/stream_id.h"

namespace beachdb::types {

// The IDs from `from` to `to`, including both. The range is empty if `from` is greater than `to`.
struct StreamRange {
  StreamId from = kMinStreamId;
  StreamId to = kMaxStreamId;

  bool empty() const { return from > to; }
  bool Contains(StreamId id) const { return from <= id && id <= to; }
};
inline constexpr StreamRange kNoStreamIds{kMaxStreamId, kMinStreamId};

// Describes a set of records whose keys consist of a prefix and an ID.
struct IdRecords {
  std::string prefix;
  std::uint64_t count = 0;
  StreamRange bounds;  // No record is outside these bounds.
  ScanValues values = ScanValues::kRead;
};

using IdVisitor = std::function<Result<bool>(StreamId id, std::string_view value)>;

// Visits the records in `range`. It uses the bounds and the count to avoid the tombstones before
// the first record and after the last one, and it needs no iterator for a range of one ID.
Status ScanIds(const Collection& collection, const IdRecords& set, StreamRange range,
               ScanOrder order, const IdVisitor& visit);
// Deletes the records with this prefix in `range`, as one range.
Status DeleteIds(const Collection& collection, const std::string& prefix, StreamRange range);

}  // namespace beachdb::types
