// Numbers, names and patterns in arguments, read as Redis reads them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb::protocol {

// A number in the one way to write it: no blank, no plus, no zero in front.
std::optional<std::int64_t> ParseInteger(std::string_view text);
// Infinities are numbers, NaN is none.
std::optional<long double> ParseFloat(std::string_view text);
// 17 decimals at most, and no exponent.
std::string FormatFloat(long double number);

// Whether `word` is `lower` in any case.
bool Is(std::string_view word, std::string_view lower);
std::string Lower(std::string_view word);

// With *, ?, [a-z], [^a] and \. Takes at most the product of the two lengths in steps.
bool GlobMatches(std::string_view pattern, std::string_view text);
// Matches as GlobMatches does, but in portions of limited cost. The pattern and the text must
// outlive it.
class GlobMatcher {
 public:
  GlobMatcher(std::string_view pattern, std::string_view text) : pattern_(pattern), text_(text) {}
  // Returns whether the text matches, or nullopt if `steps` has reached `steps_max` first. Adds its
  // steps to `steps`.
  std::optional<bool> Advance(std::uint64_t& steps, std::uint64_t steps_max);

 private:
  std::string_view pattern_;
  std::string_view text_;
  // The rest of the pattern after its latest star, and the text that this star has not consumed.
  std::string_view after_star_;
  std::string_view left_by_star_;
};
// What every text that matches begins with.
std::string GlobPrefix(std::string_view pattern);

}  // namespace beachdb::protocol
