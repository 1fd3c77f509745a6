// Matches the patterns of Lua 5.1 (section 5.4.1 of its manual).
//
// Lua's own matcher can run for years on a short pattern, and a long pattern overflows the C stack.
// This one counts each step as work, and backtracks with a bounded stack of its own. Its functions
// raise Lua errors, so the class has no destructor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "scripts/context.h"

namespace beachdb::scripts {

class Matcher {
 public:
  // The pattern ends at its first zero byte. A leading '^' is an ordinary character here.
  Matcher(lua_State* lua, std::string_view subject, std::string_view pattern);

  // Matches the pattern at exactly this offset of the subject, and returns the end of the match.
  std::optional<std::size_t> MatchAt(std::size_t start);

  // The functions below describe the latest match.
  int capture_count() const { return now_.captures; }
  // Pushes capture i, counted from 0. If the pattern has no captures, capture 0 is the whole match.
  void PushCapture(int i) const;
  // Pushes all captures, or else the whole match, and returns the number of values.
  int PushCaptures() const;

 private:
  static constexpr std::size_t kChoicesMax = 200;
  static constexpr std::uint32_t kPosition = UINT32_MAX;

  // The memory limit keeps all offsets within 32 bits.
  struct Progress {
    std::uint32_t subject;
    std::uint32_t pattern;
    std::uint32_t open;  // one bit for each capture that has not been closed
    int captures;
  };
  // A repetition that can still match with another length.
  struct Choice {
    Progress after;          // the progress after the length that was tried last
    std::uint32_t item;      // the offset of the repeated character class
    std::uint32_t shortest;  // the lowest possible value of after.subject
  };
  struct Capture {
    std::uint32_t begin;
    std::uint32_t end;  // kPosition for the capture "()"
  };

  char PatternAt(std::size_t i) const { return i < pattern_.size() ? pattern_[i] : '\0'; }
  void Count(std::uint64_t steps) const;
  // The Match functions consume one element of the pattern. They return false if it does not match.
  bool MatchElement();
  bool MatchRepetition();
  bool MatchBalanced();
  bool MatchFrontier();
  bool MatchEarlierCapture(int i);
  void OpenCapture();
  void CloseCapture();
  // Continues with the next length of the latest repetition. Returns false if none is left.
  bool Backtrack();
  // Returns the character class that starts at this offset of the pattern.
  std::string_view ClassAt(std::size_t begin) const;
  bool Accepts(std::string_view item, std::size_t offset) const;

  lua_State* const lua_;
  Context& context_;
  const std::string_view subject_;
  const std::string_view pattern_;
  std::size_t start_ = 0;
  Progress now_ = {};
  std::size_t choice_count_ = 0;
  std::array<Choice, kChoicesMax> choices_;
  std::array<Capture, LUA_MAXCAPTURES> captures_;
};

}  // namespace beachdb::scripts
