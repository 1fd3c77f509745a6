// Tells a directory that is new from one whose files are missing. A missing file is never evidence
// that a node is new, because the file may return, as after a late mount. The evidence is an empty
// marker file, which says that a file has yet to be created:
//
//   raft.pending     This node ID has no log and no vote yet.
//   SHARDS.pending   This node ID has no file SHARDS yet, and has never had a replica.
//
// Invariants:
//   1. A marker is durable before NODE requires the file that the marker stands for.
//   2. A marker is durably gone before the node votes, or before it creates a replica.
//   3. A check that fails has changed nothing, so the node starts as before when its files return.
//
// Older builds ignore the markers, and their directories need none.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/applied_state.h"
#include "raft_store/member_directory.h"

namespace beachdb::cluster {

inline constexpr std::string_view kLogPendingName = "raft.pending";
inline constexpr std::string_view kShardsPendingName = "SHARDS.pending";

// Creates the empty file `name` in `directory`, durably. The file may exist already.
Status CreateMarker(FileSystem& fs, const std::string& directory, std::string_view name);
// Removes that file durably, if it exists.
Status RemoveMarker(FileSystem& fs, const std::string& directory, std::string_view name);

// Returns kCorruption if `directory` holds files of a member or of an earlier database, but lacks
// the file that makes them usable. The directory need not exist. REQUIRES: it has no file NODE.
Status CheckDirectoryWithoutNode(FileSystem& fs, const std::string& directory);

// Returns kCorruption if the directory of the replica of `shard` lacks its database or its vote,
// unless it is known to be new. Opening the two then checks their other files.
Status CheckMemberFiles(FileSystem& fs, const std::string& directory, const NodeIdentity& identity,
                        ShardNumber shard);

// Returns kCorruption if the node may have had replicas, but lacks the file SHARDS. `root` is the
// state of the database in the data directory.
Status CheckShardsFileExists(FileSystem& fs, const std::string& directory,
                             const NodeIdentity& identity, const AppliedState& root);

// Returns kCorruption if the Raft log in `directory` has ever continued a cluster's data.
Status CheckLogIsUnused(FileSystem& fs, const std::string& directory);

}  // namespace beachdb::cluster
