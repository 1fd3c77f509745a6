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
//   3. The checks change nothing, and a refused start creates no marker.
//
// Older builds neither create nor remove the markers. The checks therefore accept their new
// directories on other evidence, and ignore raft.pending once the node's data shows an election.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "io/environment.h"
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

// Returns kCorruption if the directory of the replica of `shard` lacks its database, unless the
// node is known to have had none. Opening the database then checks its other files.
Status CheckDatabaseExists(Environment& environment, const std::string& directory,
                           const NodeIdentity& identity, ShardNumber shard);

// Returns whether the directory shows that the node has yet to create its vote. `applied` is the
// state of its database.
Result<bool> IsBeforeFirstVote(FileSystem& fs, const std::string& directory,
                               const NodeIdentity& identity, const AppliedState& applied);
// Returns kCorruption if the directory lacks its vote, unless IsBeforeFirstVote holds.
Status CheckVoteExists(FileSystem& fs, const std::string& directory, const NodeIdentity& identity,
                       ShardNumber shard, const AppliedState& applied);

// Returns kCorruption if the database at `path`, which the first snapshot will replace, has a key
// that is still valid at `wall_ms`. The database's own clock is 0 until that snapshot.
Status CheckHasNoOwnKeys(const Db& db, const std::string& path, std::uint64_t wall_ms);

// Returns whether the directory has no vote, no table and no replica.
Result<bool> HoldsOnlyAnId(FileSystem& fs, const std::string& directory);

// Returns kCorruption if the node may have had replicas, but lacks the file SHARDS. `root` is the
// state of the database in the data directory.
Status CheckShardsFileExists(FileSystem& fs, const std::string& directory,
                             const NodeIdentity& identity, const AppliedState& root);
// Creates the marker if a sharded node has no file SHARDS. REQUIRES: the check above has passed.
Status MarkShardsFileAsPending(FileSystem& fs, const std::string& directory,
                               const NodeIdentity& identity);
// Makes the seal in the root's database durable, which CheckShardsFileExists relies on. Returns
// false if the database has no seal yet. The node must not create a replica until this succeeds.
Result<bool> FlushSeal(Db& root);

// Returns kCorruption if the Raft log in `directory` has ever continued a cluster's data.
Status CheckLogIsUnused(FileSystem& fs, const std::string& directory);

}  // namespace beachdb::cluster
