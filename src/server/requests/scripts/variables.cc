// A record is an array that has these elements for each object:
//
//   a table    the table, its metatable or false, the number of its entries, and their keys and
//   values a closure  the closure, false, the number of its upvalues, and their values
#include "scripts/variables.h"

#include <cmath>

#include "scripts/context.h"
#include "scripts/sandbox.h"

namespace beachdb::scripts {
namespace {

constexpr int kHeaderSize = 3;

class Recorder {
 public:
  // Pushes the record, and two tables that hold the objects that were found.
  explicit Recorder(lua_State* lua) : lua_(lua), record_(lua_gettop(lua) + 1) {
    for (int i = 0; i < 3; ++i) lua_newtable(lua_);
  }

  // Records all that the value below the three tables reaches, and replaces it with the record.
  RecordSummary Run() {
    lua_pushvalue(lua_, record_ - 1);
    Notice();
    lua_pop(lua_, 1);
    for (int i = 1; i <= found_; ++i) {
      lua_rawgeti(lua_, queue(), i);
      AddObject();
    }
    lua_settop(lua_, record_);
    lua_replace(lua_, record_ - 1);
    return summary_;
  }

 private:
  int seen() const { return record_ + 1; }
  int queue() const { return record_ + 2; }

  // Queues the value on top of the stack if it is a new object that a script can change.
  void Notice() {
    constexpr std::size_t kValueBytes = 20;
    const int type = lua_type(lua_, -1);
    summary_.bytes += kValueBytes + (type == LUA_TSTRING ? lua_objlen(lua_, -1) : 0);
    summary_.has_coroutine = summary_.has_coroutine || type == LUA_TTHREAD;
    if (type != LUA_TFUNCTION && (type != LUA_TTABLE || IsProxy(lua_, -1))) return;
    lua_pushvalue(lua_, -1);
    lua_rawget(lua_, seen());
    const bool is_new = lua_isnil(lua_, -1);
    lua_pop(lua_, 1);
    if (!is_new) return;
    lua_pushvalue(lua_, -1);
    lua_pushboolean(lua_, 1);
    lua_rawset(lua_, seen());
    lua_pushvalue(lua_, -1);
    lua_rawseti(lua_, queue(), ++found_);
  }

  // Moves the value on top of the stack to the end of the record.
  void Append() {
    Spend(lua_, 2 * kValueWork);
    Notice();
    lua_rawseti(lua_, record_, ++size_);
  }

  // Pops an object, and appends its elements.
  void AddObject() {
    const int object = lua_gettop(lua_);
    const bool is_table = lua_istable(lua_, object);
    lua_pushvalue(lua_, object);
    Append();
    if (!is_table || lua_getmetatable(lua_, object) == 0) lua_pushboolean(lua_, 0);
    Append();
    lua_pushinteger(lua_, 0);
    Append();
    const int count_at = size_;
    int count = 0;
    if (is_table) {
      for (lua_pushnil(lua_); lua_next(lua_, object) != 0; ++count) {
        lua_pushvalue(lua_, -2);
        Append();
        Append();
      }
    } else {
      for (; lua_getupvalue(lua_, object, count + 1) != nullptr; ++count) Append();
    }
    lua_pushinteger(lua_, count);
    lua_rawseti(lua_, record_, count_at);
    lua_pop(lua_, 1);
  }

  lua_State* const lua_;
  const int record_;  // an index of the stack
  int size_ = 0;      // of the record
  int found_ = 0;     // the size of the queue
  RecordSummary summary_;
};

// The part of a record that describes one object. All fields but `count` are indexes.
struct Part {
  int record;
  int object;
  int metatable;
  int first;  // of the object's values in the record
  int count;
};

// Calls `visit` with each part of the record on top of the stack, for as long as it returns true.
bool VisitParts(lua_State* lua, bool (*visit)(lua_State*, const Part&)) {
  const int record = lua_gettop(lua);
  for (int at = 1;;) {
    for (int i = 0; i < kHeaderSize; ++i) lua_rawgeti(lua, record, at++);
    const Part part{record, record + 1, record + 2, at, static_cast<int>(lua_tointeger(lua, -1))};
    const bool has_ended = lua_isnil(lua, part.object);
    at += lua_istable(lua, part.object) ? 2 * part.count : part.count;
    const bool continues = !has_ended && visit(lua, part);
    lua_settop(lua, record);
    if (!continues) return has_ended;
  }
}

// Pops two values, and returns whether they are the same.
bool PopAndCompare(lua_State* lua) {
  const auto is_nan = [lua](int index) {
    return lua_type(lua, index) == LUA_TNUMBER && std::isnan(lua_tonumber(lua, index));
  };
  const bool are_same = lua_rawequal(lua, -1, -2) != 0 || (is_nan(-1) && is_nan(-2));
  lua_pop(lua, 2);
  return are_same;
}

bool MatchesPart(lua_State* lua, const Part& part) {
  Spend(lua, 2 * kValueWork * static_cast<std::uint64_t>(part.count + 1));
  if (!lua_istable(lua, part.object)) {
    for (int i = 0; i < part.count; ++i) {
      lua_getupvalue(lua, part.object, i + 1);
      lua_rawgeti(lua, part.record, part.first + i);
      if (!PopAndCompare(lua)) return false;
    }
    return true;
  }
  if (lua_getmetatable(lua, part.object) == 0) lua_pushboolean(lua, 0);
  if (lua_rawequal(lua, -1, part.metatable) == 0) return false;
  for (int i = 0; i < part.count; ++i) {
    lua_rawgeti(lua, part.record, part.first + 2 * i);
    lua_rawget(lua, part.object);
    lua_rawgeti(lua, part.record, part.first + 2 * i + 1);
    if (!PopAndCompare(lua)) return false;
  }
  int count = 0;
  for (lua_pushnil(lua); count <= part.count && lua_next(lua, part.object) != 0; ++count)
    lua_pop(lua, 1);
  return count == part.count;
}

bool RestorePart(lua_State* lua, const Part& part) {
  if (!lua_istable(lua, part.object)) {
    for (int i = 0; i < part.count; ++i) {
      lua_rawgeti(lua, part.record, part.first + i);
      lua_setupvalue(lua, part.object, i + 1);
    }
    return true;
  }
  lua_istable(lua, part.metatable) ? lua_pushvalue(lua, part.metatable) : lua_pushnil(lua);
  lua_setmetatable(lua, part.object);
  for (lua_pushnil(lua); lua_next(lua, part.object) != 0; lua_pop(lua, 1)) {
    lua_pushvalue(lua, -2);
    lua_pushnil(lua);
    lua_rawset(lua, part.object);
  }
  for (int i = 0; i < 2 * part.count; i += 2) {
    lua_rawgeti(lua, part.record, part.first + i);
    lua_rawgeti(lua, part.record, part.first + i + 1);
    lua_rawset(lua, part.object);
  }
  return true;
}

}  // namespace

RecordSummary RecordVariables(lua_State* lua) { return Recorder(lua).Run(); }

bool MatchesRecord(lua_State* lua) { return VisitParts(lua, MatchesPart); }

void RestoreVariables(lua_State* lua) { VisitParts(lua, RestorePart); }

}  // namespace beachdb::scripts
