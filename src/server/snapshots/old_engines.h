// Removes the databases that a snapshot has replaced or that were never installed.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::cluster {

// Removes the closed database at `path`, which is the data directory `directory` or one of its
// subdirectories. In the data directory itself, only the files of the storage engine are removed.
Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path);

// Removes what a crash can leave behind: every database other than the one at `current`, and the
// checkpoints of a SnapshotSender. It keeps the files of an unfinished fetch.
// REQUIRES: no SnapshotSender or SnapshotFetcher is working in the directory.
Status RemoveOldEngines(FileSystem& fs, const std::string& directory, const std::string& current);

}  // namespace beachdb::cluster
