// Parses the times that the commands of an archive accept. Times are milliseconds since 1970.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::archive {

// Parses a time such as "2026-01-31T09:30:00.250Z", or "@" and the seconds since 1970. A space may
// replace the "T", the seconds are optional, and the zone may be " UTC" or an offset. A fraction is
// rounded down to milliseconds. Returns kInvalidArgument for any other form, for a time outside the
// years 1970 to 9999, and for a time without a zone on a machine whose local time is not UTC.
Result<std::uint64_t> ParseTimeText(std::string_view text);

}  // namespace beachdb::archive
