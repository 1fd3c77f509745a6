// A path selects values in a document. It has one of two syntaxes:
//
//   JSONPath  $, $.a.b, $['a',"b"], $[0,-1], $[1:9:2], $.*, $..a, $[?(@.a < 1 && !@.b)]
//   legacy    ., a.b, .a[0], and any other JSONPath without its "$"
//
// Both select the same values. The commands differ in how they reply to them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "json/meter.h"

namespace beachdb::json {

// The number of selectors and operands in a path, including those of its filters.
inline constexpr std::size_t kPathPartsMax = 1024;
// The number of filters, parentheses and negations that may enclose each other.
inline constexpr std::size_t kFilterDepthMax = 16;

struct Step;

// A filter, or a part of one.
struct Expression {
  enum class Op : std::uint8_t {
    kLiteral,
    kFromCurrent,  // a path that starts with @
    kFromRoot,     // a path that starts with $
    kNot,
    kAnd,
    kOr,
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
  };

  Op op = Op::kLiteral;
  std::string literal;  // a value
  std::vector<Step> steps;
  std::vector<Expression> operands;
};

// Selects some items of an array or object.
struct Selector {
  enum class By : std::uint8_t { kName, kIndex, kSlice, kWildcard, kFilter };

  By by = By::kWildcard;
  std::string name;  // a string value, with its quotes
  // A slice is [index, end). Negative positions count from the end of the array.
  std::int64_t index = 0;
  std::int64_t end = INT64_MAX;
  std::int64_t stride = 1;
  Expression filter;
};

struct Step {
  bool is_recursive = false;  // The step follows "..", so it also applies to all descendants.
  std::vector<Selector> selectors;
};

// A path owns its data, and any number of threads may use it.
struct Path {
  // Returns kInvalidArgument, with the position, if the text is malformed or exceeds a limit.
  static Result<Path> Parse(std::string_view text, Meter& meter);

  bool is_root() const { return steps.empty(); }
  // Returns whether each step is one name or one index, so that at most one value matches.
  bool is_static() const;

  bool is_legacy = false;
  std::vector<Step> steps;
};

// Returns whether the text of a path has the legacy syntax.
bool IsLegacyPath(std::string_view text);
// Returns the text of a path in the syntax of JSONPath.
std::string AsJsonPath(std::string_view text);

}  // namespace beachdb::json
