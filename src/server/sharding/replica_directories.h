// Keeps the folders in shards/ consistent with the file SHARDS, across crashes and full disks.
//
// Invariants:
// 1. A directory is complete and durable before SHARDS lists it as held.
// 2. SHARDS stops listing a directory as held before any of its files is removed.
// 3. A generation is listed at most once, and no shard is listed after its retirement. A replica
//    starts only after it is listed, so no member forgets a vote or an entry.
//
// Any function may be called again after an error. Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/shards_file.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::sharding {

using cluster::ShardsFile;

// Returns the file SHARDS of the node's data directory, or nullopt if the node has never had a
// replica. Returns kCorruption, with the remedy, if the file is damaged, lost or another node's.
Result<std::optional<ShardsFile>> LoadShardsFile(FileSystem& fs, const std::string& directory,
                                                 cluster::NodeId node);

class ReplicaDirectories {
 public:
  // Creates a complete and durable directory at the path, which does not exist. Returns false if
  // the replica is not needed after all.
  using Fill = std::function<Result<bool>(const std::string& path)>;

  // `file` is the result of LoadShardsFile, or a new file without shards.
  ReplicaDirectories(FileSystem& fs, std::string directory, ShardsFile file)
      : fs_(fs), directory_(std::move(directory)), file_(std::move(file)) {}

  // Stores the file if it is new, removes the directories that are not held, and marks a held
  // replica whose directory is missing as deleted. Returns the shards of those replicas. Call it
  // until it succeeds, before the functions below.
  Result<std::vector<cluster::ShardNumber>> Recover();

  const ShardsFile& file() const { return file_; }
  std::string PathOf(cluster::ShardNumber shard) const;

  // Returns whether invariant 3 allows this generation.
  bool MayCreate(cluster::ShardNumber shard, std::uint64_t generation) const;
  // Creates a replica's directory and lists it. Returns false if `fill` does. REQUIRES: MayCreate,
  // and no earlier generation is held or open.
  Result<bool> Create(cluster::ShardNumber shard, std::uint64_t generation, const Fill& fill);
  // The next two functions change only the list. REQUIRES for MarkDeleted: the replica is held.
  Status MarkDeleted(cluster::ShardNumber shard);
  Status Retire(cluster::ShardNumber shard);
  // Removes the files of a replica. REQUIRES: it is neither held nor open.
  Status Remove(cluster::ShardNumber shard);

  // Reserves disk space for the shard's children in a ballast file, until Release or a restart.
  Status Reserve(cluster::ShardNumber shard, std::uint64_t bytes);
  Status Release(cluster::ShardNumber shard);

 private:
  std::string FolderPath() const;
  Status Store(ShardsFile file);

  FileSystem& fs_;
  const std::string directory_;
  ShardsFile file_;
  // It is false while the disk may hold another version of the file, as after a failed write.
  bool is_stored_ = false;
};

}  // namespace beachdb::sharding
