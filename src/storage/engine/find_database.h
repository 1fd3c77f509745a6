// Finds the database in a server's data directory, and protects the directory of a cluster member
// from writes that would bypass the cluster's log. The files NODE and ENGINE count only if they
// start with their labels (format/member_files.h), so unrelated files have no effect.
#pragma once

#include <memory>
#include <string>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Returns the subdirectory that the file ENGINE names, or `directory` if there is no such file.
Result<std::string> FindDatabase(FileSystem& fs, const std::string& directory);

// Returns kInvalidArgument, with the remedy, if `directory` is a member's directory or the
// subdirectory of a member's database.
Status RefuseMemberDirectory(FileSystem& fs, const std::string& directory);

// Returns kInvalidArgument, with the remedy, if `directory` holds only a part of a sharded
// cluster's data, unless the caller owns the log.
Status RefuseShardedDirectory(FileSystem& fs, const std::string& directory, LogOwner log_owner);

// Works like FindDatabase, but refuses a member's directory unless the caller owns the log. It also
// refuses an ENGINE file that names no database, so that no empty one is created in its place.
Result<std::string> FindDatabaseToWrite(FileSystem& fs, const std::string& directory,
                                        LogOwner log_owner);

// Takes the lock that excludes other writers from the database in `directory`.
Result<std::unique_ptr<FileLock>> LockDatabase(FileSystem& fs, const std::string& directory,
                                               LogOwner log_owner);

}  // namespace beachdb
