// Builds the libraries that scripts can use. Each Open function sets global variables, and
// sandbox.h then makes them read-only.
#pragma once

#include <string_view>

#include <lua.hpp>

namespace beachdb::scripts {

// Opens the basic functions and the libraries coroutine, table, string, math, bit and os. Functions
// that are unsafe or unbounded are removed or replaced.
void OpenStandardLibraries(lua_State* lua);
// Adds find, match, gmatch and gsub to the table on top of the stack.
void AddPatternFunctions(lua_State* lua);
void OpenJson(lua_State* lua);
// Restores the default options of cjson if a script has changed them.
void ResetJson(lua_State* lua);
void OpenMessagePack(lua_State* lua);
void OpenStruct(lua_State* lua);
// Opens the library that has the two names `redis` and `server`.
void OpenServerLibrary(lua_State* lua, std::string_view redis_version);

// Sets a function in the table on top of the stack.
inline void SetFunction(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcclosure(lua, function, 0);
  lua_setfield(lua, -2, name);
}
// Replaces a function in the table on top of the stack with `wrapper`, which can use CallWrapped.
// REQUIRES: the replaced function is a C function without upvalues.
inline void WrapFunction(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, wrapper, 1);
  lua_setfield(lua, -2, name);
}
// Runs the replaced function in the wrapper's stack frame, so that its errors name the script's
// line. Returns the number of results.
inline int CallWrapped(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

}  // namespace beachdb::scripts
