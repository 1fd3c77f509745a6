// Converts between replies and Lua values, by the rules of Redis.
#pragma once

#include <string_view>

#include <lua.hpp>

#include "protocol/reply.h"

namespace beachdb::scripts {

// Removes one reply from the front of `resp`, and pushes its Lua value.
// REQUIRES: protocol::Reply wrote the bytes, in the dialect that the script has chosen.
void PushReply(lua_State* lua, std::string_view& resp);
// Pushes a table with one string field, such as {ok = text} or {err = text}.
void PushTagged(lua_State* lua, std::string_view field, std::string_view text);
// Pops a value and writes it as a reply. It runs no Lua code, because it ignores metatables.
// Returns whether the reply is an error.
bool PopAsReply(lua_State* lua, protocol::Reply& reply);

}  // namespace beachdb::scripts
