// Assembles the command table of beachd from the files of this folder.
#pragma once

#include <span>

#include "service/verb.h"

namespace beachdb::service {

// Returns the table of every command that beachd implements.
const VerbTable& BuiltinVerbs();

// Each function returns the commands of one file.
std::span<const Verb> StringVerbs();
std::span<const Verb> SubstringVerbs();
std::span<const Verb> KeyVerbs();
std::span<const Verb> ExpiryVerbs();
std::span<const Verb> WalkVerbs();
std::span<const Verb> RangeVerbs();
std::span<const Verb> TransactionVerbs();
std::span<const Verb> ChannelVerbs();
std::span<const Verb> ConnectionVerbs();
std::span<const Verb> ClientVerbs();
std::span<const Verb> ServerVerbs();
std::span<const Verb> InfoVerbs();
std::span<const Verb> CommandVerbs();
std::span<const Verb> SlowLogVerbs();
std::span<const Verb> EngineVerbs();

}  // namespace beachdb::service
