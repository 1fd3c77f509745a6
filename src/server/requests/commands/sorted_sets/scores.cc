#include "commands/sorted_sets/scores.h"

#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "base/parse_number.h"
#include "base/try.h"
#include "service/errors.h"

namespace beachdb::service::sorted_sets {
namespace {

struct Number {
  double value = 0;
  bool is_out_of_range = false;
};

// Accepts what strtod accepts, except NaN. That includes leading spaces and an empty text.
std::optional<Number> ParseLikeStrtod(std::string_view text) {
  Number number;
  if (const std::optional<double> plain = ParseNumber<double>(text)) {
    number.value = *plain;
  } else {
    const std::string terminated(text);
    char* stop = nullptr;
    errno = 0;
    number.value = std::strtod(terminated.c_str(), &stop);
    if (stop != terminated.c_str() + terminated.size()) return std::nullopt;
    number.is_out_of_range = errno == ERANGE && (std::isinf(number.value) || number.value == 0);
  }
  return std::isnan(number.value) ? std::nullopt : std::optional(number);
}

enum class Side : std::uint8_t { kMin, kMax };

Result<std::string> ParseScoreBound(std::string_view text, Side side) {
  const bool is_exclusive = text.starts_with('(');
  const std::optional<Number> number = ParseLikeStrtod(text.substr(is_exclusive ? 1 : 0));
  if (!number) return InvalidArgument("min or max is not a float");
  const bool is_after_score = is_exclusive == (side == Side::kMin);
  return types::SortKey(types::CodeOfScore(number->value) + (is_after_score ? 1 : 0));
}

Result<types::NameBound> ParseNameBound(std::string_view text, Side side) {
  if (text == "+") return types::NameBound();
  if (text == "-") return types::NameBound("");
  if (!text.starts_with('(') && !text.starts_with('['))
    return InvalidArgument("min or max not valid string range item");
  types::NameBound bound(text.substr(1));
  if (text.starts_with('(') == (side == Side::kMin)) bound->push_back('\0');
  return bound;
}

}  // namespace

std::optional<double> ParseScore(std::string_view text) {
  if (text.empty() || std::isspace(static_cast<unsigned char>(text.front())) != 0)
    return std::nullopt;
  const std::optional<Number> number = ParseLikeStrtod(text);
  return number && !number->is_out_of_range ? std::optional(number->value) : std::nullopt;
}

Result<types::SortKeyRange> ParseScoreRange(std::string_view min, std::string_view max) {
  types::SortKeyRange range;
  ASSIGN_OR_RETURN(range.from, ParseScoreBound(min, Side::kMin));
  ASSIGN_OR_RETURN(range.to, ParseScoreBound(max, Side::kMax));
  return range;
}

Result<NameRange> ParseNameRange(std::string_view min, std::string_view max) {
  NameRange range;
  ASSIGN_OR_RETURN(range.from, ParseNameBound(min, Side::kMin));
  ASSIGN_OR_RETURN(range.to, ParseNameBound(max, Side::kMax));
  return range;
}

}  // namespace beachdb::service::sorted_sets
