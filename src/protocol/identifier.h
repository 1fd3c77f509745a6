// Checks the names of functions and of their libraries.
#pragma once

#include <algorithm>
#include <string_view>

namespace beachdb::protocol {

// Returns whether the name is not empty, and has only ASCII letters, digits and underscores.
inline bool IsIdentifier(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

}  // namespace beachdb::protocol
