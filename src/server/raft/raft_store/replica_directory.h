// Creates the directory of a shard's replica, which has the layout of member_directory.h. After an
// error or a crash the directory is incomplete, and the caller must remove it.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

// The members of a child start with this generation, which is also their revision.
inline constexpr std::uint64_t kFirstGeneration = 1;

struct ReplicaDirectory {
  std::string path;  // Its parent must exist.
  ClusterId cluster = 0;
  NodeId node = 0;
  ShardNumber shard = 0;
};

// Creates an empty log that continues after `start`, and a vote for its term. A replica that has
// data but no vote counts as damaged. `owner` is that of VoteFile::Open.
Status CreateRaftFiles(Environment& environment, const std::string& directory, GroupId group,
                       LogPosition start, std::uint64_t owner = 0);

// Turns `child.path`, which holds a checkpoint of a sealed parent, into the durable directory of
// that child. It uses only the checkpoint's own SealRecord, so all replicas start alike. The child
// also takes over the file CLOCK from `parent_directory`. Returns false, and changes nothing, if
// the checkpoint is that of an emptied root, or if its record does not name the node as a member.
// `options` are those of the database, and must name an environment.
Result<bool> MakeChildDirectory(const ReplicaDirectory& child, const std::string& parent_directory,
                                const Options& options);

// Turns `replica.path`, which holds a database with all keys of the shard, into the durable
// directory of the shard's only voter. The shard purges any other keys after it has started.
Status MakeRestoredDirectory(const ReplicaDirectory& replica, const Layout& layout,
                             const Options& options);

// Creates the durable directory `to` with hard links to all files of the closed replica `from`.
Status LinkReplicaDirectory(FileSystem& fs, const std::string& from, const std::string& to);

// Creates the durable directory of a replica that has no data, and waits for a snapshot.
Status MakeEmptyReplicaDirectory(const ReplicaDirectory& replica, const Options& options);

}  // namespace beachdb::cluster
