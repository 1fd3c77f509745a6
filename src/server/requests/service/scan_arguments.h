// Parses the arguments of the commands that iterate over keys. The handlers and the commands that
// span shards share these functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "service/command_spec.h"
#include "service/keyspace.h"

namespace beachdb::service {

struct User;

struct RangeQuery {
  KeyRange range;
  ScanOrder order = ScanOrder::kForward;
  std::int64_t limit = INT64_MAX;
};
// Parses `from to [PREFIX prefix] [REV] [LIMIT count]`, which starts at argument i. An empty `from`
// or `to` leaves that side unbounded, and without such arguments the range covers all keys. Returns
// NOPERM unless the user may read the whole range.
Result<RangeQuery> ParseRangeQuery(Arguments args, std::size_t i, const User& user);

// Parses the cursor of SCAN or a similar command.
Result<std::uint64_t> ParseCursor(std::string_view text);

struct KeyFilter {
  std::string_view pattern = "*";
  std::optional<std::string_view> type = {};
};
struct ScanQuery {
  std::uint64_t cursor = 0;
  KeyFilter filter;
  std::int64_t count = 10;
};
// Parses a request of SCAN. The result points into `args`.
Result<ScanQuery> ParseScanQuery(Arguments args);

Result<std::int64_t> ParseIntegerArgument(std::string_view text);
// Parses the number of a logical database.
Result<std::uint8_t> ParseDatabase(std::string_view text);
// Parses the number of records that BEACH.NEXT asks for.
Result<std::int64_t> ParsePageSize(std::string_view text);

}  // namespace beachdb::service
