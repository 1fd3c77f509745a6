// Keeps the folders in shards/ consistent with the file SHARDS, across crashes and full disks.
//
// Invariants:
// 1. A directory is complete and durable before SHARDS lists it as held.
// 2. SHARDS stops listing a directory as held before any of its files is removed.
// 3. A generation is listed at most once, and no shard is listed after its retirement. A replica
//    starts only after it is listed, so no member forgets a vote or an entry.
// 4. A directory is removed only while its marker shards/N.unused exists. The node creates that
//    marker before it fills or gives up the directory. Any other directory that is not held may
//    have been absent for a while, and is set aside. A missing directory stays held, and is also
//    set aside if it has returned when the node gives it up.
//
// Any function may be called again after an error. Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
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

  // Stores the file if it is new, and calls Remove for each directory that is not held. Call it
  // until it succeeds, before the functions below.
  Status Recover();

  const ShardsFile& file() const { return file_; }
  std::string PathOf(cluster::ShardNumber shard) const;
  // Returns the paths of the directories that are set aside, each only once.
  std::vector<std::string> TakeSetAside() { return std::exchange(set_aside_, {}); }
  // Prepares a held replica for its start. Returns kCorruption if its directory is missing.
  Status PrepareToOpen(cluster::ShardNumber shard);

  // Returns whether invariant 3 allows this generation.
  bool MayCreate(cluster::ShardNumber shard, std::uint64_t generation) const;
  // Creates a replica's directory and lists it. Returns false if `fill` does. REQUIRES: MayCreate,
  // and no earlier generation is held or open.
  Result<bool> Create(cluster::ShardNumber shard, std::uint64_t generation, const Fill& fill);
  // These are the steps of Create before and after `fill`, with the same syncs for several shards.
  // The caller must call Remove for each directory that it has begun and that is not held.
  Status BeginCreating(const std::vector<cluster::ShardNumber>& shards);
  Status FinishCreating(const std::vector<cluster::ShardNumber>& shards, std::uint64_t generation);
  // The next two functions remove no file. REQUIRES for MarkDeleted: the replica is held.
  Status MarkDeleted(cluster::ShardNumber shard);
  Status Retire(cluster::ShardNumber shard);
  // Removes the files of a replica, or sets them aside. REQUIRES: it is neither held nor open.
  Status Remove(cluster::ShardNumber shard);

  // Reserves disk space for the shard's children in a ballast file, until Release or a restart.
  Status Reserve(cluster::ShardNumber shard, std::uint64_t bytes);
  Status Release(cluster::ShardNumber shard);

 private:
  std::string FolderPath() const;
  std::string MarkerPathOf(cluster::ShardNumber shard) const;
  Status MarkUnused(cluster::ShardNumber shard);
  Status SetAside(cluster::ShardNumber shard);
  Status Store(ShardsFile file);

  FileSystem& fs_;
  const std::string directory_;
  ShardsFile file_;
  // It is false while the disk may hold another version of the file, as after a failed write.
  bool is_stored_ = false;
  std::vector<std::string> set_aside_;
  std::set<cluster::ShardNumber> missing_;  // PrepareToOpen has not found their directories.
};

}  // namespace beachdb::sharding
