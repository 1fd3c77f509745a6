// Opens Lua's own libraries, and replaces the functions that could escape the sandbox, catch a
// stopped run, keep state, or run for long without reaching the instruction hook.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "scripts/context.h"
#include "scripts/libraries.h"
#include "scripts/sandbox.h"

extern "C" {
#include <lua5.1/lua-bitop.h>
}

namespace beachdb::scripts {
namespace {

// Implements pcall. As in Redis, it returns the text of an error reply instead of its table.
int Pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_pushboolean(lua, 1);
  lua_insert(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0) == 0) return lua_gettop(lua);
  RaiseIfStopped(lua);
  if (lua_istable(lua, 2) && PushField(lua, "err", LUA_TSTRING)) lua_replace(lua, 2);
  lua_pushboolean(lua, 0);
  lua_replace(lua, 1);
  return 2;
}

// Implements xpcall. The handler runs after the stack has unwound. Lua would run it inside the
// instruction hook, where nothing can interrupt it.
int Xpcall(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushboolean(lua, 1);
  lua_pushvalue(lua, 1);
  if (lua_pcall(lua, 0, LUA_MULTRET, 0) == 0) return lua_gettop(lua) - 2;
  RaiseIfStopped(lua);
  lua_pushboolean(lua, 0);
  lua_pushvalue(lua, 2);
  lua_pushvalue(lua, 4);
  if (lua_pcall(lua, 1, 1, 0) != 0) RaiseIfStopped(lua);
  return 2;
}

int Resume(lua_State* lua) {
  const int results = CallWrapped(lua);
  RaiseIfStopped(lua);
  return results;
}

// Implements unpack. The original overflows when it computes the size of a large range.
int Unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::int64_t first = luaL_optint(lua, 2, 1);
  const std::int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (first > last) return 0;
  const std::int64_t count = last - first + 1;
  lua_settop(lua, 1);
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0)
    Raise(lua, "too many results to unpack");
  Spend(lua, count * kValueWork);
  for (std::int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

// Implements collectgarbage. The options that would reconfigure the collector have no effect.
int ControlCollector(lua_State* lua) {
  static constexpr const char* kOptions[] = {"collect", "step",     "count",      "stop",
                                             "restart", "setpause", "setstepmul", nullptr};
  const std::string_view option = kOptions[luaL_checkoption(lua, 1, "collect", kOptions)];
  if (option == "collect" || option == "step") CollectGarbage(lua);
  RaiseIfStopped(lua);
  if (option == "step") {
    lua_pushboolean(lua, 1);
  } else {
    lua_pushnumber(lua, option == "count" ? static_cast<double>(ContextOf(lua).bytes()) / 1024 : 0);
  }
  return 1;
}

// Counts the work of visiting the elements from `first` to the end of the table in argument 1. A
// small table with gaps can have a huge length, so the memory limit does not bound that work.
void SpendOnElementsFrom(lua_State* lua, std::int64_t first) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const auto length = static_cast<std::int64_t>(lua_objlen(lua, 1));
  Spend(lua, std::max<std::int64_t>(length - first + 1, 0) * kValueWork);
}

int InsertElement(lua_State* lua) {
  CheckWritable(lua, 1);
  if (lua_gettop(lua) == 3) SpendOnElementsFrom(lua, luaL_checkint(lua, 2));
  return CallWrapped(lua);
}

int RemoveElement(lua_State* lua) {
  if (!lua_isnoneornil(lua, 2)) SpendOnElementsFrom(lua, std::max(luaL_checkint(lua, 2), 1));
  return CallWrapped(lua);
}

int VisitElements(lua_State* lua) {
  SpendOnElementsFrom(lua, 1);
  return CallWrapped(lua);
}

int ConcatElements(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const auto length = static_cast<int>(lua_objlen(lua, 1));
  const std::int64_t last = luaL_optint(lua, 4, length);
  // The function fails at the first missing element, so it visits no more than fit into memory.
  const auto present = static_cast<std::int64_t>(ContextOf(lua).bytes() / kValueWork);
  Spend(lua, std::clamp<std::int64_t>(last - luaL_optint(lua, 3, 1) + 1, 0, present) * kValueWork);
  return CallWrapped(lua);
}

// Compares two elements for table.sort, with the function in its upvalue or else with `<`.
int CompareElements(lua_State* lua) {
  const std::size_t bytes = lua_type(lua, 1) == LUA_TSTRING ? lua_objlen(lua, 1) : 0;
  Spend(lua, 4 * kValueWork + bytes / 8);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  } else {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
  }
  return 1;
}

int SortElements(lua_State* lua) {
  lua_settop(lua, 2);
  // The instruction hook already counts a comparison that is written in Lua.
  if (lua_isnil(lua, 2) || lua_iscfunction(lua, 2) != 0) lua_pushcclosure(lua, CompareElements, 1);
  return CallWrapped(lua);
}

// Implements string.rep. The original loops even for an empty string, and copies byte by byte.
int Repeat(lua_State* lua) {
  const std::string_view part = CheckString(lua, 1);
  const std::size_t size = part.size() * std::max(luaL_checkint(lua, 2), 0);
  RequireMemory(lua, size);
  Spend(lua, size);
  std::string& buffer = ContextOf(lua).buffer;
  buffer.reserve(size);
  buffer.assign(part.substr(0, size));
  while (buffer.size() < size) buffer.append(buffer, 0, size - buffer.size());
  PushString(lua, buffer);
  return 1;
}

int RandomNumber(lua_State* lua) {
  Context& context = ContextOf(lua);
  if (!context.random) context.random.emplace(context.host->Seed());
  const int count = lua_gettop(lua);
  if (count > 2) Raise(lua, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(lua, static_cast<double>(context.random->Next() >> 11) * 0x1p-53);
    return 1;
  }
  const std::int64_t low = count == 2 ? luaL_checkint(lua, 1) : 1;
  const std::int64_t high = luaL_checkint(lua, count);
  if (low > high) luaL_argerror(lua, count, "interval is empty");
  lua_pushinteger(lua, low + static_cast<std::int64_t>(context.random->Uniform(high - low + 1)));
  return 1;
}

int SeedRandomNumbers(lua_State* lua) {
  const lua_Integer seed = luaL_checkinteger(lua, 1);
  ContextOf(lua).random.emplace(seed);
  return 0;
}

// Wraps bit.tohex, which writes outside its buffer if the width is the lowest 32-bit integer.
int ToHex(lua_State* lua) {
  if (lua_gettop(lua) >= 2) {
    lua_pushnumber(lua, std::fmin(std::fmax(luaL_checknumber(lua, 2), -8), 8));
    lua_replace(lua, 2);
  }
  return CallWrapped(lua);
}

int ElapsedSeconds(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(ContextOf(lua).host->ElapsedNanos()) / 1e9);
  return 1;
}

// Opens a library and pushes its table.
void PushLibrary(lua_State* lua, lua_CFunction open) {
  lua_pushcclosure(lua, open, 0);
  lua_call(lua, 0, 1);
}

void RemoveFunctions(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
}

}  // namespace

void OpenStandardLibraries(lua_State* lua) {
  const int top = lua_gettop(lua);
  PushLibrary(lua, luaopen_base);
  RemoveFunctions(
      lua, {"dofile", "getfenv", "load", "loadfile", "loadstring", "newproxy", "print", "setfenv"});
  SetFunction(lua, "collectgarbage", ControlCollector);
  SetFunction(lua, "pcall", Pcall);
  SetFunction(lua, "unpack", Unpack);
  SetFunction(lua, "xpcall", Xpcall);
  lua_getglobal(lua, "coroutine");
  WrapFunction(lua, "resume", Resume);

  PushLibrary(lua, luaopen_table);
  WrapFunction(lua, "concat", ConcatElements);
  WrapFunction(lua, "foreachi", VisitElements);
  WrapFunction(lua, "insert", InsertElement);
  WrapFunction(lua, "remove", RemoveElement);
  WrapFunction(lua, "sort", SortElements);

  PushLibrary(lua, luaopen_string);
  RemoveFunctions(lua, {"dump"});
  SetFunction(lua, "rep", Repeat);
  AddPatternFunctions(lua);

  PushLibrary(lua, luaopen_math);
  SetFunction(lua, "random", RandomNumber);
  SetFunction(lua, "randomseed", SeedRandomNumbers);

  PushLibrary(lua, luaopen_bit);
  WrapFunction(lua, "tohex", ToHex);

  // Lua's library os is never opened. Its name holds only a clock, as in Valkey.
  lua_newtable(lua);
  SetFunction(lua, "clock", ElapsedSeconds);
  lua_setglobal(lua, "os");
  lua_settop(lua, top);
}

}  // namespace beachdb::scripts
