// Describes each command and subcommand for COMMAND and HELP. The table of subcommands also decides
// which subcommands exist, how many arguments they take, and whether they need an admin.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "service/command_spec.h"

namespace beachdb::service {

// These flags have the meaning that COMMAND INFO gives them in Redis.
enum DocFlag : std::uint8_t {
  kDocReads = 1,   // It reads keys and writes none, so a proxy may send it to a replica.
  kDocWrites = 2,  // It may change keys.
  kDocFast = 4,
  kDocAdmin = 8,  // Only for subcommands: a command has CommandFlag::kAdmin.
  kDocDangerous = 16,
  kDocPubsub = 32,
};

struct CommandDoc {
  std::string_view name;
  std::string_view group;
  unsigned flags;
  const char* summary;
  std::string_view key_flags = {};         // of its key specification, separated by spaces
  std::string_view second_key_flags = {};  // if its second key is used differently
};

struct SubcommandDoc {
  std::string_view command;
  std::string_view name;
  int arity;  // as in CommandSpec; the command's name counts
  unsigned flags;
  const char* syntax;
  const char* summary;
  std::string_view key_flags = {};  // not empty if argument 2 is a key
};

// Returns nullptr if the command has no row, which a test rules out.
const CommandDoc* FindCommandDoc(std::string_view name);
std::span<const SubcommandDoc> AllSubcommands();
// Returns an empty span for a command without subcommands.
std::span<const SubcommandDoc> SubcommandsOf(const CommandSpec& spec);
// Accepts `name` in any case, and returns nullptr if there is no such subcommand.
const SubcommandDoc* FindSubcommand(const CommandSpec& spec, std::string_view name);

}  // namespace beachdb::service
