// What the commands share: opening the database, and reading keys and values off the command line.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "beachdb/db.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"

namespace beachdb::tools {

enum class IfMissing : std::uint8_t {
  kCreate,
  kRefuse,  // a command that only looks must not leave a database behind: kInvalidArgument
};

// What the repl keeps open.
struct KeptDatabase {
  std::optional<Db> db;  // to write, from the first command on that does
  // Until then: one state, for commands that read. It is not kept for long, as others may write.
  std::optional<Db> view;
  std::chrono::steady_clock::time_point viewed;
};

// To change it. kInvalidArgument: --read-only was given. kBusy: another process has it, after
// Common::wait, too.
Result<DatabaseUse> OpenDatabase(const Common& common, IfMissing if_missing);
// Returns whether the error says that a beachd has the database open.
bool IsHeldByServer(const Error& error);
// To look into it: takes no lock and changes no file, whether somebody writes or not.
Result<DatabaseUse> OpenToRead(const Common& common);

// A key, value or bound as the user gave it: text, or hex digits with --hex.
Result<std::string> ArgumentBytes(const Common& common, const std::string& text);

}  // namespace beachdb::tools
