// Validates JSON text (RFC 8259), and turns it into compact text.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "json/meter.h"
#include "json/value.h"

namespace beachdb::json {

// Returns the compact text of `input`, which is never longer. Members keep their order, and a name
// that repeats keeps its first position and its last value. Numbers keep their digits.
//
// Returns kInvalidArgument, with the line and the column, if the input is malformed, is not UTF-8,
// nests deeper than `depth_max`, or has a number beyond the range of a double.
Result<std::string> Parse(std::string_view input, Meter& meter, std::size_t depth_max = kDepthMax);
// The message of the error for too many levels starts with these words.
inline constexpr std::string_view kTooDeep = "recursion limit exceeded";

}  // namespace beachdb::json
