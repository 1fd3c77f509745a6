// Keeps the tools from judging TTLs by the system clock if an application has set another clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::tools {

// Returns the last recorded time, in seconds, of the application's own clock. Returns nullopt if
// the TTLs of the database in `directory` refer to the system clock, or to one that agreed with it.
Result<std::optional<std::uint64_t>> OwnClockTime(const std::string& directory);

// Returns `opened`, the result of opening `directory`. If OwnClockTime returns a time, the handle's
// clock stands still at that time.
Result<Db> WithRecordedClock(Result<Db> opened, const std::string& directory);

}  // namespace beachdb::tools
