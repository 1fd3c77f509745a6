#include "raft_store/missing_files.h"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/labelled_file.h"
#include "raft_store/log_file_reader.h"
#include "raft_store/raft_files.h"
#include "raft_store/set_aside.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kEventsLabel = R"({"time":")";  // starts the engine's event log

// Returns no names unless `path` leads to a directory.
Result<std::vector<std::string>> NamesInFolder(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind != NameKind::kDirectory && kind != NameKind::kLink) return std::vector<std::string>();
  ASSIGN_OR_RETURN(const bool has_target, fs.Exists(path));
  if (!has_target) return std::vector<std::string>();
  return fs.List(path);
}

// Returns the path of a file that only a member has, or an empty string. The directory of a
// standalone database may hold unrelated files with some of these names.
Result<std::string> FindFileOfMember(FileSystem& fs, const std::string& directory) {
  const std::string raft = RaftDirectory(directory);
  ASSIGN_OR_RETURN(const std::vector<std::string> raft_names, NamesInFolder(fs, raft));
  for (const std::string& name : raft_names) {
    const std::string path = JoinPath(raft, name);
    if (name.ends_with(kRaftLogSuffix) || path == VoteFilePath(raft)) return path;
  }
  const std::string list = JoinPath(directory, kShardsName);
  ASSIGN_OR_RETURN(const NameKind list_kind, fs.KindOf(list));
  if (list_kind == NameKind::kFile) {
    ASSIGN_OR_RETURN(const auto contents, ReadLabelledFile(fs, list, kShardsLabel));
    if (contents) return list;
  }
  for (const std::string_view name : {kShardsFolder, kRestoredFolder}) {
    const std::string folder = JoinPath(directory, name);
    ASSIGN_OR_RETURN(const std::vector<std::string> shards, NamesInFolder(fs, folder));
    for (const std::string& shard : shards) {
      const std::string path = JoinPath(folder, shard);
      ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesInFolder(fs, path));
      if (std::ranges::count(names, kNodeName) + std::ranges::count(names, "raft") > 0) return path;
    }
  }
  const std::string lock = JoinPath(directory, kLockName);
  ASSIGN_OR_RETURN(const NameKind lock_kind, fs.KindOf(lock));
  return lock_kind == NameKind::kDirectory ? lock + "/" : std::string();
}

Error MissingBeside(const std::string& missing, const std::string& found) {
  return {Code::kCorruption,
          fmt::format("{} is missing, but {} shows that this directory has been in use: put the "
                      "missing files back, for example by mounting their volume, or start with an "
                      "empty directory",
                      missing, found)};
}

Error MissingFromMember(const std::string& path, const std::string& directory, ShardNumber shard) {
  if (shard != kRootShard) return {Code::kCorruption, path + " is missing"};
  return {Code::kCorruption,
          fmt::format("{0} is missing, and this node must not vote without it: put the missing "
                      "files back, for example by mounting their volume. If they are lost and the "
                      "other nodes have a quorum, run: beach cluster rejoin {1}. If this node is "
                      "the only member, run: beach cluster recover {1}",
                      path, directory)};
}

// Returns whether the directory is exactly as a tool without markers leaves it. A restore of a part
// keeps the replicas in their own folder. The rejoin of an older release writes the first version
// into NODE, and names the former ID and its copy. REQUIRES: `names` lists the directory.
bool IsUnstarted(const std::vector<std::string>& names, const NodeIdentity& identity) {
  const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
  if (has("raft") || has(kEngineName) || has(kShardsName) ||
      std::ranges::any_of(names, IsEngineFolderName))
    return false;
  if (identity.sharded) return has(kRestoredFolder) && has(kCurrentName);
  return identity.version == kFirstVersion && identity.replaces != 0 &&
         has(OldCopyName(identity.replaces)) && std::ranges::none_of(names, IsEngineFile);
}

}  // namespace

Status CreateMarker(FileSystem& fs, const std::string& directory, std::string_view name) {
  RETURN_IF_ERROR(fs.Open(JoinPath(directory, name), OpenMode::kReplace));
  // FAILPOINT: marker_create_sync
  return SyncStep("marker_create_sync", [&] { return fs.SyncDirectory(directory); });
}

Status RemoveMarker(FileSystem& fs, const std::string& directory, std::string_view name) {
  const std::string path = JoinPath(directory, name);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return OkStatus();
  RETURN_IF_ERROR(RemoveTree(fs, path));
  // FAILPOINT: marker_remove_sync
  return SyncStep("marker_remove_sync", [&] { return fs.SyncDirectory(directory); });
}

Status CheckDirectoryWithoutNode(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesInFolder(fs, directory));
  const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
  // The engine explains an unfinished restore.
  if (names.empty() || (has(kRestoringName) && !has(kCurrentName))) return OkStatus();
  ASSIGN_OR_RETURN(const std::string found, FindFileOfMember(fs, directory));
  if (!found.empty()) return MissingBeside(JoinPath(directory, kNodeName), found);
  const std::string engine_file = JoinPath(directory, kEngineName);
  ASSIGN_OR_RETURN(const auto named, ReadLabelledFile(fs, engine_file, kEngineLabel));
  if (named) {
    ASSIGN_OR_RETURN(const std::string engine, EnginePath(fs, directory));
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(engine));
    if (!exists) return MissingBeside(engine, engine_file);
  }
  if (has(kCurrentName) || has(kEngineName)) return OkStatus();

  const auto folder = std::ranges::find_if(names, IsEngineFolderName);
  if (folder != names.end()) return MissingBeside(engine_file, JoinPath(directory, *folder));
  // The engine itself refuses tables and logs without CURRENT. The names that follow
  // are created only after CURRENT.
  const bool has_data = std::ranges::any_of(names, [](const std::string& name) {
    const std::optional<ParsedName> file = ParseFileName(name);
    return file && (file->type == FileType::kTable || file->type == FileType::kLog);
  });
  if (has_data) return OkStatus();
  const std::string current = JoinPath(directory, kCurrentName);
  if (has(kMemberLockName)) return MissingBeside(current, JoinPath(directory, kMemberLockName));
  const std::string events = JoinPath(directory, kEventsName);
  ASSIGN_OR_RETURN(const auto first_events, ReadLabelledFile(fs, events, kEventsLabel));
  return first_events ? Status(MissingBeside(current, events)) : OkStatus();
}

Status CheckMemberFiles(FileSystem& fs, const std::string& directory, const NodeIdentity& identity,
                        ShardNumber shard) {
  if (identity.cluster == 0) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  if (shard == kRootShard && IsUnstarted(names, identity)) {
    if (identity.sharded) RETURN_IF_ERROR(CreateMarker(fs, directory, kShardsPendingName));
    return CreateMarker(fs, directory, kLogPendingName);
  }
  const bool is_new = std::ranges::count(names, kLogPendingName) > 0;
  // Only a rejoin leaves a new directory without a database.
  if (is_new && identity.replaces != 0) return OkStatus();

  ASSIGN_OR_RETURN(const std::string engine, EnginePath(fs, directory));
  const std::string current = JoinPath(engine, kCurrentName);
  ASSIGN_OR_RETURN(const bool has_database, fs.Exists(current));
  if (!has_database) {
    const bool lacks_name = engine == directory && std::ranges::any_of(names, IsEngineFolderName);
    return MissingFromMember(lacks_name ? JoinPath(directory, kEngineName) : current, directory,
                             shard);
  }
  const std::string vote = VoteFilePath(RaftDirectory(directory));
  ASSIGN_OR_RETURN(const bool has_vote, fs.Exists(vote));
  return is_new || has_vote ? OkStatus() : MissingFromMember(vote, directory, shard);
}

Status CheckShardsFileExists(FileSystem& fs, const std::string& directory,
                             const NodeIdentity& identity, const AppliedState& root) {
  if (!identity.sharded) return OkStatus();
  const std::string path = JoinPath(directory, kShardsName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  ASSIGN_OR_RETURN(const bool is_pending, fs.Exists(JoinPath(directory, kShardsPendingName)));
  if (exists || is_pending) return OkStatus();
  // A node flushes the seal before it has a replica. An older build has left no marker until then.
  if (!root.seal) return CreateMarker(fs, directory, kShardsPendingName);
  return Error(Code::kCorruption,
               fmt::format("{} is missing, and this node must not vote without it: put it back, "
                           "or if the other nodes have a quorum for each shard, run: beach cluster "
                           "rejoin {}",
                           path, directory));
}

Status CheckLogIsUnused(FileSystem& fs, const std::string& directory) {
  const std::string raft = RaftDirectory(directory);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesInFolder(fs, raft));
  for (const std::string& name : names) {
    if (!name.ends_with(kRaftLogSuffix)) continue;
    // The first entry of every cluster follows a state of its database.
    ASSIGN_OR_RETURN(const LogFileReader file, LogFileReader::Open(fs, JoinPath(raft, name)));
    if (file.header().base.index == 0) continue;
    return Error(Code::kCorruption,
                 fmt::format("{} may hold writes of the cluster {}, but {} names no cluster: put "
                             "the NODE of that log back, or start with an empty directory",
                             file.path(), IdText(file.header().group.cluster),
                             JoinPath(directory, kNodeName)));
  }
  return OkStatus();
}

}  // namespace beachdb::cluster
