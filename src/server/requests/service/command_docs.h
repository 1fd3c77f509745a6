// Describes each subcommand for the replies of COMMAND and HELP, and for docs/reference/commands.md
// (run `make reference` after a change). The server also uses this table to check that a subcommand
// exists, that it has the right number of arguments, and that the user may run it. The rows of the
// commands themselves use the same flags (see commands/table.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "service/command_spec.h"

namespace beachdb::service {

// The flags that describe a command. They have the same meaning as in Redis's COMMAND INFO.
enum DocFlag : std::uint8_t {
  kDocReads = 1,   // The command only reads keys, so a proxy may send it to a replica.
  kDocWrites = 2,  // The command may change keys.
  kDocFast = 4,
  // Only admins may run the subcommand. To restrict a top-level command, use CommandFlag::kAdmin
  // instead.
  kDocAdmin = 8,
  kDocDangerous = 16,
  kDocPubsub = 32,
};

inline constexpr unsigned kFastRead = kDocReads | kDocFast, kFastWrite = kDocWrites | kDocFast;
// These strings are the flags that COMMAND INFO reports for a command's keys, as Redis defines
// them. RO means read-only, RW read-write, OW overwrite and RM remove. The lower-case words say
// what the command does with the value.
inline constexpr std::string_view kReadsValue = "RO access", kInspectsKey = "RO",
                                  kReplacesValue = "OW update", kCreatesKey = "OW insert",
                                  kEditsValue = "RW update", kExchangesValue = "RW access update",
                                  kTakesValue = "RW access delete", kRemovesKey = "RM delete",
                                  kInsertsValue = "RW insert", kDeletesValue = "RW delete";

struct SubcommandDoc {
  std::string_view command;
  std::string_view name;
  // The number of arguments, including the names of the command and the subcommand. A value of -n
  // means at least n.
  int arity;
  unsigned flags = 0;
  const char* syntax = "";
  const char* summary;
  // The flags that COMMAND INFO reports for the subcommand's key, or empty if it takes no key.
  std::string_view key_flags = {};
  const char* cost = nullptr;  // how the time of the subcommand grows
};

std::span<const SubcommandDoc> AllSubcommands();
// Returns the subcommands of a command, or an empty span if it has none.
std::span<const SubcommandDoc> SubcommandsOf(const CommandSpec& spec);
// Returns the subcommand with this name, ignoring case, or nullptr if there is none.
const SubcommandDoc* FindSubcommand(const CommandSpec& spec, std::string_view name);
// Returns the subcommand that argument 1 names. Returns an error if there is none, or if the number
// of arguments does not fit it. REQUIRES: there are at least two arguments.
Result<const SubcommandDoc*> ResolveSubcommand(const CommandSpec& spec, Arguments args);
// Returns the name of a command or subcommand as HELP and errors show it.
std::string InCapitals(std::string_view name);

}  // namespace beachdb::service
