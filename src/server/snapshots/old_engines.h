// Removes the databases that a snapshot has replaced or that were never installed.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "raft_store/applied_state.h"

namespace beachdb::cluster {

// Removes the closed database at `path`, which is the data directory `directory` or one of its
// subdirectories. In the data directory itself, only the files of the storage engine are removed.
Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path);

// Removes what a crash can leave behind: the checkpoints of a SnapshotSender, and the databases
// that the one at `current` has replaced or that were never installed. It keeps the files of an
// unfinished fetch. Any other database may hold acknowledged writes, so it is renamed, and its new
// path is returned. `state` is that of the current database of the member `self`.
// REQUIRES: that database and the Raft log are the member's complete state, and no SnapshotSender
// or SnapshotFetcher is working in the directory.
Result<std::vector<std::string>> RemoveOldEngines(Environment& environment,
                                                  const std::string& directory,
                                                  const std::string& current,
                                                  const AppliedState& state, NodeId self);

}  // namespace beachdb::cluster
