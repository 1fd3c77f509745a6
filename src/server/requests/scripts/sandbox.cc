#include "scripts/sandbox.h"

#include "scripts/context.h"
#include "scripts/libraries.h"

namespace beachdb::scripts {
namespace {

// The metatable of a proxy has the address of the Context at this index. A script cannot forge it.
constexpr int kProxyTagIndex = 1;

int RefuseWrite(lua_State* lua) { Raise(lua, "Attempt to modify a readonly table"); }

int RefuseMissingGlobal(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_isstring(lua, 2) != 0 ? lua_tostring(lua, 2) : luaL_typename(lua, 2));
}

int WriteUnlessProxy(lua_State* lua) {
  CheckWritable(lua, 1);
  return CallWrapped(lua);
}

// Wraps rawget and next. Neither of them returns its first argument.
int ReadThroughProxy(lua_State* lua) {
  if (lua_gettop(lua) > 0 && IsProxy(lua, 1)) {
    luaL_getmetafield(lua, 1, "__index");
    lua_replace(lua, 1);
  }
  return CallWrapped(lua);
}

// Implements pairs. Its upvalues are the original next, which is faster, and the wrapped one.
int Pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(IsProxy(lua, 1) ? 2 : 1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// Wraps the functions of the global table, which is on top of the stack, that ignore metatables.
void WrapRawFunctions(lua_State* lua) {
  WrapFunction(lua, "rawset", WriteUnlessProxy);
  WrapFunction(lua, "setmetatable", WriteUnlessProxy);
  WrapFunction(lua, "rawget", ReadThroughProxy);
  lua_getglobal(lua, "next");
  lua_insert(lua, -2);
  WrapFunction(lua, "next", ReadThroughProxy);
  lua_insert(lua, -2);
  lua_getglobal(lua, "next");
  lua_pushcclosure(lua, Pairs, 2);
  lua_setfield(lua, -2, "pairs");
}

void ProtectStringMetatable(lua_State* lua) {
  PushString(lua, "");
  lua_getmetatable(lua, -1);
  lua_newtable(lua);
  lua_getglobal(lua, "string");
  lua_setfield(lua, -2, "__index");
  MakeProxy(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

}  // namespace

bool IsProxy(lua_State* lua, int index) {
  if (lua_getmetatable(lua, index) == 0) return false;
  lua_rawgeti(lua, -1, kProxyTagIndex);
  const bool is_proxy = lua_touserdata(lua, -1) == &ContextOf(lua);
  lua_pop(lua, 2);
  return is_proxy;
}

void MakeProxy(lua_State* lua) {
  lua_newtable(lua);
  lua_createtable(lua, 1, 3);
  lua_pushlightuserdata(lua, &ContextOf(lua));
  lua_rawseti(lua, -2, kProxyTagIndex);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  SetFunction(lua, "__newindex", RefuseWrite);
  // getmetatable returns this field instead of the metatable.
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_replace(lua, -2);
}

void RefuseMissingFields(lua_State* lua) {
  lua_newtable(lua);
  SetFunction(lua, "__index", RefuseMissingGlobal);
  lua_setmetatable(lua, -2);
}

void ShowGlobals(lua_State* lua, int reference) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, reference);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

void CheckWritable(lua_State* lua, int index) {
  if (lua_gettop(lua) >= index && IsProxy(lua, index)) RefuseWrite(lua);
}

void ProtectGlobals(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  const int globals = lua_gettop(lua);
  WrapRawFunctions(lua);
  for (lua_pushnil(lua); lua_next(lua, globals) != 0; lua_pop(lua, 1)) {
    if (!lua_istable(lua, -1)) continue;
    lua_pushvalue(lua, -2);
    lua_pushvalue(lua, -2);
    MakeProxy(lua);
    lua_rawset(lua, globals);
  }
  ProtectStringMetatable(lua);

  RefuseMissingFields(lua);
  // The loop has replaced _G with its proxy, which becomes the environment of all scripts.
  lua_getglobal(lua, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
}

}  // namespace beachdb::scripts
