// Helpers that the commands share to open the database and to decode keys and values.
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
  kRefuse,  // fail with kInvalidArgument instead of creating a database
};

// The database handles that the repl keeps open between commands.
struct KeptDatabase {
  // The writable handle. It is opened when the first repl command writes to the database.
  std::optional<Db> db;
  // A read-only handle that serves reads until the writable handle `db` is opened. The read-only
  // handle is reopened after a short time, so that the session sees the writes of other processes.
  std::optional<Db> view;
  std::chrono::steady_clock::time_point viewed;
};

// Points `common` at the engine that the command works on, following --shard and the file ENGINE.
// Without --shard, it refuses a directory that holds only a part of a sharded cluster's data.
Status ChooseEngine(Common& common);

// Opens the database for writing. Fails with kInvalidArgument if --read-only was given, and with
// kBusy if another process still has the database open after Common::wait seconds.
Result<DatabaseUse> OpenDatabase(const Common& common, IfMissing if_missing);
// Works like OpenDatabase, for a command that changes keys. A directory does not update its search
// indexes, so they begin a new backfill.
Result<DatabaseUse> OpenToChangeKeys(const Common& common, IfMissing if_missing);
// Returns whether the error says that the database is locked by a beachd server.
bool IsHeldByServer(const Error& error);
// Opens the database for reading. This takes no lock and changes no file, so it works while another
// process writes.
Result<DatabaseUse> OpenToRead(const Common& common);

// Returns the bytes of a key, value or range bound that was given on the command line. With --hex,
// the text is decoded from hex digits.
Result<std::string> ArgumentBytes(const Common& common, const std::string& text);

// Call this before creating files in a directory. If root does so in that of another user, the
// function prints a note, and gives the new files that user's group.
void NoteOtherOwner(const std::string& directory);

}  // namespace beachdb::tools
