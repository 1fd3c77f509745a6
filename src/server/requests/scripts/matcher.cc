#include "scripts/matcher.h"

#include <algorithm>
#include <bit>
#include <cctype>

namespace beachdb::scripts {
namespace {

// Returns whether `c` belongs to the class "%" + `letter`.
bool IsInNamedClass(unsigned char c, unsigned char letter) {
  const auto unless_capital = [letter](int is_member) {
    return (is_member != 0) == (letter >= 'a');
  };
  // clang-format off
  switch (std::tolower(letter)) {
    case 'a': return unless_capital(std::isalpha(c));
    case 'c': return unless_capital(std::iscntrl(c));
    case 'd': return unless_capital(std::isdigit(c));
    case 'l': return unless_capital(std::islower(c));
    case 'p': return unless_capital(std::ispunct(c));
    case 's': return unless_capital(std::isspace(c));
    case 'u': return unless_capital(std::isupper(c));
    case 'w': return unless_capital(std::isalnum(c));
    case 'x': return unless_capital(std::isxdigit(c));
    case 'z': return unless_capital(c == 0 ? 1 : 0);
    default: return c == letter;
  }
  // clang-format on
}

// Returns whether `c` belongs to a set, which includes its brackets.
bool IsInSet(unsigned char c, std::string_view set) {
  const bool is_complement = set[1] == '^';
  const auto byte = [set](std::size_t i) { return static_cast<unsigned char>(set[i]); };
  for (std::size_t i = is_complement ? 2 : 1, end = set.size() - 1; i < end; ++i) {
    bool found = c == byte(i);
    if (set[i] == '%') {
      found = IsInNamedClass(c, byte(++i));
    } else if (set[i + 1] == '-' && i + 2 < end) {
      found = c >= byte(i) && c <= byte(i + 2);
      i += 2;
    }
    if (found) return !is_complement;
  }
  return is_complement;
}

}  // namespace

Matcher::Matcher(lua_State* lua, std::string_view subject, std::string_view pattern)
    : lua_(lua),
      context_(ContextOf(lua)),
      subject_(subject),
      pattern_(pattern.substr(0, pattern.find('\0'))) {}

void Matcher::Count(std::uint64_t steps) const {
  constexpr std::uint64_t kStepWork = 2;
  if (!context_.Count(steps * kStepWork)) RaiseIfStopped(lua_);
}

std::optional<std::size_t> Matcher::MatchAt(std::size_t start) {
  start_ = start;
  now_ = {static_cast<std::uint32_t>(start), 0, 0, 0};
  choice_count_ = 0;
  while (now_.pattern < pattern_.size()) {
    Count(4);
    if (!MatchElement() && !Backtrack()) return std::nullopt;
  }
  return now_.subject;
}

bool Matcher::MatchElement() {
  const char first = pattern_[now_.pattern], second = PatternAt(now_.pattern + 1);
  if (first == '(' || first == ')') {
    first == '(' ? OpenCapture() : CloseCapture();
    return true;
  }
  if (first == '$' && second == '\0') {
    ++now_.pattern;
    return now_.subject == subject_.size();
  }
  if (first == '%' && second == 'b') return MatchBalanced();
  if (first == '%' && second == 'f') return MatchFrontier();
  if (first == '%' && second >= '0' && second <= '9') return MatchEarlierCapture(second - '1');
  return MatchRepetition();
}

bool Matcher::MatchRepetition() {
  const std::uint32_t item_offset = now_.pattern;
  const std::string_view item = ClassAt(item_offset);
  now_.pattern += static_cast<std::uint32_t>(item.size());
  const char suffix = PatternAt(now_.pattern);
  if (suffix != '*' && suffix != '+' && suffix != '-' && suffix != '?')
    return Accepts(item, now_.subject++);

  ++now_.pattern;
  const std::uint32_t shortest = now_.subject + (suffix == '+' ? 1 : 0);
  if (suffix != '-') {
    const std::size_t longest = suffix == '?' ? now_.subject + 1 : subject_.size();
    while (now_.subject < longest && Accepts(item, now_.subject)) ++now_.subject;
    if (now_.subject <= shortest) return now_.subject == shortest;
  }
  if (choice_count_ == kChoicesMax)
    RaiseLimit(lua_, "used a pattern with more than 200 repetitions");
  choices_[choice_count_++] = {now_, item_offset, shortest};
  return true;
}

bool Matcher::Backtrack() {
  for (; choice_count_ > 0; --choice_count_) {
    Choice& choice = choices_[choice_count_ - 1];
    const std::size_t suffix = choice.after.pattern - 1;
    if (pattern_[suffix] == '-') {
      if (!Accepts(pattern_.substr(choice.item, suffix - choice.item), choice.after.subject))
        continue;
      ++choice.after.subject;
    } else {
      if (choice.after.subject == choice.shortest) continue;
      --choice.after.subject;
    }
    now_ = choice.after;
    return true;
  }
  return false;
}

bool Matcher::MatchBalanced() {
  const char opening = PatternAt(now_.pattern + 2), closing = PatternAt(now_.pattern + 3);
  if (closing == '\0') Raise(lua_, "unbalanced pattern");
  now_.pattern += 4;
  if (now_.subject == subject_.size() || subject_[now_.subject++] != opening) return false;
  for (std::size_t depth = 1; now_.subject < subject_.size();) {
    Count(1);
    const char c = subject_[now_.subject++];
    if (c == closing && --depth == 0) return true;
    if (c != closing && c == opening) ++depth;
  }
  return false;
}

bool Matcher::MatchFrontier() {
  if (PatternAt(now_.pattern + 2) != '[') Raise(lua_, "missing '[' after '%f' in pattern");
  const std::string_view set = ClassAt(now_.pattern + 2);
  now_.pattern += static_cast<std::uint32_t>(2 + set.size());
  const char before = now_.subject > 0 ? subject_[now_.subject - 1] : '\0';
  const char after = now_.subject < subject_.size() ? subject_[now_.subject] : '\0';
  return !IsInSet(before, set) && IsInSet(after, set);
}

bool Matcher::MatchEarlierCapture(int i) {
  if (i < 0 || i >= now_.captures || (now_.open >> i & 1) != 0)
    Raise(lua_, "invalid capture index");
  const Capture capture = captures_[i];
  if (capture.end == kPosition) return false;
  const std::uint32_t size = capture.end - capture.begin;
  Count(size / 16);
  if (!subject_.substr(now_.subject).starts_with(subject_.substr(capture.begin, size)))
    return false;
  now_.subject += size;
  now_.pattern += 2;
  return true;
}

void Matcher::OpenCapture() {
  if (now_.captures == LUA_MAXCAPTURES) Raise(lua_, "too many captures");
  captures_[now_.captures] = {now_.subject, kPosition};
  if (PatternAt(++now_.pattern) == ')') {
    ++now_.pattern;
  } else {
    now_.open |= 1u << now_.captures;
  }
  ++now_.captures;
}

void Matcher::CloseCapture() {
  if (now_.open == 0) Raise(lua_, "invalid pattern capture");
  const std::uint32_t innermost = std::bit_floor(now_.open);
  captures_[std::countr_zero(innermost)].end = now_.subject;
  now_.open ^= innermost;
  ++now_.pattern;
}

std::string_view Matcher::ClassAt(std::size_t begin) const {
  if (pattern_[begin] == '%') {
    if (begin + 1 == pattern_.size()) Raise(lua_, "malformed pattern (ends with '%')");
    return pattern_.substr(begin, 2);
  }
  if (pattern_[begin] != '[') return pattern_.substr(begin, 1);
  // The first member of a set may be a closing bracket.
  const std::size_t first = begin + (PatternAt(begin + 1) == '^' ? 2 : 1);
  for (std::size_t i = first; i < pattern_.size(); i += pattern_[i] == '%' ? 2 : 1) {
    if (pattern_[i] != ']' || i == first) continue;
    Count(i - begin);
    return pattern_.substr(begin, i + 1 - begin);
  }
  Raise(lua_, "malformed pattern (missing ']')");
}

bool Matcher::Accepts(std::string_view item, std::size_t offset) const {
  if (offset >= subject_.size()) return false;
  Count(item.size());
  const char c = subject_[offset];
  if (item.size() == 1) return item[0] == '.' || item[0] == c;
  return item[0] == '%' ? IsInNamedClass(c, item[1]) : IsInSet(c, item);
}

void Matcher::PushCapture(int i) const {
  if (i == 0 && now_.captures == 0)
    return PushString(lua_, subject_.substr(start_, now_.subject - start_));
  if (i >= now_.captures) Raise(lua_, "invalid capture index");
  if ((now_.open >> i & 1) != 0) Raise(lua_, "unfinished capture");
  const Capture capture = captures_[i];
  if (capture.end == kPosition) return lua_pushinteger(lua_, lua_Integer{capture.begin} + 1);
  PushString(lua_, subject_.substr(capture.begin, capture.end - capture.begin));
}

int Matcher::PushCaptures() const {
  const int count = std::max(now_.captures, 1);
  luaL_checkstack(lua_, count, "too many captures");
  for (int i = 0; i < count; ++i) PushCapture(i);
  return count;
}

}  // namespace beachdb::scripts
