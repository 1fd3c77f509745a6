// The vocabulary that both layouts of a list share.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::types {

// The left end of a list has index 0.
enum class ListEnd : std::uint8_t { kLeft, kRight };

// The `count` consecutive indexes that start at `first`.
struct ListRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;

  std::uint64_t end() const { return first + count; }
};

using ListElements = std::span<const std::string_view>;

// Receives an element, which is valid during the call. Returns whether to continue. The visitor
// must not change the list.
using ListVisitor = std::function<Result<bool>(std::string_view element)>;

}  // namespace beachdb::types
