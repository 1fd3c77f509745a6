// Formats numbers for messages.
#pragma once

#include <cstdint>
#include <string>

#include <fmt/format.h>

namespace beachdb {

// Returns the number with thousands separators, for example "1,234,567".
inline std::string Grouped(std::uint64_t number) {
  return fmt::format("{}", fmt::group_digits(number));
}

// Returns the number followed by the noun, in the plural if needed: "1 file", "2 entries", "2 keys"
// or "2 losses".
inline std::string Counted(std::uint64_t number, std::string noun) {
  if (number != 1) {
    if (noun.ends_with('y') && noun.find_last_of("aeiou") != noun.size() - 2) {
      noun.replace(noun.size() - 1, 1, "ie");
    } else if (noun.ends_with('s')) {
      noun += 'e';
    }
    noun += 's';
  }
  return Grouped(number) + " " + noun;
}

}  // namespace beachdb
