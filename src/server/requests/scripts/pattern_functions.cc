// Implements string.find, match, gmatch and gsub with the bounded Matcher.
#include <string.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

#include "scripts/context.h"
#include "scripts/libraries.h"
#include "scripts/matcher.h"

namespace beachdb::scripts {
namespace {

struct Match {
  std::size_t begin;
  std::size_t end;
};

// Returns the first match that begins at an offset from `first` to `last`.
std::optional<Match> FirstMatch(Matcher& matcher, std::size_t first, std::size_t last) {
  for (std::size_t begin = first; begin <= last; ++begin) {
    if (const std::optional<std::size_t> end = matcher.MatchAt(begin)) return Match{begin, *end};
  }
  return std::nullopt;
}

// Converts argument 3, which counts from 1 or from the end, to an offset in the subject.
std::size_t StartOffset(lua_State* lua, std::string_view subject) {
  const lua_Integer position = luaL_optinteger(lua, 3, 1), size = std::ssize(subject);
  return std::clamp<lua_Integer>(position < 0 ? size + position : position - 1, 0, size);
}

int PushNil(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int PushBounds(lua_State* lua, Match match) {
  lua_pushinteger(lua, static_cast<lua_Integer>(match.begin) + 1);
  lua_pushinteger(lua, static_cast<lua_Integer>(match.end));
  return 2;
}

int FindText(lua_State* lua, std::string_view subject, std::string_view text, std::size_t start) {
  // memmem takes linear time, unlike std::string_view::find.
  const auto* const found = static_cast<const char*>(
      memmem(subject.data() + start, subject.size() - start, text.data(), text.size()));
  const std::size_t begin =
      found != nullptr ? static_cast<std::size_t>(found - subject.data()) : subject.size();
  Spend(lua, begin - start + text.size());
  return found != nullptr ? PushBounds(lua, {begin, begin + text.size()}) : PushNil(lua);
}

int StringFind(lua_State* lua) {
  const std::string_view subject = CheckString(lua, 1), pattern = CheckString(lua, 2);
  const std::size_t start = StartOffset(lua, subject);
  const std::string_view before_zero = pattern.substr(0, pattern.find('\0'));
  if (lua_toboolean(lua, 4) != 0 ||
      before_zero.find_first_of("^$*+?.([%-") == std::string_view::npos)
    return FindText(lua, subject, pattern, start);
  const bool is_anchored = pattern.starts_with('^');
  Matcher matcher(lua, subject, pattern.substr(is_anchored ? 1 : 0));
  const auto match = FirstMatch(matcher, start, is_anchored ? start : subject.size());
  if (!match) return PushNil(lua);
  const int bounds = PushBounds(lua, *match);
  return bounds + (matcher.capture_count() > 0 ? matcher.PushCaptures() : 0);
}

int StringMatch(lua_State* lua) {
  const std::string_view subject = CheckString(lua, 1), pattern = CheckString(lua, 2);
  const std::size_t start = StartOffset(lua, subject);
  const bool is_anchored = pattern.starts_with('^');
  Matcher matcher(lua, subject, pattern.substr(is_anchored ? 1 : 0));
  return FirstMatch(matcher, start, is_anchored ? start : subject.size()) ? matcher.PushCaptures()
                                                                          : PushNil(lua);
}

// Implements the iterator of gmatch. Its upvalues are the subject, the pattern and the next offset.
int NextMatch(lua_State* lua) {
  const std::string_view subject = StringAt(lua, lua_upvalueindex(1));
  Matcher matcher(lua, subject, StringAt(lua, lua_upvalueindex(2)));
  const auto match = FirstMatch(matcher, lua_tointeger(lua, lua_upvalueindex(3)), subject.size());
  if (!match) return 0;
  lua_pushinteger(lua, static_cast<lua_Integer>(std::max(match->end, match->begin + 1)));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.PushCaptures();
}

int StringGmatch(lua_State* lua) {
  CheckString(lua, 1);
  CheckString(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

void AppendText(luaL_Buffer& out, std::string_view text) {
  luaL_addlstring(&out, text.data(), text.size());
}

// Appends the string in argument 3, in which %0 to %9 stand for the match and its captures.
void AppendTemplate(lua_State* lua, const Matcher& matcher, std::string_view matched,
                    luaL_Buffer& out) {
  std::string_view rest = StringAt(lua, 3);
  for (std::size_t escape = 0; (escape = rest.find('%')) != std::string_view::npos;) {
    Spend(lua, kValueWork);
    AppendText(out, rest.substr(0, escape));
    const char c = escape + 1 < rest.size() ? rest[escape + 1] : '\0';
    rest.remove_prefix(std::min(escape + 2, rest.size()));
    if (c >= '1' && c <= '9') {
      matcher.PushCapture(c - '1');
      luaL_addvalue(&out);
    } else {
      AppendText(out, c == '0' ? matched : std::string_view(&c, 1));
    }
  }
  AppendText(out, rest);
}

// Appends the replacement that argument 3 of gsub gives for the latest match.
void AppendReplacement(lua_State* lua, const Matcher& matcher, std::string_view matched,
                       luaL_Buffer& out) {
  Spend(lua, 2 * kValueWork);
  if (lua_isstring(lua, 3) != 0) return AppendTemplate(lua, matcher, matched, out);
  if (lua_istable(lua, 3)) {
    matcher.PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.PushCaptures(), 1);
  }
  if (lua_isstring(lua, -1) != 0) return luaL_addvalue(&out);
  if (lua_toboolean(lua, -1) != 0)
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  lua_pop(lua, 1);
  AppendText(out, matched);
}

int StringGsub(lua_State* lua) {
  const std::string_view subject = CheckString(lua, 1), pattern = CheckString(lua, 2);
  const lua_Integer count_max = luaL_optinteger(lua, 4, std::ssize(subject) + 1);
  if (lua_isstring(lua, 3) == 0 && !lua_istable(lua, 3) && !lua_isfunction(lua, 3))
    luaL_argerror(lua, 3, "string/function/table expected");
  const bool is_anchored = pattern.starts_with('^');
  Matcher matcher(lua, subject, pattern.substr(is_anchored ? 1 : 0));
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  lua_Integer count = 0;
  std::size_t copied = 0;
  for (std::size_t start = 0; count < count_max; ++count) {
    const auto match = FirstMatch(matcher, start, is_anchored ? 0 : subject.size());
    if (!match) break;
    AppendText(out, subject.substr(copied, match->begin - copied));
    AppendReplacement(lua, matcher, subject.substr(match->begin, match->end - match->begin), out);
    copied = match->end;
    start = std::max(match->end, match->begin + 1);
  }
  AppendText(out, subject.substr(copied));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void AddPatternFunctions(lua_State* lua) {
  SetFunction(lua, "find", StringFind);
  SetFunction(lua, "gfind", StringGmatch);
  SetFunction(lua, "gmatch", StringGmatch);
  SetFunction(lua, "gsub", StringGsub);
  SetFunction(lua, "match", StringMatch);
}

}  // namespace beachdb::scripts
