// Assembles the command table of beachd from the files of this folder.
#pragma once

#include <span>
#include <string_view>

#include "service/command_docs.h"
#include "service/command_spec.h"

namespace beachdb::service {

// Returns the table of every command that beachd implements.
const CommandTable& BuiltinCommands();
// Returns the description of the command with this lower-case name, or nullptr if there is none. A
// test ensures that every command has a description.
const CommandDoc* FindCommandDoc(std::string_view name);

// Each function below returns the commands that one source file of this folder implements.
std::span<const CommandSpec> StringCommands();
std::span<const CommandSpec> SubstringCommands();
std::span<const CommandSpec> KeyCommands();
std::span<const CommandSpec> RdbCommands();
std::span<const CommandSpec> ExpiryCommands();
std::span<const CommandSpec> ScanCommands();
std::span<const CommandSpec> RangeCommands();
std::span<const CommandSpec> TransactionCommands();
std::span<const CommandSpec> ChannelCommands();
std::span<const CommandSpec> ConnectionCommands();
std::span<const CommandSpec> ClientCommands();
std::span<const CommandSpec> AclCommands();
std::span<const CommandSpec> ServerCommands();
std::span<const CommandSpec> InfoCommands();
std::span<const CommandSpec> IntrospectionCommands();
std::span<const CommandSpec> SlowLogCommands();
std::span<const CommandSpec> EngineCommands();
std::span<const CommandSpec> DownloadCommands();
std::span<const CommandSpec> SweepCommands();
std::span<const CommandSpec> FollowCommands();
std::span<const CommandSpec> ClusterAdminCommands();
std::span<const CommandSpec> RedisClusterCommands();
std::span<const CommandDoc> BasicDocs();

// Each subfolder implements and describes one family of commands.
std::span<const CommandSpec> HashCommands();
std::span<const CommandSpec> FieldExpiryCommands();
std::span<const CommandDoc> HashDocs();
std::span<const CommandSpec> SetCommands();
std::span<const CommandDoc> SetDocs();
std::span<const CommandSpec> ListCommands();
std::span<const CommandDoc> ListDocs();
std::span<const CommandSpec> SortedSetCommands();
std::span<const CommandDoc> SortedSetDocs();
std::span<const CommandSpec> GeoCommands();
std::span<const CommandDoc> GeoDocs();
std::span<const CommandSpec> StreamCommands();
std::span<const CommandDoc> StreamDocs();
std::span<const CommandSpec> ScriptCommands();
std::span<const CommandDoc> ScriptDocs();
std::span<const CommandSpec> BitCommands();
std::span<const CommandDoc> BitDocs();

}  // namespace beachdb::service
