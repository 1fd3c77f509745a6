#include "raft_store/replica_directory.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "raft_store/applied_state.h"
#include "raft_store/clock_file.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "raft_store/raft_files.h"
#include "raft_store/raft_log.h"
#include "raft_store/vote_file.h"

namespace beachdb::cluster {
namespace {

AppliedState FirstStateOf(const ReplicaDirectory& child, const SealRecord& record,
                          std::uint32_t version) {
  const LogPosition start = StartOfChild(record.index);
  Membership members{record.members, version, kFirstGeneration};
  for (Member& member : members.members) member.generation = kFirstGeneration;
  return {child.cluster, start, record.time_ms, members,
          ShardRecord{child.shard, record.seal.layout, start.index, record.seal.bytes}};
}

// Without the offset, a restart right after the split would step the child's time to the system
// clocks.
Status InheritClock(FileSystem& fs, const std::string& parent, const std::string& child) {
  const Result<std::int64_t> ahead_ms = ReadClockFile(fs, parent);
  if (!ahead_ms.ok() && ahead_ms.error().code() != Code::kCorruption) return ahead_ms.error();
  // The largest offset attests no downtime, which is also the meaning of a damaged file.
  return WriteClockFile(fs, child, ahead_ms.ok() ? *ahead_ms : INT64_MAX);
}

Status SyncReplicaFolder(FileSystem& fs, const std::string& path) {
  // FAILPOINT: replica_parent_sync
  return SyncStep("replica_parent_sync", [&] { return fs.SyncDirectory(path); });
}

Status LinkTree(FileSystem& fs, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(from));
  if (kind != NameKind::kDirectory) return fs.Link(from, to);
  RETURN_IF_ERROR(fs.CreateDirectory(to));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(from));
  for (const std::string& name : names)
    RETURN_IF_ERROR(LinkTree(fs, JoinPath(from, name), JoinPath(to, name)));
  return SyncReplicaFolder(fs, to);
}

Result<Db> OpenReplicaDatabase(const ReplicaDirectory& replica, Options options) {
  options.create_if_missing = false;
  options.log_owner = LogOwner::kCaller;
  return Db::Open(replica.path, options);
}

// Makes `state` durable in the database, and creates the log and the vote that continue it.
Status StoreFirstState(Environment& environment, const ReplicaDirectory& replica, Db& db,
                       const AppliedState& state) {
  RETURN_IF_ERROR(ResetAppliedState(db, state));
  RETURN_IF_ERROR(db.Flush());
  return CreateRaftFiles(environment, replica.path, {replica.cluster, replica.shard},
                         state.position, VoteOwner(replica.node, kFirstGeneration));
}

Status BecomeReplica(FileSystem& fs, const ReplicaDirectory& replica, Db& db,
                     std::uint32_t version) {
  return BecomeMember(
      fs, replica.path, db,
      {.node = replica.node, .cluster = replica.cluster, .version = version, .sharded = true});
}

Status FinishReplica(FileSystem& fs, const ReplicaDirectory& replica, Db& db,
                     std::uint32_t version) {
  RETURN_IF_ERROR(BecomeReplica(fs, replica, db, version));
  return SyncReplicaFolder(fs, DirectoryAbove(replica.path));
}

}  // namespace

Status CreateRaftFiles(Environment& environment, const std::string& directory, GroupId group,
                       LogPosition start, std::uint64_t owner) {
  const std::string path = RaftDirectory(directory);
  ASSIGN_OR_RETURN(const auto log,
                   RaftLog::Open(environment, path, group, {.file_bytes = 64u << 10}));
  ASSIGN_OR_RETURN(const auto vote, VoteFile::Open(environment.file_system(), path, group, owner));
  RETURN_IF_ERROR(vote->Store({start.term, 0}));
  return log->Reset(start);
}

Result<bool> MakeChildDirectory(const ReplicaDirectory& child, const std::string& parent_directory,
                                const Options& options) {
  Environment& environment = *options.environment;
  // No key with a TTL is read here, so compactions expire none by the system clock.
  ASSIGN_OR_RETURN(Db db, OpenReplicaDatabase(child, options));
  ASSIGN_OR_RETURN(const AppliedState parent, ReadAppliedState(db));
  if (parent.cluster != child.cluster || !parent.seal ||
      (parent.seal->seal.lower != child.shard && parent.seal->seal.upper != child.shard)) {
    return Error(Code::kInvalidArgument,
                 fmt::format("{} is not a checkpoint of the sealed parent of shard {}", child.path,
                             child.shard));
  }
  const AppliedState state = FirstStateOf(child, *parent.seal, parent.members.version);
  if (parent.seal->is_retired || state.members.Find(child.node) == nullptr) return false;

  RETURN_IF_ERROR(StoreFirstState(environment, child, db, state));
  RETURN_IF_ERROR(InheritClock(environment.file_system(), parent_directory, child.path));
  // The name of a checkpoint is durable already.
  RETURN_IF_ERROR(BecomeReplica(environment.file_system(), child, db, state.members.version));
  return true;
}

Status MakeRestoredDirectory(const ReplicaDirectory& replica, const Layout& layout,
                             const Options& options) {
  Environment& environment = *options.environment;
  ASSIGN_OR_RETURN(Db db, OpenReplicaDatabase(replica, options));
  ASSIGN_OR_RETURN(const AppliedState old, ReadAppliedState(db));
  const LogPosition start{db.AppliedIndex() + 1, 1};
  // A key that has expired must not reappear.
  const std::uint64_t time_ms = std::max(old.time_ms, environment.clock().WallMicros() / 1000);
  const Membership members{
      {Member{replica.node, true, {}, kFirstGeneration}}, kOldestVersion, kFirstGeneration};
  const AppliedState state{replica.cluster, start, time_ms, members,
                           ShardRecord{replica.shard, layout, start.index}};
  RETURN_IF_ERROR(StoreFirstState(environment, replica, db, state));
  return FinishReplica(environment.file_system(), replica, db, members.version);
}

Status LinkReplicaDirectory(FileSystem& fs, const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(LinkTree(fs, from, to));
  return SyncReplicaFolder(fs, DirectoryAbove(to));
}

Status MakeEmptyReplicaDirectory(const ReplicaDirectory& replica, const Options& options) {
  Options create = options;
  create.create_if_missing = create.error_if_exists = true;
  create.log_owner = LogOwner::kCaller;
  ASSIGN_OR_RETURN(Db db, Db::Open(replica.path, create));
  FileSystem& fs = options.environment->file_system();
  RETURN_IF_ERROR(CreateMarker(fs, replica.path, kLogPendingName));
  return FinishReplica(fs, replica, db, kShardsVersion);
}

}  // namespace beachdb::cluster
