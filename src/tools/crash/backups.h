// Crash tests for backups. The worker process calls BackUp to perform a backup operation, and may
// be killed at any point. FaultsOfBackups then checks the files that the worker left behind.
//
// For the database `new/db`, the repository is `new/db-backups`, and each restore writes to its own
// directory `new/db-restored-<op>`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::tools::crash {

// Creates a backup, deletes all older backups, and restores the new backup into a new directory.
Status BackUp(Db& db, const std::string& directory, std::uint64_t op);

// Checks the backups that remain after a crash. Every backup must be intact, and the newest backup
// must be restorable. Each directory that the worker restored into must either be a valid database
// or fail to open. The function removes those directories after checking them. Returns one message
// per violation.
std::vector<std::string> FaultsOfBackups(const std::string& directory, const Options& options);

}  // namespace beachdb::tools::crash
