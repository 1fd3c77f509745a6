// Runs the top level of a library, whose only global variable is a small `redis` table with
// register_function.
//
// The top level runs again before each call of a function. A function therefore cannot keep state
// in the library's local variables, which would break invariant 1 of README.md.
#pragma once

#include <cstddef>
#include <string_view>

#include <lua.hpp>

#include "scripts/functions.h"

namespace beachdb::scripts {

// Says what register_function does while the top level runs.
struct Registration {
  Functions* all = nullptr;      // If this is not null, it receives every function.
  std::string_view wanted = {};  // Otherwise only the callback of this function is kept.
  std::size_t bytes = 0;         // the memory of `all`
};

// Pushes the table of the global variables that the top level sees.
// REQUIRES: OpenServerLibrary has run, and ProtectGlobals has not.
void PushTopLevelGlobals(lua_State* lua);
// Pushes the callback that Registration::wanted named, or nil if it was not registered, and forgets
// it.
void TakeCallback(lua_State* lua);

}  // namespace beachdb::scripts
