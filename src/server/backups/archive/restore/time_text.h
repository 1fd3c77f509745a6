// Parses the times that the commands of an archive accept. Times are milliseconds since 1970.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/utc_time.h"
#include "beachdb/result.h"

namespace beachdb::archive {

using beachdb::TimeText;

// Parses a date with a time of day, as ISO 8601, RFC 2822, date, Git and common logs write it, or
// "@" and the seconds since 1970. A fraction is rounded down to milliseconds. Returns
// kInvalidArgument for a time outside the years 1970 to 9999, and for ambiguous text, such as
// "01/02/2026", the zone "CST", or a time without a zone on a machine whose local time is not UTC.
Result<std::uint64_t> ParseTimeText(std::string_view text);

}  // namespace beachdb::archive
