// Implements CreateBackup. It takes a consistent set of the database's files, and copies those that
// the repository does not have yet. It then writes the backup record, which lists all files of the
// backup. repository.h explains why the steps are in this order.
#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "backup/file_copy.h"
#include "backup/repository.h"
#include "base/crc32c.h"
#include "base/failpoint.h"
#include "base/strings.h"
#include "base/try.h"
#include "engine/pinned_tables.h"
#include "format/file_names.h"
#include "manifest/manifest.h"

namespace beachdb {
namespace {

class Creation {
 public:
  Creation(Repository& repository, const PinnedTables& source)
      : repository_(repository), source_(source), fs_(repository.fs()) {}

  Result<BackupRecord> Run(const BackupOptions& options);

 private:
  struct Missing {
    StoredFile file;
    std::string path;
  };

  void Describe();
  Status MakeRoom();
  Result<std::vector<Missing>> FindMissing();
  Status CheckSameTable(const StoredFile& table, const std::string& path) const;
  Status CheckSpace(const std::vector<Missing>& missing) const;
  Status CopyTable(const Missing& table, CopyMeter& meter);
  // Calls `fill` to write a temporary file, then syncs that file and renames it to `path`.
  template <typename Fill>
  Status Store(const std::string& path, Fill fill);
  Status SyncFiles();
  Status SyncRecords();
  std::string HalfRecordPath() const { return repository_.RecordPath(record_.id) + ".tmp"; }
  Status WriteHalfRecord();
  Status Publish();

  Repository& repository_;
  const PinnedTables& source_;
  FileSystem& fs_;
  BackupRecord record_;
  std::string manifest_;
};

void Creation::Describe() {
  const ManifestState& state = source_.state();
  const FileIdentity identity{source_.database(), source_.file_number()};
  manifest_ = Manifest::Encode(source_.clock(), identity, state, source_.file_number() + 1);
  record_ = {.id = repository_.next_id(),
             .created_micros = repository_.clock().WallMicros(),
             .database = source_.database(),
             .last_seqno = state.last_seqno,
             .durable_index = state.durable_index,
             .manifest = {.number = identity.number,
                          .size = manifest_.size(),
                          .checksum = crc32c::Value(manifest_)},
             .tables = {}};
  for (const FileRef& file : state.version->AllFiles()) {
    record_.tables.push_back({file->number, file->size, file->checksum});
  }
  std::sort(record_.tables.begin(), record_.tables.end(),
            [](const StoredFile& a, const StoredFile& b) { return a.number < b.number; });
}

// Removes the files that an interrupted backup left behind, except those that this backup can
// reuse.
Status Creation::MakeRoom() {
  // Remove nothing if the record of some backup is unreadable, because that backup might need any
  // of the files.
  if (!repository_.problems().empty()) return OkStatus();
  std::set<std::string> wanted;
  for (const StoredFile& table : record_.tables) {
    wanted.insert(StoredName(record_.database, table, StoredKind::kTable));
  }
  RETURN_IF_ERROR(repository_.RemoveUnused(wanted, 0, [this] { return SyncFiles(); }));
  return OkStatus();
}

// Returns the tables that must be copied because the repository does not have them. A file in the
// repository gets its final name only after it is synced, so an existing file is known to be
// complete. If its size is wrong anyway, it was damaged later and is copied again.
Result<std::vector<Creation::Missing>> Creation::FindMissing() {
  std::vector<Missing> missing;
  for (const StoredFile& table : record_.tables) {
    std::string path = repository_.PathOf(record_, table, StoredKind::kTable);
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path));
    if (exists) {
      ASSIGN_OR_RETURN(const std::uint64_t size, fs_.FileSize(path));
      if (size == table.size) {
        RETURN_IF_ERROR(CheckSameTable(table, path));
        continue;
      }
    }
    ++record_.new_files;
    record_.new_bytes += table.size;
    missing.push_back({table, std::move(path)});
  }
  ++record_.new_files;
  record_.new_bytes += manifest_.size();
  return missing;
}

// The name does not prove that a stored table is the database's. Every block ends with its own CRC,
// so the CRC of the whole file depends only on the sizes of the blocks. Two copies of one database
// can therefore write different tables with the same name. Their headers differ, because a header
// has the time of its creation.
Status Creation::CheckSameTable(const StoredFile& table, const std::string& path) const {
  const auto header_of = [](FileSystem& fs, const std::string& file_path) -> Result<std::string> {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(file_path, OpenMode::kRead));
    std::string header(kFileHeaderSize, '\0');
    RETURN_IF_ERROR(file->ReadAt(0, header));
    return header;
  };
  const std::string source = JoinPath(source_.directory(), TableName(table.number));
  ASSIGN_OR_RETURN(const std::string own, header_of(source_.fs(), source));
  ASSIGN_OR_RETURN(const std::string stored, header_of(fs_, path));
  // A header whose checksum is wrong is damage, which `verify` reports. An intact header has the
  // same CRC as any other, for the reason above.
  if (own == stored || crc32c::Value(own) != crc32c::Value(stored)) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      fmt::format("{} differs from {}, which a backup of another copy of this database has "
                  "stored; give each copy, and each node of a cluster, a repository of "
                  "its own",
                  source, path));
}

Status Creation::CheckSpace(const std::vector<Missing>& missing) const {
  ASSIGN_OR_RETURN(const std::uint64_t free, fs_.FreeSpace(repository_.directory()));
  if (free >= record_.new_bytes) return OkStatus();
  return Error(Code::kNoSpace, fmt::format("{}: not enough free space for {} new files of {}: only "
                                           "{} are free; prune old backups, or free space",
                                           repository_.directory(), missing.size() + 1,
                                           FormatBytes(record_.new_bytes), FormatBytes(free)));
}

template <typename Fill>
Status Creation::Store(const std::string& path, Fill fill) {
  const std::string temporary = path + ".tmp";
  const auto write = [&]() -> Status {
    // FAILPOINT: backup_copy
    auto file = Step("backup_copy", [&] { return fs_.Open(temporary, OpenMode::kReplace); });
    if (!file.ok()) return file.error();
    RETURN_IF_ERROR(fill(**file));
    // FAILPOINT: backup_copy_sync
    return SyncStep("backup_copy_sync", [&] { return (*file)->Sync(); });
  };
  Status stored = write();
  // FAILPOINT: backup_copy_rename
  if (stored.ok()) stored = Step("backup_copy_rename", [&] { return fs_.Rename(temporary, path); });
  if (stored.ok()) return stored;
  // Remove the partial file to free its space, because the disk may be full. If the removal fails,
  // the next backup removes the file.
  // FAILPOINT: backup_copy_discard
  static_cast<void>(Step("backup_copy_discard", [&] { return fs_.RemoveFile(temporary); }));
  return stored;
}

Status Creation::CopyTable(const Missing& table, CopyMeter& meter) {
  const std::string source = JoinPath(source_.directory(), TableName(table.file.number));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> from, source_.fs().Open(source, OpenMode::kRead));
  return Store(table.path, [&](File& to) -> Status {
    ASSIGN_OR_RETURN(const FileSum sum, CopyFile(*from, to, meter));
    const std::string wrong = Difference(sum, {table.file.size, table.file.checksum});
    if (wrong.empty()) return OkStatus();
    return Error(Code::kCorruption,
                 fmt::format("{}: {} according to the manifest: the database itself is damaged, so "
                             "no backup was created; older backups are untouched; if every key is "
                             "readable, a compaction removes the damage",
                             source, wrong));
  });
}

Status Creation::SyncFiles() {
  // FAILPOINT: backup_files_directory_sync
  return SyncStep("backup_files_directory_sync",
                  [&] { return fs_.SyncDirectory(repository_.FilesDirectory()); });
}

Status Creation::SyncRecords() {
  // FAILPOINT: backup_record_directory_sync
  return SyncStep("backup_record_directory_sync",
                  [&] { return fs_.SyncDirectory(repository_.RecordsDirectory()); });
}

// The temporary record precedes the manifest, and marks it as a leftover if the backup fails.
Status Creation::WriteHalfRecord() {
  // FAILPOINT: backup_record_sync
  RETURN_IF_ERROR(
      fs_.WriteFileSynced(HalfRecordPath(), EncodeBackupRecord(record_), "backup_record_sync"));
  return SyncRecords();
}

Status Creation::Publish() {
  RETURN_IF_ERROR(SyncFiles());
  const std::string path = repository_.RecordPath(record_.id);
  // FAILPOINT: backup_record_rename
  RETURN_IF_ERROR(Step("backup_record_rename", [&] { return fs_.Rename(HalfRecordPath(), path); }));
  return SyncRecords();
}

Result<BackupRecord> Creation::Run(const BackupOptions& options) {
  Describe();
  RETURN_IF_ERROR(MakeRoom());
  ASSIGN_OR_RETURN(const std::vector<Missing> missing, FindMissing());
  RETURN_IF_ERROR(CheckSpace(missing));
  CopyMeter meter(options.progress, record_.new_files, record_.new_bytes);
  for (const Missing& table : missing) {
    RETURN_IF_ERROR(CopyTable(table, meter));
    meter.AddFile();
  }
  RETURN_IF_ERROR(WriteHalfRecord());
  const std::string path = repository_.PathOf(record_, record_.manifest, StoredKind::kManifest);
  RETURN_IF_ERROR(Store(path, [&](File& to) { return to.WriteAt(0, manifest_); }));
  meter.AddBytes(manifest_.size());
  meter.AddFile();
  RETURN_IF_ERROR(Publish());
  return record_;
}

}  // namespace

Result<BackupInfo> CreateBackup(Db& db, const std::string& repository,
                                const BackupOptions& options) {
  constexpr std::string_view kContext = "creating a backup: ";
  auto opened = Repository::OpenToCreate(WorldOf(options), repository);
  if (!opened.ok()) return opened.error().WithContext(kContext);
  const auto source = PinnedTables::Of(db);
  if (!source.ok()) return source.error().WithContext(kContext);
  const auto made = Creation(*opened, *source).Run(options);
  if (!made.ok()) return made.error().WithContext(kContext);
  return made->ToInfo();
}

}  // namespace beachdb
