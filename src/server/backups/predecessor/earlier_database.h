// The database that a later load of Redis's files replaces. It passes its stored options and the
// definitions of its indexes on, and then moves into a subdirectory.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "service/service.h"

namespace beachdb::predecessor {

inline constexpr std::string_view kEarlierDatabaseName = "before-load";

// Returns whether the entry of a data directory moves with the database.
bool IsPartOfDatabase(const std::string& name);

// Moves those entries durably, and creates `to` if necessary. After a crash, each entry is in at
// least one of the directories, and a call in either direction completes.
Status MoveDatabase(FileSystem& fs, const std::string& from, const std::string& to);

// Opens the closed database in `directory` read-only.
Result<Db> ReadClosedDatabase(service::Service& node, const std::string& directory);

// Copies the stored options and the index definitions to the closed database in `directory`.
Status PassOnDefinitions(service::Service& node, const Db& earlier, const std::string& directory);

}  // namespace beachdb::predecessor
