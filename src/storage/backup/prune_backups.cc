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

Status RemoveRecord(Repository& repository, std::uint64_t id) {
  const std::string path = repository.RecordPath(id);
  // FAILPOINT: backup_prune
  RETURN_IF_ERROR(Step("backup_prune", [&] { return repository.fs().RemoveFile(path); }));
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
  // FAILPOINT: backup_prune_directory_sync
  RETURN_IF_ERROR(SyncStep("backup_prune_directory_sync",
                           [&] { return opened.fs().SyncDirectory(opened.RecordsDirectory()); }));
  ASSIGN_OR_RETURN(const UnusedFiles removed, opened.RemoveUnused({}));
  report.files = removed.files;
  report.bytes = removed.bytes;
  return report;
}

}  // namespace beachdb
