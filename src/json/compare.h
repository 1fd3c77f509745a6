// Compares values, for filters and for JSON.ARRINDEX.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "json/meter.h"
#include "json/value.h"

namespace beachdb::json {

// Says whether an integer can equal a number with a fraction or an exponent, such as 3 and 3.0.
enum class Numbers : std::uint8_t { kByValue, kByValueAndType };

// Returns whether two values are equal. The order of members does not matter.
Result<bool> AreEqual(std::string_view a, std::string_view b, Numbers numbers, Meter& meter);

// Orders two numbers by value, or two strings by their bytes. Any other values are unordered.
Result<std::partial_ordering> Order(std::string_view a, std::string_view b, Meter& meter);

// Returns the members of an object in the order of their quoted names.
Result<std::vector<Item>> SortedMembers(std::string_view object, Meter& meter);

}  // namespace beachdb::json
