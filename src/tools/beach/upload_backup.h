// Implements the forms of `beach backup create` in which this program stores the backup itself, as
// a base in an archive's log of backups. docs/internals/formats/archive.md specifies that log.
#pragma once

#include <string>

#include "beachdb/backup.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"

namespace beachdb::tools {

// Returns true if the backup goes into a bucket, into a directory of this machine with --download,
// or from a local database into a directory that already holds an archive. Returns false if it goes
// into a repository or is that of a sharded cluster, and kInvalidArgument if --download cannot
// work.
Result<bool> IsUploadedBackup(const Common& common, const BackupArguments& arguments);

// Adds a backup of the local database or of the server to the archive at `address`. It sends only
// the tables that the newest backup lacks. Returns kBusy if another backup was added meanwhile.
Result<BackupInfo> UploadBackup(const Common& common, DatabaseUse& db,
                                const BackupArguments& arguments, const Console& console);

}  // namespace beachdb::tools
