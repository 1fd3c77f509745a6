// The options that FT.SEARCH and FT.AGGREGATE share. They decide which documents match.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::search {

using Words = std::span<const std::string_view>;

// docs/internals/search.md defines the scorers.
enum class Scorer : std::uint8_t { kBm25, kBm25Norm, kBm25Tanh, kTfIdf, kDisMax, kDocScore };

// Lifetime: the options point into the arguments of their command.
struct QueryOptions {
  // If `rest` starts with one of these options, removes it with its values and returns true.
  // Returns kInvalidArgument if its values are malformed or not supported.
  Result<bool> Take(Words& rest);

  int dialect = 1;
  std::map<std::string_view, std::string_view> parameters;
  std::uint64_t timeout_ms = 0;  // With 0, only the deadline of the connection applies.
  bool is_verbatim = false;
  bool keeps_stop_words = false;
  std::optional<std::string> language;
  Scorer scorer = Scorer::kBm25;
  std::uint64_t tanh_factor = 4;
  std::optional<std::uint32_t> slop;
  bool is_in_order = false;
  Words in_fields;
  std::optional<Words> in_keys;
};

// These functions remove arguments from the front of `rest`. Their errors name `option`.
// Returns whether the first argument is the keyword, which is given in lower case.
bool TakeKeyword(Words& rest, std::string_view keyword);
Result<std::string_view> TakeValue(Words& rest, std::string_view option);
// Returns an integer that is not negative.
Result<std::uint64_t> TakeCount(Words& rest, std::string_view option);
// Removes a count and that many arguments, and returns the latter.
Result<Words> TakeList(Words& rest, std::string_view option);

// Returns kInvalidArgument.
Error InvalidQuery(std::string message);

}  // namespace beachdb::search
