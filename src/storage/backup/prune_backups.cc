// Implements PruneBackups. It durably removes the oldest records, and then removes the files that
// no remaining record lists.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "backup/repository.h"
#include "base/failpoint.h"
#include "base/try.h"

namespace beachdb {
namespace {

Status SyncPrunedDirectory(FileSystem& fs, const std::string& directory) {
  // FAILPOINT: backup_prune_directory_sync
  return SyncStep("backup_prune_directory_sync", [&] { return fs.SyncDirectory(directory); });
}

// The temporary name tells the next operation that the record is not merely missing.
Status RemoveRecord(Repository& repository, std::uint64_t id) {
  FileSystem& fs = repository.fs();
  const std::string path = repository.RecordPath(id);
  const std::string temporary = path + ".tmp";
  ASSIGN_OR_RETURN(const bool is_taken, fs.Exists(temporary));
  // FAILPOINT: backup_prune
  RETURN_IF_ERROR(Step(
      "backup_prune", [&] { return is_taken ? fs.RemoveFile(path) : fs.Rename(path, temporary); }));
  repository.ForgetRecord(id);
  return OkStatus();
}

}  // namespace

Result<PruneReport> PruneBackups(const std::string& repository, std::uint64_t keep,
                                 const BackupOptions& options) {
  if (keep == 0) {
    return Error(Code::kInvalidArgument,
                 "pruning backups: keep at least 1; to delete all backups, remove " + repository);
  }
  ASSIGN_OR_RETURN(Repository opened, Repository::OpenToPrune(WorldOf(options), repository));
  if (!opened.problems().empty()) {
    return Error(
        Code::kCorruption,
        fmt::format(
            "pruning backups: {}; nothing is removed, because the files that this backup needs are "
            "unknown: restore its record, or remove the record to discard the backup",
            opened.problems().front()));
  }
  PruneReport report;
  while (opened.records().size() > keep) {
    const std::uint64_t id = opened.records().front().id;
    RETURN_IF_ERROR(RemoveRecord(opened, id).WithContext("pruning backups: "));
    report.removed.push_back(id);
  }
  report.kept = opened.records().size();
  // Make the removal of the backup records durable before removing their files. Otherwise a record
  // could reappear after a power failure and list files that are gone.
  RETURN_IF_ERROR(SyncPrunedDirectory(opened.fs(), opened.RecordsDirectory()));
  // A backup whose record is missing expires like the others, when `keep` newer ones exist.
  const std::uint64_t kept_from_micros =
      report.kept == keep ? opened.records().front().created_micros : 0;
  const auto sync_files = [&] { return SyncPrunedDirectory(opened.fs(), opened.FilesDirectory()); };
  ASSIGN_OR_RETURN(const UnusedFiles removed,
                   opened.RemoveUnused({}, kept_from_micros, sync_files));
  report.files = removed.files;
  report.bytes = removed.bytes;
  return report;
}

}  // namespace beachdb
