// Parses the arguments that describe a key range: from to [PREFIX prefix] [REV] [LIMIT count]. An
// empty `from` or `to` leaves that side of the range unbounded.
#pragma once

#include <cstddef>
#include <cstdint>

#include "service/call.h"

namespace beachdb::service {

struct RangeQuery {
  KeyRange range;
  ScanOrder order = ScanOrder::kForward;
  std::int64_t limit = INT64_MAX;
};

// Parses and returns the range that starts at argument i. If there are no such arguments, the range
// covers all keys. Returns NOPERM unless the user may read the whole range.
Result<RangeQuery> RangeAt(const Call& call, std::size_t i);

}  // namespace beachdb::service
