// Runs the top level of a library, whose only global variable is a small `redis` table with
// register_function.
#pragma once

#include <cstddef>

#include <lua.hpp>

#include "scripts/functions.h"

namespace beachdb::scripts {

// Says what register_function does while the top level runs.
struct Registration {
  // It receives every function while a library is stored, and is null when it is loaded later.
  Functions* all = nullptr;
  std::size_t bytes = 0;  // the memory of `all`
};

// Pushes the table of the global variables that the top level sees.
// REQUIRES: OpenServerLibrary has run, and ProtectGlobals has not.
void PushTopLevelGlobals(lua_State* lua);
// Pops the table in which register_function is to put the callbacks, by name, or nil.
void SetCallbackTable(lua_State* lua);

}  // namespace beachdb::scripts
