// Tells the torn end of an append-only file from damage. A wrong length, or a tear to which later
// commands were appended, also makes the rest of the file look like one incomplete command.
#pragma once

#include <functional>
#include <string_view>

namespace beachdb::predecessor {

// Returns whether a name is that of a command.
using CommandFilter = std::function<bool(std::string_view)>;

// Returns whether the bytes of an incomplete command end with complete commands, which may be
// followed by another incomplete one or by zeros. Commands that fill the incomplete value from its
// first byte do not count, because a client may store such a value.
//
// The time is linear in the size. The result is true if the bytes are too ambiguous for that.
bool EndsWithCompleteCommands(std::string_view incomplete, const CommandFilter& is_command);

}  // namespace beachdb::predecessor
