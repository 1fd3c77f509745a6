// Parses the numbers, keywords and glob patterns in command arguments, following the rules of
// Redis.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb::protocol {

// Parses a decimal integer in canonical form. Returns nullopt for any other text, including text
// with spaces, a plus sign or leading zeros.
std::optional<std::int64_t> ParseInteger(std::string_view text);
// Parses a floating-point number. Accepts infinities, and returns nullopt for NaN or invalid text.
std::optional<long double> ParseFloat(std::string_view text);
// Formats a number with at most 17 decimal places and without an exponent.
std::string FormatFloat(long double number);

inline char LowerOf(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}
// Returns whether `word` equals the lower-case string `lower`, ignoring ASCII case.
inline bool Is(std::string_view word, std::string_view lower) {
  if (word.size() != lower.size()) return false;
  for (std::size_t i = 0; i < word.size(); ++i) {
    if (LowerOf(word[i]) != lower[i]) return false;
  }
  return true;
}
std::string Lower(std::string_view word);

// Returns whether `text` matches a glob pattern, which may use *, ?, [a-z], [^a] and backslash
// escapes. Takes at most (pattern length * text length) steps.
bool GlobMatches(std::string_view pattern, std::string_view text);
// Matches like GlobMatches, but can pause after a given number of steps. The pattern and the text
// must outlive the matcher.
class GlobMatcher {
 public:
  GlobMatcher(std::string_view pattern, std::string_view text) : pattern_(pattern), text_(text) {}
  // Continues the match, and adds the steps that it takes to `steps`. Returns whether the text
  // matches, or nullopt if `steps` reaches `steps_max` first.
  std::optional<bool> Advance(std::uint64_t& steps, std::uint64_t steps_max);

 private:
  std::string_view pattern_;
  std::string_view text_;
  // The position to backtrack to after a mismatch. after_star_ is the part of the pattern after the
  // most recent '*', and left_by_star_ is the text that this '*' has not consumed yet.
  std::string_view after_star_;
  std::string_view left_by_star_;
};
// Returns the literal prefix of a pattern. Every matching text starts with this prefix.
std::string GlobPrefix(std::string_view pattern);

}  // namespace beachdb::protocol
