// The operations on the replicas of a stopped node of a sharded cluster. The rules of offline.h
// apply to them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/offline.h"
#include "raft_store/shards_file.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

// Returns the directory of the node's replica of a shard. That of the root is the data directory.
std::string ReplicaPath(const std::string& directory, ShardNumber shard);

// A node's data directory whose lock this process holds. Thread safety: none.
class StoppedShardedNode {
 public:
  static Result<StoppedShardedNode> Lock(const std::string& directory, const Options& options);

  const MemberReport& root() const { return root_; }
  // Returns the shards of which the node holds a replica, without the root.
  std::vector<ShardNumber> HeldShards() const;
  bool Holds(ShardNumber shard) const { return file_.Holds(shard); }
  Result<MemberReport> Inspect(ShardNumber shard) const;
  // Returns an error if the node knows that the shard has split. Its children may have accepted
  // writes, so it must never run again.
  Status CheckHasNotSplit(ShardNumber shard) const;

  // Makes the node's replica the shard's only member, and returns its new state.
  // REQUIRES: the shard has lost its quorum for good, and no other node knows of a split.
  Result<AppliedState> Recover(ShardNumber shard);
  // Moves the replica aside, even if it is unreadable, and marks it as deleted, so that the shard
  // replaces it. Returns its new path. It refuses if the node is known to be the only voter.
  Result<std::string> Discard(ShardNumber shard);

 private:
  StoppedShardedNode() = default;

  Error Refusal(const std::string& why) const;
  Status CheckHolds(ShardNumber shard) const;

  std::string directory_;
  Options options_;
  MemberReport root_;
  std::unique_ptr<FileLock> lock_;
  ShardsFile file_;
};

}  // namespace beachdb::cluster
