#include "tools/beach/upload_backup.h"

#include <cstdint>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/backup_log.h"
#include "archive/base_upload.h"
#include "archive/names.h"
#include "base/try.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/open_store.h"
#include "tools/beach/backup_keys.h"
#include "tools/beach/pinned_checkpoint.h"
#include "tools/beach/remote.h"
#include "tools/beach/server_checkpoint.h"
#include "tools/cli/progress.h"
#include "tools/inspect/closed_database.h"

namespace beachdb::tools {
namespace {

// Refuses to start an archive among other files, such as those of a repository or a database.
Status CheckMayBecomeArchive(const std::string& directory) {
  if (!CheckMayBeDirectory(directory).ok())
    return Error(Code::kInvalidArgument, directory + " is not a directory: name one");
  ASSIGN_OR_RETURN(const std::string name, archive::FindForeignName(PosixFileSystem(), directory));
  if (name.empty()) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      fmt::format(
          "{} is neither empty ({}) nor a directory of downloaded or encrypted backups: name "
          "a directory that does not exist yet",
          directory, name));
}

// `time_ms` is a time at or after the last write of the checkpoint.
Result<BackupInfo> UploadCheckpoint(archive::CheckpointFiles& files, std::uint64_t time_ms,
                                    objects::ObjectStore& store, const Console& console) {
  ASSIGN_OR_RETURN(const archive::CheckpointSummary summary, archive::ReadCheckpointSummary(files));
  ASSIGN_OR_RETURN(const archive::LogId log,
                   archive::RegisterBackups(store, summary.database, cluster::kRootShard, time_ms));

  archive::BaseUpload upload(store, log, SystemEnvironment(), net::PosixNetwork());
  Progress progress(console, "copying", Progress::kBytes);
  const auto show = [&progress](const archive::UploadProgress& done) {
    progress.Show(done.uploaded_bytes, done.uploaded_bytes + done.reused_bytes, done.total_bytes);
    return OkStatus();
  };
  RETURN_IF_ERROR(upload.Upload(files, show).WithContext("no backup was created: "));
  const Result<archive::BaseRecord> base =
      upload.Record({.position = summary.last_seqno, .time_ms = time_ms});
  if (!base.ok() && base.error().code() == Code::kConflict) {
    return Error(Code::kBusy, "another process has added a backup of this database to " +
                                  store.url() + " meanwhile: run the command again");
  }
  if (!base.ok()) return base.error();
  return BackupInfo{.id = base->number,
                    .created_micros = base->time_ms * 1000,
                    .database = summary.database,
                    .last_seqno = summary.last_seqno,
                    .durable_index = summary.applied_index,
                    .files = base->files.size(),
                    .bytes = base->bytes(),
                    .new_files = upload.progress().uploaded_files,
                    .new_bytes = upload.progress().uploaded_bytes};
}

Result<BackupInfo> UploadServerBackup(Client& client, objects::ObjectStore& store,
                                      const Console& console) {
  ServerCheckpoint checkpoint(client);
  RETURN_IF_ERROR(checkpoint.Open());
  ASSIGN_OR_RETURN(BackupInfo made,
                   UploadCheckpoint(checkpoint, checkpoint.time_ms(), store, console));
  if (const Status reported = checkpoint.ReportSaved(); !reported.ok()) {
    Say("beach", "note: the backup is complete, but the server's metrics may not show it: " +
                     reported.error().message());
  }
  return made;
}

}  // namespace

Result<bool> IsUploadedBackup(const Common& common, const BackupArguments& arguments) {
  if (arguments.download && common.remote == nullptr) {
    return Error(Code::kInvalidArgument,
                 "--download requires --connect: with --db, the backup is already written here");
  }
  const std::string& address = arguments.repository;
  const bool is_url = objects::IsUrl(address);
  ASSIGN_OR_RETURN(const bool is_sharded,
                   common.remote != nullptr ? common.remote->IsSharded() : Result<bool>(false));
  if (is_sharded) {
    if (!arguments.download && (is_url || address.starts_with('/'))) return false;
    return Error(Code::kInvalidArgument,
                 "the nodes of a sharded cluster store its backup themselves: omit --download, and "
                 "name a bucket, or the absolute path of a directory that all nodes share");
  }
  if (is_url) return true;
  if (common.remote != nullptr && !arguments.download) {
    if (address.starts_with('/')) return false;
    return Error(Code::kInvalidArgument,
                 "expected an absolute path on the server's machine: add --download to write the "
                 "backup on this machine");
  }
  ASSIGN_OR_RETURN(const bool is_archive, archive::HoldsLogDescription(PosixFileSystem(), address));
  const bool needs_archive = arguments.download || !arguments.key_file.empty();
  if (!is_archive && needs_archive) RETURN_IF_ERROR(CheckMayBecomeArchive(address));
  return is_archive || needs_archive;
}

Result<BackupInfo> UploadBackup(const Common& common, DatabaseUse& db,
                                const BackupArguments& arguments, const Console& console) {
  ASSIGN_OR_RETURN(const std::unique_ptr<objects::ObjectStore> store, OpenBackupStore(arguments));
  if (common.remote != nullptr) return UploadServerBackup(common.remote->client(), *store, console);
  ASSIGN_OR_RETURN(PinnedTables pinned, PinnedTables::Of(db.local()));
  const std::uint64_t time_ms = pinned.clock().WallMicros() / 1000;
  PinnedCheckpoint checkpoint(std::move(pinned));
  return UploadCheckpoint(checkpoint, time_ms, *store, console);
}

}  // namespace beachdb::tools
