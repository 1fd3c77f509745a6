// The operators and functions of expressions, except for those that skip an operand.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "beachdb/result.h"
#include "search/aggregate/meter.h"
#include "search/aggregate/value.h"

namespace beachdb::search::aggregate {

using Operands = std::span<const Value>;

struct Function {
  std::string_view name;  // in lower case
  std::size_t operands_min;
  std::size_t operands_max;
  // The caller counts the work of reading each operand once. No operand is missing.
  Result<Value> (*call)(Operands operands, Meter& meter);
};

// Returns the function or operator with this name, such as "strlen" or "<=", or null.
const Function* FindFunction(std::string_view name);

}  // namespace beachdb::search::aggregate
