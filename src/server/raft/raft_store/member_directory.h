// The data directory of a member, and the steps that turn a directory into one.
//
//   NODE        the identity of the node; its presence makes the directory a member's
//   raft/       the Raft log, and the term and vote
//   ENGINE      names the subdirectory of the database, once a snapshot has replaced the first one
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/db.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

struct NodeIdentity {
  NodeId node = 0;
  ClusterId cluster = 0;  // 0 until the node has found the cluster that it joins
  // The ID that this directory had before `beach cluster rejoin`, or that of the silent member at
  // this node's address, or 0. The cluster removes that member once this node has become a voter.
  NodeId replaces = 0;
  bool diverged = false;  // A comparison has shown that the data differs from the majority's.
  // The node has started a cluster, and serves no clients until its peers have joined.
  bool awaits_peers = false;
  // The oldest build that may open the directory. It is at least the cluster version of the data.
  std::uint32_t version = kFirstVersion;
  bool damaged = false;  // The node has found corruption, and verifies its database when it starts.
  // The node has joined with `--cluster auto`, and may still take the place of a silent member.
  bool newcomer = false;
  // The directory is that of a sharded cluster's root, or of a shard's replica, so it holds only a
  // part of the data.
  bool sharded = false;
};

// Returns whether the node has created a cluster of several voters, and has not yet seen enough
// nodes join. `members` and `applied` are those of its database.
inline bool IsFounding(const NodeIdentity& identity, const Membership& members,
                       LogPosition applied) {
  return identity.awaits_peers && members.members.size() > 1 && applied.term == 1;
}

inline std::string RaftDirectory(const std::string& directory) { return directory + "/raft"; }

// Returns nullopt if the directory does not exist or is not a member's.
Result<std::optional<NodeIdentity>> ReadNodeIdentity(FileSystem& fs, const std::string& directory);

// Replaces the file NODE atomically and durably.
Status WriteNodeIdentity(FileSystem& fs, const std::string& directory,
                         const NodeIdentity& identity);

// Makes `directory` the only member of a new cluster, and keeps any standalone database or restored
// backup in it without copying. The applied state is durable afterwards, at term 1 and at an index
// above any earlier one, and `raft/` is absent. After a crash the call can be repeated.
// `options` are those of the database, and must name an environment. `version` becomes the cluster
// version. REQUIRES: the directory is not a member's.
Result<NodeIdentity> InitCluster(const std::string& directory, const Options& options,
                                 const Addresses& addresses,
                                 std::uint32_t version = kProtocolVersion);

// Works like InitCluster for a cluster that has `members` from the start. The first of them is this
// node, which gets a random ID if its ID is 0. If there are others, IsFounding holds afterwards.
Result<NodeIdentity> FoundCluster(const std::string& directory, const Options& options,
                                  Membership members);

// Makes `directory` that of a new node that will join a cluster. Its ID is `node`, or a random one
// if that is 0. Returns kInvalidArgument if the directory holds a database with any key, or that of
// a member, because joining would discard it. REQUIRES: the directory is not a member's.
Result<NodeIdentity> PrepareToJoin(const std::string& directory, const Options& options,
                                   NodeId node = 0);

// Makes the directory of the open database `db` a member's, and closes the database. NODE is
// written first, so that no other process can write in between.
Status BecomeMember(FileSystem& fs, const std::string& directory, Db& db,
                    const NodeIdentity& identity);

// Returns whether the database has a key other than those of the cluster's own state.
// A key does not count if it has expired by the database's clock or by `now_ms`.
Result<bool> HasUserKeys(const Db& db, std::uint64_t now_ms = 0);

// Returns whether `directory` holds a database with any key, and changes nothing. Returns
// kCorruption if it holds only part of a database, as after an unfinished restore.
// REQUIRES: the directory is not a member's.
Result<bool> HoldsKeys(const std::string& directory, const Options& options);

}  // namespace beachdb::cluster
