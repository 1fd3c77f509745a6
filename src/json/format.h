// Adds white space to compact text, as the options of JSON.GET do.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "json/meter.h"

namespace beachdb::json {

struct Style {
  std::string_view indent = {};   // starts a line, once for each level
  std::string_view newline = {};  // comes before each item, and after the last one
  std::string_view space = {};    // follows the colon of a member

  bool is_compact() const { return indent.empty() && newline.empty() && space.empty(); }
};

inline constexpr Style kPretty{.indent = "  ", .newline = "\n", .space = " "};

// Returns a value in this style. Only the meter can make it fail.
Result<std::string> Format(std::string_view value, const Style& style, Meter& meter);

}  // namespace beachdb::json
