// A range in arguments: from to [PREFIX prefix] [REV] [LIMIT count]. An empty bound is none.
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

// The arguments from the i-th on; none: all keys. Its user must have the right to read all of it.
Result<RangeQuery> RangeAt(const Call& call, std::size_t i);

}  // namespace beachdb::service
