// Makes the global variables and the libraries read-only, so that no script can leave state behind.
//
// Lua 5.1 has no read-only tables. Scripts therefore see an empty proxy for each such table. The
// proxy's metatable forwards reads and refuses writes, and the functions that bypass metatables
// check for proxies.
#pragma once

#include <lua.hpp>

namespace beachdb::scripts {

// Protects the global table, every table in it, and the metatable of strings. Pushes the real
// global table, which the caller must keep away from scripts.
void ProtectGlobals(lua_State* lua);
// Makes scripts see another table of global variables, given its reference in Lua's registry. It
// allocates nothing, so it cannot fail.
void ShowGlobals(lua_State* lua, int reference);
bool IsProxy(lua_State* lua, int index);
// Replaces the table on top of the stack with a proxy for it.
void MakeProxy(lua_State* lua);
// Makes it an error to read a missing field of the table on top of the stack.
void RefuseMissingFields(lua_State* lua);
// Raises an error if the value at `index` is a read-only table.
void CheckWritable(lua_State* lua, int index);

}  // namespace beachdb::scripts
