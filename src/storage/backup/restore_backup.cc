// Implements RestoreBackup, which builds a database from a repository alone, in these steps:
//
//   1. Create RESTORING.tmp durably. From now on, Db::Open rejects the directory.
//   2. Copy and verify the tables, write IDENTITY, and sync each file.
//   3. Write a MANIFEST for the same state. Its directory sync makes all file names durable.
//   4. Write CURRENT, which makes the directory a database.
//   5. Remove RESTORING.tmp. If that does not happen, the first Db::Open removes it.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "backup/file_copy.h"
#include "backup/repository.h"
#include "base/failpoint.h"
#include "base/logger.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest.h"
#include "manifest/manifest_reader.h"
#include "recovery/database_directory.h"

namespace beachdb {
namespace {

class Restore {
 public:
  // `outside` is the file system in which the path `directory` is resolved.
  Restore(const Repository& repository, BackupRecord record, FileSystem& outside,
          std::string directory)
      : repository_(repository),
        record_(std::move(record)),
        outside_(outside),
        directory_(std::move(directory)) {}
  ~Restore() {
    for (const std::string& path : made_) {
      // FAILPOINT: restore_discard
      static_cast<void>(Step("restore_discard", [&] { return target_->RemoveFile(path); }));
    }
    RemoveMadeDirectories(outside_, made_directories_);
  }
  Restore(const Restore&) = delete;
  Restore& operator=(const Restore&) = delete;

  Status Run(const BackupOptions& options);

 private:
  Status RefuseUsed();
  Result<LoadedManifest> ReadManifest(CopyMeter& meter) const;
  Status Begin();
  Status CopyTable(const StoredFile& table, CopyMeter& meter);
  Status WriteIdentity();
  std::string TargetOf(std::string_view name) const { return JoinPath(directory_, name); }
  Error Damaged(const StoredFile& file, StoredKind kind, const std::string& wrong) const;

  const Repository& repository_;
  const BackupRecord record_;
  FileSystem& outside_;
  const std::string directory_;
  std::shared_ptr<FileSystem> target_;  // bound to the target directory
  // The files and directories that the destructor removes if the restore fails. RESTORING.tmp,
  // which marks the restore as incomplete, is the last element of made_, so that it is removed
  // after the other files.
  std::vector<std::string> made_;
  std::vector<std::string> made_directories_;
};

Status Restore::RefuseUsed() {
  ASSIGN_OR_RETURN(const bool exists, outside_.Exists(directory_));
  if (!exists) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, outside_.List(directory_));
  if (names.empty()) return OkStatus();
  const auto has = [&](std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  if (has(kRestoringName) && !has(kCurrentName)) {
    return Error(Code::kInvalidArgument,
                 directory_ + " holds an incomplete restore (" + std::string(kRestoringName) +
                     "): remove the directory, or name one that does not exist yet");
  }
  return Error(Code::kInvalidArgument, directory_ + " is not empty (" + names.front() +
                                           "): name a directory that does not exist yet");
}

Error Restore::Damaged(const StoredFile& file, StoredKind kind, const std::string& wrong) const {
  return {Code::kCorruption,
          fmt::format("{}: {}: damaged, and needed by {}: restore a backup that does not need it; "
                      "verify the repository to list all damaged files",
                      repository_.PathOf(record_, file, kind), wrong,
                      repository_.NeededBy(StoredName(record_.database, file, kind)))};
}

Result<LoadedManifest> Restore::ReadManifest(CopyMeter& meter) const {
  const StoredFile& stored = record_.manifest;
  const std::string path = repository_.PathOf(record_, stored, StoredKind::kManifest);
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, repository_.fs().Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const FileSum sum, SumFile(*file, meter));
  const std::string wrong = Difference(sum, {stored.size, stored.checksum});
  if (!wrong.empty()) return Damaged(stored, StoredKind::kManifest, wrong);
  ASSIGN_OR_RETURN(LoadedManifest loaded,
                   LoadManifestFile(repository_.fs(), path, {record_.database, stored.number}));
  std::vector<StoredFile> tables;
  for (const FileRef& table : loaded.state.version->AllFiles()) {
    tables.push_back({table->number, table->size, table->checksum});
  }
  std::sort(tables.begin(), tables.end(),
            [](const StoredFile& a, const StoredFile& b) { return a.number < b.number; });
  if (tables != record_.tables) {
    return Damaged(stored, StoredKind::kManifest,
                   fmt::format("it names {} tables, which differ from the tables listed in {}",
                               tables.size(), repository_.RecordPath(record_.id)));
  }
  meter.AddFile();
  return loaded;
}

Status Restore::Begin() {
  const Logger silent([](LogLevel, std::string_view) {});
  ASSIGN_OR_RETURN(made_directories_, MakeDirectory(outside_, silent, directory_));
  ASSIGN_OR_RETURN(target_, outside_.Enter(directory_));
  const std::string marker = TargetOf(kRestoringName);
  // FAILPOINT: restore_begin
  const auto made = Step("restore_begin", [&] { return target_->Open(marker, OpenMode::kCreate); });
  if (!made.ok()) return made.error();
  made_.push_back(marker);
  // FAILPOINT: restore_begin_directory_sync
  return SyncStep("restore_begin_directory_sync",
                  [&] { return target_->SyncDirectory(directory_); });
}

Status Restore::CopyTable(const StoredFile& table, CopyMeter& meter) {
  const std::string stored = repository_.PathOf(record_, table, StoredKind::kTable);
  ASSIGN_OR_RETURN(const bool exists, repository_.fs().Exists(stored));
  if (!exists) return Damaged(table, StoredKind::kTable, "missing");
  ASSIGN_OR_RETURN(const std::unique_ptr<File> from,
                   repository_.fs().Open(stored, OpenMode::kRead));
  const std::string target = TargetOf(TableName(table.number));
  // FAILPOINT: restore_copy
  const auto to = Step("restore_copy", [&] { return target_->Open(target, OpenMode::kCreate); });
  if (!to.ok()) return to.error();
  made_.insert(made_.begin(), target);
  ASSIGN_OR_RETURN(const FileSum sum, CopyFile(*from, **to, meter));
  const std::string wrong = Difference(sum, {table.size, table.checksum});
  if (!wrong.empty()) return Damaged(table, StoredKind::kTable, wrong);
  // FAILPOINT: restore_copy_sync
  RETURN_IF_ERROR(SyncStep("restore_copy_sync", [&] { return (*to)->Sync(); }));
  meter.AddFile();
  return OkStatus();
}

Status Restore::WriteIdentity() {
  const std::string path = TargetOf(kIdentityName);
  made_.insert(made_.begin(), path);
  // FAILPOINT: restore_identity_sync
  return target_->WriteFileSynced(path, EncodeIdentity(record_.database), "restore_identity_sync");
}

Status Restore::Run(const BackupOptions& options) {
  RETURN_IF_ERROR(RefuseUsed());
  CopyMeter meter(options.progress, record_.tables.size() + 1, record_.bytes());
  ASSIGN_OR_RETURN(const LoadedManifest manifest, ReadManifest(meter));
  RETURN_IF_ERROR(Begin());
  for (const StoredFile& table : record_.tables) RETURN_IF_ERROR(CopyTable(table, meter));
  RETURN_IF_ERROR(WriteIdentity());
  // Keep the destructor from removing any files from now on. Manifest::CreateWith may write CURRENT
  // even if it then fails, and CURRENT must not refer to missing files.
  made_.clear();
  made_directories_.clear();
  RETURN_IF_ERROR(Manifest::CreateWith(*target_, repository_.clock(), directory_, record_.database,
                                       manifest.state, manifest.next_file_number));
  // FAILPOINT: restore_end
  return Step("restore_end", [&] { return target_->RemoveFile(TargetOf(kRestoringName)); });
}

}  // namespace

Status RestoreBackup(const std::string& repository, std::uint64_t id, const std::string& directory,
                     const BackupOptions& options) {
  const auto restore = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto outside, WorldOf(options).file_system().Enter(""));
    ASSIGN_OR_RETURN(const Repository opened, Repository::Open(WorldOf(options), repository));
    ASSIGN_OR_RETURN(BackupRecord record, opened.Find(id));
    const std::string record_path = opened.RecordPath(record.id);
    const Status restored = Restore(opened, std::move(record), *outside, directory).Run(options);
    if (restored.ok()) return restored;
    const auto there = opened.fs().Exists(record_path);
    if (!there.ok() || *there) return restored;
    return Error(Code::kInvalidArgument,
                 record_path + ": pruned while it was being restored: restore another backup");
  };
  return restore().WithContext("restoring a backup: ");
}

}  // namespace beachdb
