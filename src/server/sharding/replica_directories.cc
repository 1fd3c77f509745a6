#include "sharding/replica_directories.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include <fmt/format.h>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "server_base/data_directory.h"

namespace beachdb::sharding {
namespace {

constexpr std::string_view kBallastSuffix = ".ballast";

Error DamagedShardsFile(const std::string& directory, std::string_view fault) {
  return {Code::kCorruption,
          fmt::format("{}; if the other nodes have a quorum for each shard, run: beach cluster "
                      "rejoin {}",
                      fault, directory)};
}

Result<bool> IsMissingOrEmpty(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return true;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
  return names.empty();
}

}  // namespace

Result<std::optional<ShardsFile>> LoadShardsFile(FileSystem& fs, const std::string& directory,
                                                 cluster::NodeId node) {
  const std::string path = JoinPath(directory, kShardsName);
  Result<std::optional<ShardsFile>> read = cluster::ReadShardsFile(fs, directory);
  if (!read.ok() && read.error().code() == Code::kCorruption)
    return DamagedShardsFile(directory, read.error().message());
  ASSIGN_OR_RETURN(std::optional<ShardsFile> file, std::move(read));
  if (file && file->node != node) {
    return DamagedShardsFile(directory,
                             fmt::format("{} belongs to node {}, but this is node {}", path,
                                         cluster::IdText(file->node), cluster::IdText(node)));
  }
  return file;
}

std::string ReplicaDirectories::FolderPath() const { return JoinPath(directory_, kShardsFolder); }

std::string ReplicaDirectories::PathOf(cluster::ShardNumber shard) const {
  return JoinPath(FolderPath(), std::to_string(shard));
}

Status ReplicaDirectories::Store(ShardsFile file) {
  is_stored_ = false;
  RETURN_IF_ERROR(WriteShardsFile(fs_, directory_, file));
  file_ = std::move(file);
  is_stored_ = true;
  return OkStatus();
}

Result<std::vector<cluster::ShardNumber>> ReplicaDirectories::Recover() {
  ASSIGN_OR_RETURN(const bool has_file, fs_.Exists(JoinPath(directory_, kShardsName)));
  ASSIGN_OR_RETURN(const bool has_no_replicas, IsMissingOrEmpty(fs_, FolderPath()));
  if (!has_file && !has_no_replicas) {
    return DamagedShardsFile(directory_,
                             fmt::format("{} has files, but {} is missing", FolderPath(),
                                         JoinPath(directory_, kShardsName)));
  }
  ShardsFile file = file_;
  std::vector<std::string> held;
  std::vector<cluster::ShardNumber> missing;
  for (auto& [shard, entry] : file.shards) {
    if (entry.state != ShardsFile::State::kHeld) continue;
    ASSIGN_OR_RETURN(const bool is_missing, IsMissingOrEmpty(fs_, PathOf(shard)));
    if (is_missing) {
      entry.state = ShardsFile::State::kDeleted;
      missing.push_back(shard);
    } else {
      held.push_back(std::to_string(shard));
    }
  }
  // The previous process may have died before it had synced the names of the file and the folder.
  RETURN_IF_ERROR(fs_.CreateDirectory(FolderPath()));
  // FAILPOINT: shards_recover_sync
  RETURN_IF_ERROR(SyncStep("shards_recover_sync", [&] { return fs_.SyncDirectory(directory_); }));
  // The removals come before the write, because they may have to free the space for it.
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(FolderPath()));
  for (const std::string& name : names) {
    if (std::ranges::find(held, name) == held.end())
      RETURN_IF_ERROR(RemoveTree(fs_, JoinPath(FolderPath(), name)));
  }
  if (!has_file || file != file_) RETURN_IF_ERROR(Store(std::move(file)));
  is_stored_ = true;
  return missing;
}

bool ReplicaDirectories::MayCreate(cluster::ShardNumber shard, std::uint64_t generation) const {
  return generation > file_.GenerationOf(shard) && !file_.IsRetired(shard);
}

Result<bool> ReplicaDirectories::Create(cluster::ShardNumber shard, std::uint64_t generation,
                                        const Fill& fill) {
  CHECK(MayCreate(shard, generation));
  RETURN_IF_ERROR(Remove(shard));
  const Result<bool> filled = fill(PathOf(shard));
  if (!filled.ok() || !*filled) {
    // A partial directory would hold disk space, which may be what is lacking.
    const Status removed = Remove(shard);
    RETURN_IF_ERROR(filled);
    RETURN_IF_ERROR(removed);
    return false;
  }
  ShardsFile file = file_;
  file.shards[shard] = {generation, ShardsFile::State::kHeld};
  RETURN_IF_ERROR(Store(std::move(file)));
  return true;
}

Status ReplicaDirectories::MarkDeleted(cluster::ShardNumber shard) {
  CHECK(file_.Holds(shard));
  ShardsFile file = file_;
  file.shards[shard].state = ShardsFile::State::kDeleted;
  return Store(std::move(file));
}

Status ReplicaDirectories::Retire(cluster::ShardNumber shard) {
  ShardsFile file = file_;
  file.Retire(shard);
  return Store(std::move(file));
}

Status ReplicaDirectories::Remove(cluster::ShardNumber shard) {
  CHECK(!file_.Holds(shard));
  if (!is_stored_) RETURN_IF_ERROR(Store(file_));
  return RemoveTree(fs_, PathOf(shard));
}

Status ReplicaDirectories::Reserve(cluster::ShardNumber shard, std::uint64_t bytes) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> ballast,
                   fs_.Open(PathOf(shard).append(kBallastSuffix), OpenMode::kReplace));
  Status allocated = ballast->Allocate(bytes);
  ballast.reset();
  if (!allocated.ok()) RETURN_IF_ERROR(Release(shard));
  return allocated;
}

Status ReplicaDirectories::Release(cluster::ShardNumber shard) {
  return RemoveTree(fs_, PathOf(shard).append(kBallastSuffix));
}

}  // namespace beachdb::sharding
