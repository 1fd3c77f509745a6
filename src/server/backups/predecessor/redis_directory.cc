#include "predecessor/redis_directory.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "predecessor/append_only_folder.h"
#include "predecessor/fingerprint.h"
#include "predecessor/folder_owner.h"
#include "predecessor/saved_position.h"
#include "raft_store/missing_files.h"
#include "server_base/data_directory.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

// Forgets the other fingerprint of an interrupted replacement. Returns whether there was one.
bool KeepOnly(std::set<std::string>& known, const std::string& present) {
  if (known.size() < 2 || !known.contains(present)) return false;
  known = {present};
  return true;
}

Error WouldDestroy(const std::string& path) {
  return service::InvalidArgument(
      fmt::format("a snapshot would replace {}, which this server has neither loaded nor written: "
                  "move it away",
                  path));
}

}  // namespace

std::string RedisDirectory::snapshot_path() const {
  return JoinPath(settings_.snapshot_dir(), settings_.dbfilename);
}

std::string RedisDirectory::temporary_path() const {
  return JoinPath(settings_.snapshot_dir(), "beachd-" + settings_.dbfilename + ".partial");
}

bool RedisDirectory::keeps_append_only_files() const {
  return settings_.starts_like_redis && settings_.appendonly == service::kAppendOnlyYes;
}

Status RedisDirectory::WriteMarker() const {
  return ReplaceFileDurably(fs_, settings_.snapshot_dir(), MarkerName(settings_),
                            EncodeMarker(marker_, settings_));
}

Status RedisDirectory::Open() {
  RETURN_IF_ERROR(CheckOwner(fs_, settings_));
  RETURN_IF_ERROR(CheckPosition());
  Abandon();
  if (const Status named = RecordOwner(fs_, settings_); !named.ok())
    node_.logger.Warning("cannot store dbfilename with the database: " + named.error().message());
  Status blocked = ExamineAndBlock();
  if (blocked.ok()) return blocked;
  // A server on a full disk must start, so that its users can delete data.
  if (keeps_append_only_files() && !is_cluster() && blocked.error().code() != Code::kNoSpace)
    return std::move(blocked).WithContext(
        "appendonly is yes, so Redis's directory must be writable: ");
  node_.logger.Warning("cannot update the files of Redis: " + blocked.error().message());
  return OkStatus();
}

Status RedisDirectory::CheckPosition() const {
  // A node may get any state from its cluster.
  if (is_cluster()) return cluster::RemoveMarker(fs_, settings_.dir, kSavedPositionName);
  service::Shard& shard = node_.shard();
  ASSIGN_OR_RETURN(const auto position, ReadSavedPosition(fs_, settings_.dir));
  if (!position) return OkStatus();
  shard.marks_own_writes = 1;
  if (position->seqno <= shard.db.Current()->GetSnapshot().seqno()) return OkStatus();
  return service::InvalidArgument(fmt::format(
      "the database in {} is older than its last snapshot, as in a copy of a running server; to "
      "load the snapshot, run `{}`; to keep the database, run `rm {}`",
      settings_.dir, LoadCommand(settings_),
      ShellWord(JoinPath(settings_.dir, kSavedPositionName))));
}

Status RedisDirectory::ExamineAndBlock() {
  ASSIGN_OR_RETURN(const RedisFolder folder,
                   InspectFolder(fs_, settings_, settings_.snapshot_dir()));
  ASSIGN_OR_RETURN(marker_, ReadMarker(fs_, settings_, folder));
  const Fingerprints present = FingerprintsOf(fs_, settings_, folder);
  bool has_changed = KeepOnly(marker_.snapshots, present.snapshot);
  has_changed = KeepOnly(marker_.append_only, present.append_only) || has_changed;
  has_lost_snapshot_ = present.snapshot.empty() && !marker_.snapshots.empty();
  const bool knows_logs = marker_.append_only.contains(present.append_only);
  // The takeover has found that Redis would not read the unknown files of a standalone server.
  if (!is_cluster()) {
    marker_.skipped.clear();
    if (!marker_.snapshots.contains(present.snapshot)) marker_.skipped.insert(present.snapshot);
    if (!knows_logs) marker_.skipped.insert(present.append_only);
    marker_.skipped.erase("");
  }
  const AppendOnlyFolder logs(fs_, settings_);
  // Redis checks the manifest even if it reads only the snapshot. A node's snapshot lacks writes
  // even after a graceful stop, so a node blocks the manifest with any value of appendonly.
  const bool needs_block =
      keeps_append_only_files() || (settings_.starts_like_redis && is_cluster());
  const bool blocks = needs_block && (is_cluster() || knows_logs || present.append_only.empty());
  if (blocks) RETURN_IF_ERROR(logs.Block(folder));
  is_blocked_ = blocks;
  if (settings_.starts_like_redis && !needs_block) RETURN_IF_ERROR(logs.Unblock());
  return has_changed || (blocks && folder.marker.empty()) ? WriteMarker() : OkStatus();
}

std::optional<Fingerprints> RedisDirectory::FilesWithAllWrites() const {
  if (is_cluster()) return std::nullopt;
  const auto position = ReadSavedPosition(fs_, settings_.dir);
  const auto folder = InspectFolder(fs_, settings_, settings_.snapshot_dir());
  if (!position.ok() || !*position || !folder.ok() ||
      !(*position)->IsCurrentIn(*node_.shard().db.Current()))
    return std::nullopt;
  Fingerprints present = FingerprintsOf(fs_, settings_, *folder);
  if (present.snapshot != (*position)->files.snapshot) present.snapshot.clear();
  if (present.append_only != (*position)->files.append_only) present.append_only.clear();
  return present;
}

bool RedisDirectory::HasAllWrites() const {
  const std::optional<Fingerprints> files = FilesWithAllWrites();
  return files && (!files->snapshot.empty() || settings_.dbfilename.empty()) &&
         (!keeps_append_only_files() || !files->append_only.empty());
}

Status RedisDirectory::ProtectUnknownFiles() {
  ASSIGN_OR_RETURN(const bool is_load_requested, fs_.Exists(LoadRequestPath(settings_)));
  if (is_load_requested && !is_cluster())
    return service::InvalidArgument(
        LoadRequestPath(settings_) +
        " keeps Redis's files for the next start: restart, or delete it");
  ASSIGN_OR_RETURN(const RedisFolder folder,
                   InspectFolder(fs_, settings_, settings_.snapshot_dir()));
  const Fingerprints present = FingerprintsOf(fs_, settings_, folder);
  const bool is_unknown = !present.snapshot.empty() &&
                          !marker_.snapshots.contains(present.snapshot) &&
                          !marker_.skipped.contains(present.snapshot);
  // As in Redis, CONFIG SET appendonly yes replaces the files that the start has left out.
  if (writes_base_ && !present.append_only.empty() &&
      !marker_.append_only.contains(present.append_only) &&
      !marker_.skipped.contains(present.append_only))
    return WouldDestroy(folder.aof());
  if (!is_unknown) return OkStatus();
  if (is_cluster() || !settings_.starts_like_redis) return WouldDestroy(folder.snapshot);
  // Redis would overwrite the file, and some backup jobs let `redis-cli --rdb` write there.
  const std::string kept = folder.snapshot + ".unused";
  RETURN_IF_ERROR(RemoveTree(fs_, kept));
  RETURN_IF_ERROR(LinkOrCopy(fs_, folder.snapshot, kept));
  marker_.skipped.insert(present.snapshot);
  node_.logger.Warning(fmt::format("another program has written {}, which the server keeps as {}",
                                   folder.snapshot, kept));
  return OkStatus();
}

Result<std::unique_ptr<File>> RedisDirectory::Begin() {
  if (!is_cluster()) node_.shard().marks_own_writes = 1;
  writes_base_ = keeps_append_only_files();
  if (settings_.dbfilename.empty() && !writes_base_)
    return service::InvalidArgument("dbfilename is empty: name a file, and restart");
  RETURN_IF_ERROR(ProtectUnknownFiles());
  if (writes_base_ && !is_blocked_) {
    ASSIGN_OR_RETURN(const RedisFolder folder,
                     InspectFolder(fs_, settings_, settings_.snapshot_dir()));
    RETURN_IF_ERROR(AppendOnlyFolder(fs_, settings_).Block(folder));
    is_blocked_ = true;
  }
  RETURN_IF_ERROR(RemoveTree(fs_, temporary_path()));
  return fs_.Open(temporary_path(), OpenMode::kCreate);
}

Status RedisDirectory::Publish(std::unique_ptr<File> file, std::uint64_t seqno) {
  // FAILPOINT: redis_snapshot_sync
  Status done = SyncStep("redis_snapshot_sync", [&] { return file->Sync(); });
  file.reset();
  if (done.ok()) done = ProtectUnknownFiles();
  if (done.ok()) done = Replace(seqno);
  if (!done.ok()) Abandon();
  return done;
}

Status RedisDirectory::Replace(std::uint64_t seqno) {
  const std::string print = FingerprintOf(fs_, temporary_path());
  // As in Redis, an empty dbfilename leaves only the append-only files.
  const bool is_named = !settings_.dbfilename.empty();
  const Fingerprints files{is_named ? print : "", writes_base_ ? print : ""};
  if (is_named) marker_.snapshots.insert(print);
  if (writes_base_) marker_.append_only.insert(print);
  RETURN_IF_ERROR(WriteMarker());
  if (writes_base_)
    RETURN_IF_ERROR(AppendOnlyFolder(fs_, settings_).ReplaceWithBase(temporary_path()));
  // FAILPOINT: redis_snapshot_rename
  RETURN_IF_ERROR(Step("redis_snapshot_rename", [&] {
    return is_named ? fs_.Rename(temporary_path(), snapshot_path())
                    : RemoveTree(fs_, temporary_path());
  }));
  // FAILPOINT: redis_directory_sync
  RETURN_IF_ERROR(SyncStep("redis_directory_sync",
                           [&] { return fs_.SyncDirectory(settings_.snapshot_dir()); }));

  // The save has succeeded. Without the remaining steps, the next start is only more cautious.
  if (is_named) marker_.snapshots = {print};
  if (writes_base_) marker_.append_only = {print};
  marker_.saved_at = node_.clock.WallMicros() / 1'000'000;
  Status noted = is_cluster() ? OkStatus() : WriteSavedPosition(fs_, settings_.dir, {seqno, files});
  if (noted.ok()) noted = WriteMarker();
  if (!noted.ok())
    node_.logger.Warning("cannot record the new snapshot: " + noted.error().message());
  return OkStatus();
}

void RedisDirectory::Abandon() {
  if (const Status removed = RemoveTree(fs_, temporary_path()); !removed.ok())
    node_.logger.Warning("cannot remove an incomplete snapshot: " + removed.error().message());
}

Status RedisDirectory::Close() {
  if (!keeps_append_only_files()) return OkStatus();
  if (const auto files = FilesWithAllWrites(); files && !files->append_only.empty())
    return AppendOnlyFolder(fs_, settings_).Unblock();
  node_.logger.Info("the append-only files may lack writes, so Redis refuses them");
  return OkStatus();
}

}  // namespace beachdb::predecessor
