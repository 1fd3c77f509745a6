// Removes the databases that a snapshot has replaced or that were never installed.
//
// Invariant: a database's name or a marker durably says that it is being removed before its first
// file goes. An incomplete database without that evidence may be waiting for its other files.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// Removes the closed database at `path`, which is the data directory `directory` or one of its
// subdirectories. In the data directory itself, only the files of the storage engine are removed.
Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path);

// Describes the database that a member uses.
struct CurrentEngine {
  std::string path;
  GroupId group;
  NodeId node = 0;
  std::uint64_t applied_index = 0;
};

// Removes what a crash can leave behind: the checkpoints of a SnapshotSender, and the databases
// that `current` has replaced or that were never installed. It keeps the files of an unfinished
// fetch. Any other database may hold acknowledged writes, so it is set aside (set_aside.h). After
// an error it goes on with the other names, and returns the first error. The member is unharmed.
// REQUIRES: `current` and the Raft log are the member's complete state, and no SnapshotSender or
// SnapshotFetcher is working in the directory.
Status RemoveOldEngines(Environment& environment, const std::string& directory,
                        const CurrentEngine& current);

}  // namespace beachdb::cluster
