// Assembles the command table of beachd from the files of this folder.
#pragma once

#include <span>
#include <string_view>

#include "service/command_docs.h"
#include "service/command_spec.h"

namespace beachdb::service {

// Describes a command for the replies of COMMAND and for docs/reference/commands.md.
struct CommandDoc {
  const char* syntax = "";  // the arguments after the name
  const char* summary;
  // How the time of the command grows, such as "O(log n + m) for m returned members". It may be
  // null if the subcommands have costs.
  const char* cost = nullptr;
  std::string_view group = {};  // By default, it is the group of the file in table.cc.
  unsigned flags = 0;           // a combination of DocFlag bits
  // The flags of the command's key specification in COMMAND INFO, separated by spaces.
  std::string_view key_flags = {};
  // The COMMAND INFO flags of the command's second key. Set this only if they differ from the flags
  // of the first key, as they do for RENAME.
  std::string_view second_key_flags = {};
};

// Defines one command. The command table copies only `spec`, so that the fields that every request
// reads stay close together.
struct CommandRow {
  CommandSpec spec;
  CommandDoc doc;
};

// The rows of several files have these costs.
inline constexpr const char* kAllValuesCost = "O(b) for b bytes in all keys and values";
inline constexpr const char* kRecordsCost = "O(b) for b bytes in the records that it reads";
inline constexpr const char* kRangeDeleteCost = "O(1); the space is reclaimed in the background";
inline constexpr const char* kRewriteCost =
    "O(b) for a string of b bytes, and O(1) for a collection or a string in chunks";

// Returns the table of every command that beachd implements.
const CommandTable& BuiltinCommands();
// Returns the description of a command. REQUIRES: `spec` is an element of BuiltinCommands().
const CommandDoc& DocOf(const CommandSpec& spec);

// Each function below returns the commands that one source file of this folder implements.
std::span<const CommandRow> StringCommands();
std::span<const CommandRow> SubstringCommands();
std::span<const CommandRow> KeyCommands();
std::span<const CommandRow> RdbCommands();
std::span<const CommandRow> ReplaceCommands();
std::span<const CommandRow> ExpiryCommands();
std::span<const CommandRow> ScanCommands();
std::span<const CommandRow> RandomKeyCommands();
std::span<const CommandRow> RangeCommands();
std::span<const CommandRow> TransactionCommands();
std::span<const CommandRow> ChannelCommands();
std::span<const CommandRow> ConnectionCommands();
std::span<const CommandRow> ClientCommands();
std::span<const CommandRow> AclCommands();
std::span<const CommandRow> ServerCommands();
std::span<const CommandRow> SavingCommands();
std::span<const CommandRow> ConfigCommands();
std::span<const CommandRow> InfoCommands();
std::span<const CommandRow> IntrospectionCommands();
std::span<const CommandRow> SlowLogCommands();
std::span<const CommandRow> EngineCommands();
std::span<const CommandRow> DownloadCommands();
std::span<const CommandRow> SweepCommands();
std::span<const CommandRow> SettleCommands();
std::span<const CommandRow> ReceiptCommands();
std::span<const CommandRow> FollowCommands();
std::span<const CommandRow> ClusterAdminCommands();
std::span<const CommandRow> SharedStateCommands();
std::span<const CommandRow> RedisClusterCommands();

// Each function below returns one family of commands, which may fill a subfolder.
std::span<const CommandRow> HashCommands();
std::span<const CommandRow> FieldExpiryCommands();
std::span<const CommandRow> SetCommands();
std::span<const CommandRow> ListCommands();
std::span<const CommandRow> SortCommands();
std::span<const CommandRow> SortedSetCommands();
std::span<const CommandRow> GeoCommands();
std::span<const CommandRow> StreamCommands();
std::span<const CommandRow> ScriptCommands();
std::span<const CommandRow> FunctionCommands();
std::span<const CommandRow> BitCommands();
std::span<const CommandRow> SubsequenceCommands();
std::span<const CommandRow> HyperLogLogCommands();
std::span<const CommandRow> JsonCommands();
std::span<const CommandRow> BloomCommands();
std::span<const CommandRow> IndexCommands();
std::span<const CommandRow> QueryCommands();

}  // namespace beachdb::service
