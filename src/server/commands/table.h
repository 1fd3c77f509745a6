// Assembles the command table of beachd from the files of this folder.
#pragma once

#include <span>

#include "service/command_spec.h"

namespace beachdb::service {

// Returns the table of every command that beachd implements.
const CommandTable& BuiltinCommands();

// Each function below returns the commands that one source file of this folder implements.
std::span<const CommandSpec> StringCommands();
std::span<const CommandSpec> SubstringCommands();
std::span<const CommandSpec> KeyCommands();
std::span<const CommandSpec> ExpiryCommands();
std::span<const CommandSpec> ScanCommands();
std::span<const CommandSpec> RangeCommands();
std::span<const CommandSpec> TransactionCommands();
std::span<const CommandSpec> ChannelCommands();
std::span<const CommandSpec> ConnectionCommands();
std::span<const CommandSpec> ClientCommands();
std::span<const CommandSpec> ServerCommands();
std::span<const CommandSpec> InfoCommands();
std::span<const CommandSpec> IntrospectionCommands();
std::span<const CommandSpec> SlowLogCommands();
std::span<const CommandSpec> EngineCommands();
std::span<const CommandSpec> ClusterAdminCommands();
std::span<const CommandSpec> RedisClusterCommands();

}  // namespace beachdb::service
