#include "sharding/replica_directories.h"

#include <charconv>
#include <memory>
#include <set>
#include <string_view>

#include <fmt/format.h>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/missing_files.h"
#include "raft_store/set_aside.h"
#include "server_base/data_directory.h"

namespace beachdb::sharding {
namespace {

constexpr std::string_view kBallastSuffix = ".ballast";
constexpr std::string_view kUnusedSuffix = ".unused";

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

// Returns the shards that have a directory, a marker or a ballast file. The folder may be a volume
// with other names, such as lost+found.
Result<std::set<cluster::ShardNumber>> ShardsNamedIn(FileSystem& fs, const std::string& folder) {
  std::set<cluster::ShardNumber> shards;
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(folder));
  if (!exists) return shards;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  for (const std::string& name : names) {
    cluster::ShardNumber shard = 0;
    const std::string_view suffix =
        std::from_chars(name.data(), name.data() + name.size(), shard).ptr;
    if (cluster::IsShardNumber(shard) &&
        (suffix.empty() || suffix == kUnusedSuffix || suffix == kBallastSuffix))
      shards.insert(shard);
  }
  return shards;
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

std::string ReplicaDirectories::MarkerPathOf(cluster::ShardNumber shard) const {
  return PathOf(shard).append(kUnusedSuffix);
}

Status ReplicaDirectories::MarkUnused(cluster::ShardNumber shard) {
  if (missing_.contains(shard)) return OkStatus();
  return cluster::CreateMarker(fs_, FolderPath(), std::to_string(shard).append(kUnusedSuffix));
}

// The new name is in the same folder, which may be a volume of its own.
Status ReplicaDirectories::SetAside(cluster::ShardNumber shard) {
  for (int number = 1;; ++number) {
    std::string path = fmt::format("{}{}{}", PathOf(shard), cluster::kOldReplicaInfix, number);
    ASSIGN_OR_RETURN(const bool is_taken, fs_.Exists(path));
    if (is_taken) continue;
    // FAILPOINT: shards_set_aside
    RETURN_IF_ERROR(Step("shards_set_aside", [&] { return fs_.Rename(PathOf(shard), path); }));
    set_aside_.push_back(std::move(path));
    return OkStatus();
  }
}

Status ReplicaDirectories::Store(ShardsFile file) {
  is_stored_ = false;
  RETURN_IF_ERROR(WriteShardsFile(fs_, directory_, file));
  file_ = std::move(file);
  is_stored_ = true;
  return OkStatus();
}

Status ReplicaDirectories::Recover() {
  ASSIGN_OR_RETURN(const bool has_file, fs_.Exists(JoinPath(directory_, kShardsName)));
  ASSIGN_OR_RETURN(const std::set<cluster::ShardNumber> found, ShardsNamedIn(fs_, FolderPath()));
  if (!has_file && !found.empty()) {
    return DamagedShardsFile(directory_,
                             fmt::format("{} has files, but {} is missing", FolderPath(),
                                         JoinPath(directory_, kShardsName)));
  }
  // The previous process may have died before it had synced the names of the file and the folder.
  RETURN_IF_ERROR(fs_.CreateDirectory(FolderPath()));
  // FAILPOINT: shards_recover_sync
  RETURN_IF_ERROR(SyncStep("shards_recover_sync", [&] { return fs_.SyncDirectory(directory_); }));
  RETURN_IF_ERROR(has_file ? ReserveShardsFile(fs_, directory_, file_) : Store(file_));
  is_stored_ = true;
  RETURN_IF_ERROR(cluster::RemoveMarker(fs_, directory_, cluster::kShardsPendingName));
  for (const cluster::ShardNumber shard : found) {
    RETURN_IF_ERROR(Release(shard));
    RETURN_IF_ERROR(file_.Holds(shard) ? RemoveTree(fs_, MarkerPathOf(shard)) : Remove(shard));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(FolderPath()));
  set_aside_.clear();
  for (const std::string& name : names) {
    if (name.find(cluster::kOldReplicaInfix) != std::string::npos)
      set_aside_.push_back(JoinPath(FolderPath(), name));
  }
  return OkStatus();
}

Status ReplicaDirectories::PrepareToOpen(cluster::ShardNumber shard) {
  ASSIGN_OR_RETURN(const bool is_missing, IsMissingOrEmpty(fs_, PathOf(shard)));
  if (!is_missing) return RemoveTree(fs_, MarkerPathOf(shard));
  missing_.insert(shard);
  return Error(Code::kCorruption,
               fmt::format("{} is missing or empty; if you have its files, put them back and "
                           "restart the node",
                           PathOf(shard)));
}

bool ReplicaDirectories::MayCreate(cluster::ShardNumber shard, std::uint64_t generation) const {
  return generation > file_.GenerationOf(shard) && !file_.IsRetired(shard);
}

Result<bool> ReplicaDirectories::Create(cluster::ShardNumber shard, std::uint64_t generation,
                                        const Fill& fill) {
  RETURN_IF_ERROR(BeginCreating({shard}));
  const Result<bool> filled = fill(PathOf(shard));
  if (!filled.ok() || !*filled) {
    // A partial directory would hold disk space, which may be what is lacking.
    const Status removed = Remove(shard);
    RETURN_IF_ERROR(filled);
    RETURN_IF_ERROR(removed);
    return false;
  }
  RETURN_IF_ERROR(FinishCreating({shard}, generation));
  return true;
}

Status ReplicaDirectories::BeginCreating(const std::vector<cluster::ShardNumber>& shards) {
  for (const cluster::ShardNumber shard : shards) {
    RETURN_IF_ERROR(Remove(shard));
    missing_.erase(shard);
    // The sync of the last marker covers the others.
    if (shard != shards.back()) RETURN_IF_ERROR(fs_.Open(MarkerPathOf(shard), OpenMode::kReplace));
  }
  return shards.empty() ? OkStatus() : MarkUnused(shards.back());
}

Status ReplicaDirectories::FinishCreating(const std::vector<cluster::ShardNumber>& shards,
                                          std::uint64_t generation) {
  ShardsFile file = file_;
  for (const cluster::ShardNumber shard : shards) {
    CHECK(MayCreate(shard, generation));
    file.shards[shard] = {generation, ShardsFile::State::kHeld};
  }
  return Store(std::move(file));
}

Status ReplicaDirectories::MarkDeleted(cluster::ShardNumber shard) {
  CHECK(file_.Holds(shard));
  RETURN_IF_ERROR(MarkUnused(shard));
  ShardsFile file = file_;
  file.shards[shard].state = ShardsFile::State::kDeleted;
  return Store(std::move(file));
}

Status ReplicaDirectories::Retire(cluster::ShardNumber shard) {
  ShardsFile file = file_;
  file.Retire(shard);
  for (const auto& [listed, entry] : file_.shards) {
    if (file_.Holds(listed) && !file.Holds(listed)) RETURN_IF_ERROR(MarkUnused(listed));
  }
  return Store(std::move(file));
}

Status ReplicaDirectories::Remove(cluster::ShardNumber shard) {
  CHECK(!file_.Holds(shard));
  if (!is_stored_) RETURN_IF_ERROR(Store(file_));
  // The marker from its creation may have returned together with a directory.
  if (missing_.contains(shard)) RETURN_IF_ERROR(RemoveTree(fs_, MarkerPathOf(shard)));
  ASSIGN_OR_RETURN(const bool is_unused, fs_.Exists(MarkerPathOf(shard)));
  if (!is_unused) {
    ASSIGN_OR_RETURN(const bool has_no_files, IsMissingOrEmpty(fs_, PathOf(shard)));
    return has_no_files ? RemoveTree(fs_, PathOf(shard)) : SetAside(shard);
  }
  RETURN_IF_ERROR(RemoveTree(fs_, PathOf(shard)));
  RETURN_IF_ERROR(ReserveShardsFile(fs_, directory_, file_));
  // FAILPOINT: shards_remove_sync
  RETURN_IF_ERROR(SyncStep("shards_remove_sync", [&] { return fs_.SyncDirectory(FolderPath()); }));
  return RemoveTree(fs_, MarkerPathOf(shard));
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
