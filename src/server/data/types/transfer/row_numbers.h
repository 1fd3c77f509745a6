// Converts the numbers in the rows of chunk.h from and to text.
#pragma once

#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/parse_number.h"
#include "types/stream/stream_id.h"

namespace beachdb::types {

// The parsers return nullopt unless all of `text` is a valid value.

// Counts and times are limited to the integers that a reply can hold.
inline std::optional<std::uint64_t> ParseRowCount(std::string_view text) {
  const std::optional<std::uint64_t> count = ParseNumber<std::uint64_t>(text);
  return count <= std::uint64_t{INT64_MAX} ? count : std::nullopt;
}

inline std::optional<double> ParseRowScore(std::string_view text) {
  const std::optional<double> score = ParseNumber<double>(text);
  return score && !std::isnan(*score) ? score : std::nullopt;
}

inline std::optional<StreamId> ParseRowId(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto ms = ParseNumber<std::uint64_t>(text.substr(0, dash));
  const auto sequence = ParseNumber<std::uint64_t>(text.substr(dash + 1));
  return ms && sequence ? std::optional(StreamId{*ms, *sequence}) : std::nullopt;
}

inline std::string RowText(StreamId id) {
  return std::to_string(id.ms) + '-' + std::to_string(id.sequence);
}
inline std::string RowText(std::optional<std::uint64_t> count) {
  return count ? std::to_string(*count) : "";
}

}  // namespace beachdb::types
