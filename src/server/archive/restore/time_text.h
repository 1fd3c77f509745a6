// Formats and parses the times that the commands of an archive show and accept. Times are
// milliseconds since 1970.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::archive {

// Returns the time in UTC, such as "2026-01-01T09:30:00.250Z".
std::string TimeText(std::uint64_t ms);

// Parses "2026-01-01T09:30:00" with an optional fraction and an optional zone ("Z" or "+02:00"), or
// "@" and the seconds since 1970 with an optional fraction. A space may replace the "T". A time
// without a zone is in UTC, and a fraction is rounded down to milliseconds. Returns
// kInvalidArgument for all other text, and for a time outside the years 1970 to 9999.
Result<std::uint64_t> ParseTimeText(std::string_view text);

}  // namespace beachdb::archive
