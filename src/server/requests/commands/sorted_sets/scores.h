// Converts scores and ranges between their text in commands and their values.
#pragma once

#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service::sorted_sets {

// Parses a score or weight. Returns nullopt for NaN, and for a number beyond the range of a double.
std::optional<double> ParseScore(std::string_view text);
// Parses the bounds of ZRANGEBYSCORE, such as "(1.5" or "+inf".
Result<types::SortKeyRange> ParseScoreRange(std::string_view min, std::string_view max);

struct NameRange {
  types::NameBound from;
  types::NameBound to;
};
// Parses the bounds of ZRANGEBYLEX, such as "[a", "(b", "-" or "+".
Result<NameRange> ParseNameRange(std::string_view min, std::string_view max);

}  // namespace beachdb::service::sorted_sets
