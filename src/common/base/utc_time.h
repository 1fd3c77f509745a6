// Formats times in UTC. Times count from the start of 1970.
#pragma once

#include <cstdint>
#include <string>

namespace beachdb {

// Returns the second that contains `time_ms`, as strftime writes it with `format`.
// REQUIRES: the result has fewer than 64 bytes.
std::string FormatUtc(const char* format, std::uint64_t time_ms);

// Returns a time such as "2026-01-01T09:30:00.250Z".
std::string TimeText(std::uint64_t time_ms);

}  // namespace beachdb
