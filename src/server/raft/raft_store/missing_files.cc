#include "raft_store/missing_files.h"

#include <algorithm>
#include <cstddef>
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

constexpr std::size_t kOldCopyMemoryBytes = 8u << 20;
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

// `alone` is the remedy for a node whose peers have no quorum.
Error MissingFromMember(const std::string& path, const std::string& directory, ShardNumber shard,
                        const std::string& alone) {
  if (shard != kRootShard) return {Code::kCorruption, path + " is missing"};
  return {Code::kCorruption,
          fmt::format("{} is missing, and this node must not vote without it: put the missing "
                      "files back, for example by mounting their volume. If they are lost or the "
                      "node has not joined yet, and the other nodes have a quorum, run: beach "
                      "cluster rejoin {}. {}",
                      path, directory, alone)};
}

// Returns whether the rejoin of a release without markers has left the directory, and the node has
// had no data since. That rejoin writes the first version into NODE, and the first snapshot raises
// it to the cluster's version. In a cluster of the first version, NODE therefore proves nothing.
bool IsAfterOlderRejoin(Environment& environment, const std::string& directory,
                        const NodeIdentity& identity) {
  const Result<Db> copy = Db::OpenReadOnly(JoinPath(directory, OldCopyName(identity.replaces)),
                                           {.memory_budget = kOldCopyMemoryBytes,
                                            .log_owner = LogOwner::kCaller,
                                            .log = [](LogLevel, std::string_view) {},
                                            .environment = &environment});
  if (!copy.ok()) return false;  // A missing or damaged copy is no evidence.
  const Result<AppliedState> state = ReadAppliedState(*copy);
  return state.ok() && state->cluster == identity.cluster && state->members.version > kFirstVersion;
}

// Returns whether the directory has the file SHARDS or anything of a replica in shards/.
Result<bool> ShowsReplicas(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool has_list, fs.Exists(JoinPath(directory, kShardsName)));
  ASSIGN_OR_RETURN(const auto names, NamesInFolder(fs, JoinPath(directory, kShardsFolder)));
  return has_list || std::ranges::any_of(names, [](const std::string& name) {
           return name.front() >= '0' && name.front() <= '9';
         });
}

// Returns whether the node still has all restored replicas of a part that no other node owns. It
// removes them durably before it opens their copies.
Result<bool> HasUnstartedPart(FileSystem& fs, const std::string& directory, NodeId self,
                              const AppliedState& root) {
  ASSIGN_OR_RETURN(const auto names, NamesInFolder(fs, JoinPath(directory, kRestoredFolder)));
  if (names.empty() || !root.members.sharding) return !names.empty();
  const auto is_here = [&](ShardNumber shard) {
    return std::ranges::count(names, std::to_string(shard)) > 0;
  };
  return std::ranges::any_of(root.members.sharding->parts, [&](const RestoredPart& part) {
    return (part.owner == 0 || part.owner == self) && std::ranges::all_of(part.shards, is_here);
  });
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
  if (HasTableOrWal(names)) return OkStatus();
  const std::string current = JoinPath(directory, kCurrentName);
  if (has(kMemberLockName)) return MissingBeside(current, JoinPath(directory, kMemberLockName));
  const std::string events = JoinPath(directory, kEventsName);
  ASSIGN_OR_RETURN(const auto first_events, ReadLabelledFile(fs, events, kEventsLabel));
  return first_events ? Status(MissingBeside(current, events)) : OkStatus();
}

Status CheckDatabaseExists(Environment& environment, const std::string& directory,
                           const NodeIdentity& identity, ShardNumber shard) {
  if (identity.cluster == 0) return OkStatus();
  FileSystem& fs = environment.file_system();
  ASSIGN_OR_RETURN(const std::string engine, EnginePath(fs, directory));
  const std::string current = JoinPath(engine, kCurrentName);
  ASSIGN_OR_RETURN(const bool has_database, fs.Exists(current));
  if (has_database) return OkStatus();

  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  ASSIGN_OR_RETURN(const bool has_only_id, HoldsOnlyAnId(fs, directory));
  // Only a rejoin leaves a new directory without a database.
  if (has_only_id && identity.replaces != 0 && identity.version == kFirstVersion &&
      (std::ranges::count(names, kLogPendingName) > 0 ||
       IsAfterOlderRejoin(environment, directory, identity)))
    return OkStatus();
  const bool lacks_name = engine == directory && std::ranges::any_of(names, IsEngineFolderName);
  return MissingFromMember(lacks_name ? JoinPath(directory, kEngineName) : current, directory,
                           shard, "If no other node has the data, restore a backup");
}

Result<bool> IsBeforeFirstVote(FileSystem& fs, const std::string& directory,
                               const NodeIdentity& identity, const AppliedState& applied) {
  // The first election starts term 2, and a log continues a database only after the first vote.
  if (applied.position.term > 1) return false;
  if (const Status unused = CheckLogIsUnused(fs, directory); !unused.ok())
    return unused.error().code() == Code::kCorruption ? Result<bool>(false) : unused.error();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  if (std::ranges::count(names, kLogPendingName) > 0) return true;

  // A restore and older releases create no marker. Their nodes are new while they have their first
  // database, which the first snapshot replaces.
  ASSIGN_OR_RETURN(const std::string engine, EnginePath(fs, directory));
  ASSIGN_OR_RETURN(const bool has_replicas, ShowsReplicas(fs, directory));
  if (has_replicas || std::ranges::any_of(names, [&](const std::string& name) {
        return IsEngineFolderName(name) && !engine.ends_with("/" + name);
      }))
    return false;
  if (identity.sharded) return HasUnstartedPart(fs, directory, identity.node, applied);
  // A node that may be a voter before it has data is a newcomer, which takes a later version.
  return applied.cluster == 0 && identity.version == kFirstVersion;
}

Status CheckVoteExists(FileSystem& fs, const std::string& directory, const NodeIdentity& identity,
                       ShardNumber shard, const AppliedState& applied) {
  if (identity.cluster == 0) return OkStatus();
  const std::string vote = VoteFilePath(RaftDirectory(directory));
  ASSIGN_OR_RETURN(const bool has_vote, fs.Exists(vote));
  if (has_vote) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_new, IsBeforeFirstVote(fs, directory, identity, applied));
  if (is_new) return OkStatus();
  return MissingFromMember(
      vote, directory, shard,
      "If this node is the only member, or has created a cluster that no other node has joined, "
      "run: beach cluster recover " +
          directory);
}

Status CheckHasNoOwnKeys(const Db& db, const std::string& path, std::uint64_t wall_ms) {
  ASSIGN_OR_RETURN(const bool has_keys, HasUserKeys(db, wall_ms));
  if (!has_keys) return OkStatus();
  return Error(Code::kCorruption,
               path +
                   " holds keys that have not come from this node's cluster: move that database "
                   "away, or start with an empty directory");
}

Result<bool> HoldsOnlyAnId(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  ASSIGN_OR_RETURN(const bool has_vote, fs.Exists(VoteFilePath(RaftDirectory(directory))));
  ASSIGN_OR_RETURN(const bool has_replicas, ShowsReplicas(fs, directory));
  return !has_vote && !has_replicas && std::ranges::none_of(names, [](const std::string& name) {
    const std::optional<ParsedName> file = ParseFileName(name);
    return (file && file->type == FileType::kTable) || IsEngineFolderName(name) ||
           name == kEngineName || name == kRestoredFolder;
  });
}

Status CheckShardsFileExists(FileSystem& fs, const std::string& directory,
                             const NodeIdentity& identity, const AppliedState& root) {
  if (!identity.sharded) return OkStatus();
  const std::string path = JoinPath(directory, kShardsName);
  const std::string marker = JoinPath(directory, kShardsPendingName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (exists) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_replicas, ShowsReplicas(fs, directory));
  ASSIGN_OR_RETURN(const bool is_pending, fs.Exists(marker));
  // A restore and older releases create no marker. A node has no replica before FlushSeal.
  ASSIGN_OR_RETURN(const bool has_part, HasUnstartedPart(fs, directory, identity.node, root));
  if (!has_replicas && (is_pending || has_part || !root.seal)) return OkStatus();
  std::string message = fmt::format(
      "{} is missing, and this node must not vote without it: put it back, or if the other nodes "
      "have a quorum for each shard, run: beach cluster rejoin {}",
      path, directory);
  if (!has_replicas) {
    message += ". Only if an older release has ended before this node had its first replica, ";
    message += "create the empty file " + marker;
  }
  return Error(Code::kCorruption, message);
}

Status MarkShardsFileAsPending(FileSystem& fs, const std::string& directory,
                               const NodeIdentity& identity) {
  if (!identity.sharded) return OkStatus();
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(JoinPath(directory, kShardsName)));
  return exists ? OkStatus() : CreateMarker(fs, directory, kShardsPendingName);
}

Result<bool> FlushSeal(Db& root) {
  ASSIGN_OR_RETURN(const AppliedState state, ReadAppliedState(root));
  if (!state.seal) return false;
  if (root.DurableIndex() < state.seal->index) RETURN_IF_ERROR(root.Flush());
  return true;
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
