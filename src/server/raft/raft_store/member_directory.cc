#include "raft_store/member_directory.h"

#include <algorithm>

#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "io/environment.h"
#include "raft_store/applied_state.h"
#include "raft_store/missing_files.h"
#include "raft_store/node_file.h"
#include "server_base/data_directory.h"
#include "server_base/option_keys.h"
#include "server_base/own_write_key.h"

namespace beachdb::cluster {
namespace {

// Opens or creates the database of a directory that is about to become a member's. Opening it moves
// the contents of the engine's own WAL into tables.
Result<Db> OpenStandalone(const std::string& directory, Options options) {
  FileSystem& fs = options.environment->file_system();
  for (const std::string& path : {JoinPath(directory, kNodeName), RaftDirectory(directory)}) {
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
    if (!exists) continue;
    return Error(Code::kInvalidArgument,
                 path +
                     " exists, but a new cluster member needs that name: move it away, or name "
                     "another directory");
  }
  ASSIGN_OR_RETURN(const std::string path, EnginePath(fs, directory));
  options.create_if_missing = path == directory;
  options.log_owner = LogOwner::kDatabase;
  return Db::Open(path, options);
}

}  // namespace

Result<bool> HasUserKeys(const Db& db, std::uint64_t now_ms) {
  Iterator keys = db.NewIterator();
  keys.SkipValues();
  for (keys.SeekToFirst(); keys.Valid(); keys.Next()) {
    const bool has_expired = keys.expires_at_ms() != 0 && keys.expires_at_ms() <= now_ms;
    const std::string_view key = keys.key();
    if (!has_expired && !key.starts_with(kStatePrefix) && !IsStoredOptionKey(key)) return true;
  }
  RETURN_IF_ERROR(keys.status());
  return false;
}

Result<std::optional<NodeIdentity>> ReadNodeIdentity(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::optional<NodeFile> file, ReadNodeFile(fs, directory));
  if (!file) return std::optional<NodeIdentity>();
  if (file->unfinished != Unfinished::kNone) return UnfinishedError(directory, file->unfinished);
  return std::optional(file->identity);
}

Status WriteNodeIdentity(FileSystem& fs, const std::string& directory,
                         const NodeIdentity& identity) {
  return WriteNodeFile(fs, directory, {identity});
}

Status BecomeMember(FileSystem& fs, const std::string& directory, Db& db,
                    const NodeIdentity& identity) {
  ASSIGN_OR_RETURN(const auto lock, LockMemberDirectory(fs, directory));
  RETURN_IF_ERROR(WriteNodeIdentity(fs, directory, identity));
  RETURN_IF_ERROR(db.Close());
  return ExcludeOlderBuilds(fs, directory);
}

Result<NodeIdentity> InitCluster(const std::string& directory, const Options& options,
                                 const Addresses& addresses, std::uint32_t version) {
  return FoundCluster(directory, options, {{Member{0, true, addresses}}, version});
}

Result<NodeIdentity> FoundCluster(const std::string& directory, const Options& options,
                                  Membership members) {
  Environment& environment = *options.environment;
  const std::uint32_t version = members.version;
  const bool has_peers = members.members.size() > 1;
  ASSIGN_OR_RETURN(Db db, OpenStandalone(directory, options));
  ASSIGN_OR_RETURN(const AppliedState old, ReadAppliedState(db));
  NodeId& self = members.members.front().id;
  if (self == 0) self = RandomId(environment);
  const NodeIdentity identity{.node = self,
                              .cluster = RandomId(environment),
                              .awaits_peers = has_peers,
                              .version = version};
  // Standalone data has followed the system clock, and an expired key must not reappear. A sole
  // voter adds the age of a member's backup when it starts, which empty voters cannot confirm.
  const std::uint64_t wall_ms = environment.clock().WallMicros() / 1000;
  const std::uint64_t time_ms =
      old.cluster != 0 && !has_peers ? old.time_ms : std::max(old.time_ms, wall_ms);
  ASSIGN_OR_RETURN(const bool has_keys, HasUserKeys(db));
  RETURN_IF_ERROR(CreateMarker(environment.file_system(), directory, kLogPendingName));
  RETURN_IF_ERROR(ForgetOwnWrites(db));
  const bool has_no_ttl = !has_keys && old.cluster == 0;
  RETURN_IF_ERROR(has_no_ttl ? db.Put(kNoTtlKey, "") : db.Delete(kNoTtlKey));
  RETURN_IF_ERROR(
      WriteAppliedState(db, {identity.cluster, {db.AppliedIndex() + 1, 1}, time_ms, members}));
  RETURN_IF_ERROR(db.Flush());
  RETURN_IF_ERROR(BecomeMember(environment.file_system(), directory, db, identity));
  return identity;
}

Result<NodeIdentity> PrepareToJoin(const std::string& directory, const Options& options,
                                   NodeId node) {
  Environment& environment = *options.environment;
  FileSystem& fs = environment.file_system();
  const std::string lock = JoinPath(directory, kLockName);
  ASSIGN_OR_RETURN(const NameKind lock_kind, fs.KindOf(lock));
  ASSIGN_OR_RETURN(Db db, OpenStandalone(directory, options));
  ASSIGN_OR_RETURN(const bool has_keys, HasUserKeys(db));
  if (has_keys) {
    return Error(Code::kInvalidArgument,
                 directory +
                     " holds a database with keys, which joining a cluster would discard: use an "
                     "empty directory, or start a new cluster from this one");
  }
  // A member's keys may all be in its log or in its shards. An interrupted FoundCluster leaves the
  // first term and the marker. Older releases leave only the file LOCK, which no member has.
  ASSIGN_OR_RETURN(const AppliedState state, ReadAppliedState(db));
  ASSIGN_OR_RETURN(const bool has_marker, fs.Exists(JoinPath(directory, kLogPendingName)));
  const bool is_new =
      state.position.term <= 1 && !state.seal && (has_marker || lock_kind == NameKind::kFile);
  if (state.cluster != 0 && !is_new) {
    // The next start must not take the lock of this call for evidence.
    RETURN_IF_ERROR(db.Close());
    if (lock_kind == NameKind::kNothing) RETURN_IF_ERROR(RemoveMarker(fs, directory, kLockName));
    return Error(Code::kInvalidArgument,
                 directory + " holds the database of a member of the cluster " +
                     IdText(state.cluster) +
                     ", which joining would discard: put its file NODE and its folder raft back, "
                     "or use an empty directory");
  }
  if (db.AppliedIndex() > 0) {
    // The database has a position in another log, so an unused one takes its place.
    const std::string folder = EngineFolderName(environment.Seed());
    Options create = options;
    create.create_if_missing = true;
    ASSIGN_OR_RETURN(Db unused, Db::Open(JoinPath(directory, folder), create));
    RETURN_IF_ERROR(unused.Close());
    RETURN_IF_ERROR(ReplaceFileDurably(fs, directory, kEngineName, EncodeEngineFile(folder)));
  }
  const NodeIdentity identity{.node = node != 0 ? node : RandomId(environment)};
  RETURN_IF_ERROR(CreateMarker(fs, directory, kLogPendingName));
  RETURN_IF_ERROR(BecomeMember(fs, directory, db, identity));
  return identity;
}

Result<bool> HoldsKeys(const std::string& directory, const Options& options) {
  FileSystem& fs = options.environment->file_system();
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(directory));
  if (!exists) return false;
  ASSIGN_OR_RETURN(const std::string path, EnginePath(fs, directory));
  ASSIGN_OR_RETURN(const bool has_database, fs.Exists(JoinPath(path, kCurrentName)));
  Options standalone = options;
  standalone.log_owner = LogOwner::kDatabase;
  const Result<Db> db = Db::OpenReadOnly(path, standalone);
  if (db.ok()) return HasUserKeys(*db);
  // Without CURRENT, the engine still reports an unfinished restore or stray tables as corruption.
  if (!has_database && db.error().code() == Code::kInvalidArgument) return false;
  return db.error();
}

}  // namespace beachdb::cluster
