#include "protocol/words.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "base/parse_number.h"

namespace beachdb::protocol {
namespace {

// The maximum length of a floating-point number as text. It is enough for the largest long double,
// which has 4,933 digits.
constexpr std::size_t kFloatTextMax = 5120;

// Consumes one literal byte of the pattern, which may be escaped with a backslash, and returns it.
unsigned char TakeLiteral(std::string_view& pattern) {
  if (pattern.size() > 1 && pattern.front() == '\\') pattern.remove_prefix(1);
  const auto byte = static_cast<unsigned char>(pattern.front());
  pattern.remove_prefix(1);
  return byte;
}

bool TakeIf(std::string_view& pattern, char c) {
  const bool there = pattern.starts_with(c);
  if (there) pattern.remove_prefix(1);
  return there;
}

// Consumes one element of the pattern (a literal, ? or a character class), and returns whether it
// matches `byte`.
bool TakeMatch(std::string_view& pattern, unsigned char byte) {
  if (TakeIf(pattern, '?')) return true;
  if (!TakeIf(pattern, '[')) return TakeLiteral(pattern) == byte;
  const bool negated = TakeIf(pattern, '^');
  bool among = false;
  while (!pattern.empty() && !TakeIf(pattern, ']')) {
    const unsigned char from = TakeLiteral(pattern);
    const bool range = pattern.size() > 1 && pattern[1] != ']' && TakeIf(pattern, '-');
    const unsigned char to = range ? TakeLiteral(pattern) : from;
    among = among || (byte >= std::min(from, to) && byte <= std::max(from, to));
  }
  return among != negated;
}

}  // namespace

std::optional<std::int64_t> ParseInteger(std::string_view text) {
  return ParseCanonicalNumber<std::int64_t>(text);
}

std::optional<long double> ParseFloat(std::string_view text) {
  if (text.empty() || text.size() > kFloatTextMax) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text.front())) != 0) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(terminated.c_str(), &end);
  // strtold also reports a subnormal result as out of range, but that result is usable.
  const bool out_of_range = errno != 0 && std::fpclassify(number) != FP_SUBNORMAL;
  if (out_of_range || end != terminated.data() + terminated.size() || std::isnan(number))
    return std::nullopt;
  return number;
}

std::string FormatFloat(long double number) {
  std::string text(kFloatTextMax, '\0');
  text.resize(static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", number)));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::string Lower(std::string_view word) {
  std::string lower(word);
  for (char& c : lower) c = LowerOf(c);
  return lower;
}

// Matches from left to right. After a mismatch, it lets the most recent '*' of the pattern consume
// one more byte of the text, and resumes after that '*'. It never needs to return to an earlier
// '*', because the most recent one can consume any text that an earlier one could.
std::optional<bool> GlobMatcher::Advance(std::uint64_t& steps, std::uint64_t steps_max) {
  while (!text_.empty()) {
    if (steps++ >= steps_max) return std::nullopt;
    if (TakeIf(pattern_, '*')) {
      if (pattern_.empty()) return true;
      after_star_ = pattern_;
      left_by_star_ = text_;
      continue;
    }
    const std::size_t before = pattern_.size();
    const bool same = before > 0 && TakeMatch(pattern_, static_cast<unsigned char>(text_.front()));
    steps += before - pattern_.size();
    if (same) {
      text_.remove_prefix(1);
    } else if (!after_star_.empty()) {
      pattern_ = after_star_;
      text_ = left_by_star_ = left_by_star_.substr(1);
    } else {
      return false;
    }
  }
  steps += pattern_.size();
  return pattern_.find_first_not_of('*') == std::string_view::npos;
}

bool GlobMatches(std::string_view pattern, std::string_view text) {
  std::uint64_t steps = 0;
  return *GlobMatcher(pattern, text).Advance(steps, UINT64_MAX);
}

std::string GlobPrefix(std::string_view pattern) {
  std::string prefix;
  while (!pattern.empty() &&
         std::string_view("*?[").find(pattern.front()) == std::string_view::npos) {
    prefix += static_cast<char>(TakeLiteral(pattern));
  }
  return prefix;
}

}  // namespace beachdb::protocol
