// Crash tests for backups. A worker calls BackUp for OpKind::kBackup, and FaultsOfBackups checks
// the files that remain after the worker was killed at any point.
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

// Creates a backup, prunes all older ones, and restores the new backup into its own directory.
Status BackUp(Db& db, const std::string& directory, std::uint64_t op);

// Checks that every backup is intact and that the newest one can be restored. Each restored
// directory must either be a valid database or fail to open, and is then removed. Returns one
// message per violation.
std::vector<std::string> FaultsOfBackups(const std::string& directory, const Options& options);

}  // namespace beachdb::tools::crash
