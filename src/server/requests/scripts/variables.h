// Records, compares and restores the variables of a library, so that a call can be undone.
//
// The globals are read-only, so a function can change only what it reaches through its upvalues. A
// record is a Lua table with the contents of all tables and closures that one function reaches.
// Each operation takes time in proportion to the size of the record.
#pragma once

#include <cstddef>

#include <lua.hpp>

namespace beachdb::scripts {

struct RecordSummary {
  std::size_t bytes = 0;       // an estimate of the variables' memory
  bool has_coroutine = false;  // A record cannot hold the state of a coroutine.
};

// Replaces the function on top of the stack with a record of its variables.
RecordSummary RecordVariables(lua_State* lua);
// Returns whether the variables still have the values of the record on top of the stack.
bool MatchesRecord(lua_State* lua);
// Gives the variables the values of the record on top of the stack. It counts no work.
void RestoreVariables(lua_State* lua);

}  // namespace beachdb::scripts
