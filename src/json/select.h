// Finds the values that a path selects in compact text.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "json/meter.h"
#include "json/path.h"

namespace beachdb::json {

struct Match {
  std::string_view value;  // a view of the document
  std::size_t depth = 0;   // the number of arrays and objects that enclose the value
};

// Returns the matches in Redis's order: selector by selector, and for ".." the items of a value
// before those of its descendants. A value can match more than once. A filter tests the items of an
// array or object.
//
// The root costs nothing. A name or an index reads the text only up to the end of its value.
Result<std::vector<Match>> Select(std::span<const Step> steps, std::string_view document,
                                  Meter& meter);
inline Result<std::vector<Match>> Select(const Path& path, std::string_view document,
                                         Meter& meter) {
  return Select(path.steps, document, meter);
}

}  // namespace beachdb::json
