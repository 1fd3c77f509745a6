// Parses numbers in text with std::from_chars. The functions ignore the locale, and accept no
// spaces, plus sign or prefix such as "0x". An unsigned type also accepts no minus sign.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string_view>
#include <system_error>

namespace beachdb {

// Removes the number at the start of `text` and returns it. Returns nullopt and leaves `text`
// unchanged if there is no number, or if it is outside the range of the type. A floating-point
// number is decimal, and may be "inf" or "nan".
template <typename Number, int Base = 10>
inline std::optional<Number> TakeLeadingNumber(std::string_view& text) {
  Number number = 0;
  std::from_chars_result parsed = {};
  if constexpr (std::floating_point<Number>) {
    static_assert(Base == 10);
    parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  } else {
    parsed = std::from_chars(text.data(), text.data() + text.size(), number, Base);
  }
  if (parsed.ec != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(parsed.ptr - text.data()));
  return number;
}

// Returns the number that all of `text` spells, or nullopt. Leading zeros are allowed.
template <typename Number, int Base = 10>
inline std::optional<Number> ParseNumber(std::string_view text) {
  const std::optional<Number> number = TakeLeadingNumber<Number, Base>(text);
  if (!number || !text.empty()) return std::nullopt;
  return *number;
}

// Parses a decimal integer in its shortest spelling, as Redis does. Returns nullopt for any other
// text, such as "007" or "-0".
template <std::integral Number>
inline std::optional<Number> ParseCanonicalNumber(std::string_view text) {
  if ((text.size() > 1 && text.front() == '0') || text.starts_with("-0")) return std::nullopt;
  return ParseNumber<Number>(text);
}

}  // namespace beachdb
