// Helpers for commands that have subcommands, such as CLIENT and CONFIG.
#pragma once

#include <string_view>

#include "service/call.h"

namespace beachdb::service {

// Checks that argument 1 is a subcommand listed in command_docs.cc, that it has the right number of
// arguments, and that the user may run it. Returns the subcommand's name in lower case.
Result<std::string_view> CheckSubcommand(const Call& call);
// Returns the error for a known subcommand that has wrong options. It refers the client to HELP.
Error WrongSubcommandOptions(const Call& call);
// Replies with the syntax and the summary of each subcommand.
Status ReplyHelp(Call& call);

}  // namespace beachdb::service
