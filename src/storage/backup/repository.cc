#include "backup/repository.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/logger.h"
#include "base/try.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "manifest/manifest_reader.h"
#include "recovery/database_directory.h"

namespace beachdb {
namespace {

constexpr std::string_view kRepositoryName = "REPOSITORY";
constexpr std::string_view kRepositoryTemporary = "REPOSITORY.tmp";
constexpr std::string_view kRepositoryWords = "beachdb-backups 1";
constexpr std::string_view kFilesName = "files";
constexpr std::string_view kRecordsName = "backups";
constexpr std::uint64_t kRecordBytesMax = 256u << 20;

std::vector<std::string> NamesOf(const BackupRecord& record) {
  std::vector<std::string> names = {
      StoredName(record.database, record.manifest, StoredKind::kManifest)};
  for (const StoredFile& table : record.tables) {
    names.push_back(StoredName(record.database, table, StoredKind::kTable));
  }
  return names;
}

// Returns the backup id if `name` is the temporary name of a record that is being written.
std::optional<std::uint64_t> ParseHalfRecordName(std::string_view name) {
  if (!name.ends_with(kTemporarySuffix)) return std::nullopt;
  name.remove_suffix(kTemporarySuffix.size());
  return ParseRecordName(name);
}

Error NoRepository(const std::string& directory) {
  return {Code::kInvalidArgument, fmt::format("{} is not a backup repository (it has no file {}): "
                                              "check the path, or create a backup there first",
                                              directory, kRepositoryName)};
}

}  // namespace

Environment& WorldOf(const BackupOptions& options) {
  return options.environment != nullptr ? *options.environment : SystemEnvironment();
}

Repository::Repository(Environment& world, std::string directory)
    : fs_(std::shared_ptr<void>(), &world.file_system()),
      clock_(&world.clock()),
      directory_(std::move(directory)) {}

Result<Repository> Repository::Open(Environment& world, const std::string& directory) {
  Repository repository(world, directory);
  RETURN_IF_ERROR(repository.Enter());
  RETURN_IF_ERROR(repository.CheckIsOne());
  RETURN_IF_ERROR(repository.ReadRecords());
  return repository;
}

Result<Repository> Repository::OpenToPrune(Environment& world, const std::string& directory) {
  Repository repository(world, directory);
  RETURN_IF_ERROR(repository.Enter());
  RETURN_IF_ERROR(repository.CheckIsOne());
  RETURN_IF_ERROR(repository.Lock());
  RETURN_IF_ERROR(repository.ReadRecords());
  return repository;
}

Result<Repository> Repository::OpenToCreate(Environment& world, const std::string& directory) {
  Repository repository(world, directory);
  RETURN_IF_ERROR(repository.Make());
  RETURN_IF_ERROR(repository.ReadRecords());
  return repository;
}

std::string Repository::FilesDirectory() const { return JoinPath(directory_, kFilesName); }
std::string Repository::RecordsDirectory() const { return JoinPath(directory_, kRecordsName); }

std::string Repository::PathOf(const BackupRecord& record, const StoredFile& file,
                               StoredKind kind) const {
  return JoinPath(FilesDirectory(), StoredName(record.database, file, kind));
}

std::string Repository::RecordPath(std::uint64_t id) const {
  return JoinPath(RecordsDirectory(), RecordName(id));
}

Status Repository::Enter() {
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(directory_));
  if (!exists) {
    return Error(Code::kInvalidArgument,
                 directory_ + " does not exist: check the path, or create a backup there first");
  }
  ASSIGN_OR_RETURN(fs_, fs_->Enter(directory_));
  return OkStatus();
}

Status Repository::CheckIsOne() const {
  const std::string path = JoinPath(directory_, kRepositoryName);
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(path));
  if (!exists) return NoRepository(directory_);
  ASSIGN_OR_RETURN(const std::string line, fs_->ReadFile(path, kTextLineSizeMax));
  ASSIGN_OR_RETURN(const std::string words, DecodeTextLine(line, path));
  if (words == kRepositoryWords) return OkStatus();
  return Error(Code::kNotSupported, fmt::format("{} says \"{}\"; this build reads \"{}\"", path,
                                                words, kRepositoryWords));
}

Status Repository::Lock() {
  auto lock = fs_->Lock(JoinPath(directory_, kLockName));
  if (!lock.ok() && lock.error().code() == Code::kBusy) {
    return Error(Code::kBusy, fmt::format("{}: another process or thread is creating or pruning "
                                          "backups here: try again when it has finished ({})",
                                          directory_, lock.error().message()));
  }
  if (!lock.ok()) return lock.error();
  lock_ = std::move(*lock);
  return OkStatus();
}

// Creates the repository if necessary, and locks it. The marker file REPOSITORY is made durable
// before the subdirectories are created. Otherwise a crash could leave a non-empty directory
// without the marker, which the next attempt would reject.
Status Repository::Make() {
  const Logger silent([](LogLevel, std::string_view) {});
  // Bind to the current working directory, so that a relative path keeps its meaning.
  ASSIGN_OR_RETURN(fs_, fs_->Enter(""));
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(JoinPath(directory_, kRepositoryName)));
  if (!exists) RETURN_IF_ERROR(MakeDirectory(*fs_, silent, directory_));
  ASSIGN_OR_RETURN(fs_, fs_->Enter(directory_));
  if (!exists) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_->List(directory_));
    for (const std::string& name : names) {
      // Ignore the lock file and the temporary REPOSITORY file, which an interrupted attempt to
      // create the repository may have left.
      if (name == kLockName) continue;
      if (name == kRepositoryTemporary) {
        ASSIGN_OR_RETURN(const bool ours, MayBeginAs(JoinPath(directory_, name), kRepositoryWords));
        if (ours) continue;
      }
      return Error(Code::kInvalidArgument,
                   fmt::format("{} is neither empty ({}) nor a backup repository (it has no file "
                               "{}): name a directory that does not exist yet",
                               directory_, name, kRepositoryName));
    }
  }
  RETURN_IF_ERROR(Lock());
  if (!exists) {
    const std::string temporary = JoinPath(directory_, kRepositoryTemporary);
    // FAILPOINT: backup_repository_sync
    RETURN_IF_ERROR(fs_->WriteFileSynced(temporary, EncodeTextLine(kRepositoryWords),
                                         "backup_repository_sync"));
    // FAILPOINT: backup_repository_rename
    RETURN_IF_ERROR(Step("backup_repository_rename", [&] {
      return fs_->Rename(temporary, JoinPath(directory_, kRepositoryName));
    }));
  }
  // FAILPOINT: backup_repository_directory_sync
  RETURN_IF_ERROR(
      SyncStep("backup_repository_directory_sync", [&] { return fs_->SyncDirectory(directory_); }));
  RETURN_IF_ERROR(CheckIsOne());
  RETURN_IF_ERROR(MakeDirectory(*fs_, silent, FilesDirectory()));
  RETURN_IF_ERROR(MakeDirectory(*fs_, silent, RecordsDirectory()));
  return OkStatus();
}

Status Repository::ReadRecords() {
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(RecordsDirectory()));
  if (!exists) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_->List(RecordsDirectory()));
  for (const std::string& name : names) {
    if (const auto half = ParseHalfRecordName(name)) {
      // The file has the name of a temporary backup record. If its contents show that it is an
      // unrelated file, skip its backup id, so that a new backup does not overwrite it.
      ASSIGN_OR_RETURN(const bool ours,
                       MayBeginAs(JoinPath(RecordsDirectory(), name), kRecordLabel));
      if (!ours) next_id_ = std::max(next_id_, *half + 1);
      continue;
    }
    const auto id = ParseRecordName(name);
    if (!id) continue;
    next_id_ = std::max(next_id_, *id + 1);
    const std::string path = RecordPath(*id);
    ASSIGN_OR_RETURN(const std::string text, fs_->ReadFile(path, kRecordBytesMax));
    auto record = DecodeBackupRecord(text);
    if (record.ok() && record->id != *id) {
      problems_.push_back(fmt::format("{}: this file is the record of backup {}: rename it to {}",
                                      path, record->id, RecordName(record->id)));
    } else if (record.ok()) {
      records_.push_back(std::move(*record));
    } else {
      problems_.push_back(fmt::format("{}: {}", path, record.error().message()));
    }
  }
  std::sort(records_.begin(), records_.end(),
            [](const BackupRecord& a, const BackupRecord& b) { return a.id < b.id; });
  return OkStatus();
}

Result<BackupRecord> Repository::Find(std::uint64_t id) const {
  std::string ids;
  for (const BackupRecord& record : records_) {
    if (record.id == id) return record;
    ids += (ids.empty() ? "" : ", ") + std::to_string(record.id);
  }
  for (const std::string& problem : problems_) {
    if (id != 0 && problem.starts_with(RecordPath(id))) return Error(Code::kCorruption, problem);
  }
  if (records_.empty()) {
    return Error(problems_.empty() ? Code::kInvalidArgument : Code::kCorruption,
                 problems_.empty() ? directory_ + " holds no backup" : problems_.back());
  }
  if (id == 0) return records_.back();
  return Error(Code::kInvalidArgument,
               fmt::format("{} holds no backup {}: there are {}", directory_, id, ids));
}

Result<bool> Repository::MayBeginAs(const std::string& path, std::string_view label) const {
  ASSIGN_OR_RETURN(const NameKind kind, fs_->KindOf(path));
  if (kind != NameKind::kFile) return false;
  ASSIGN_OR_RETURN(const auto file, fs_->Open(path, OpenMode::kRead));
  std::string front(label.size(), '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, front));
  return MayBeginWith({front.data(), got}, label);
}

std::set<std::string> Repository::NeededNames() const {
  std::set<std::string> needed;
  for (const BackupRecord& record : records_) {
    for (std::string& name : NamesOf(record)) needed.insert(std::move(name));
  }
  return needed;
}

std::string Repository::NeededBy(std::string_view stored_name) const {
  std::string ids;
  std::size_t count = 0;
  for (const BackupRecord& record : records_) {
    const std::vector<std::string> names = NamesOf(record);
    if (std::find(names.begin(), names.end(), stored_name) == names.end()) continue;
    ids += (ids.empty() ? "" : ", ") + std::to_string(record.id);
    ++count;
  }
  return (count == 1 ? "backup " : "backups ") + ids;
}

Result<std::vector<std::string>> Repository::ListHalfRecords() const {
  std::vector<std::string> paths;
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(RecordsDirectory()));
  if (!exists) return paths;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_->List(RecordsDirectory()));
  for (const std::string& name : names) {
    if (!ParseHalfRecordName(name)) continue;
    std::string path = JoinPath(RecordsDirectory(), name);
    ASSIGN_OR_RETURN(const bool ours, MayBeginAs(path, kRecordLabel));
    if (ours) paths.push_back(std::move(path));
  }
  return paths;
}

Result<std::set<std::string>> Repository::NamesOfHalfRecords() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListHalfRecords());
  std::set<std::string> names;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::string text, fs_->ReadFile(path, kRecordBytesMax));
    const auto record = DecodeBackupRecord(text);
    if (!record.ok()) continue;
    for (std::string& name : NamesOf(*record)) names.insert(std::move(name));
  }
  return names;
}

Status Repository::AddNeedsOfManifest(const std::string& name, std::uint64_t kept_from_micros,
                                      std::set<std::string>& needed) const {
  const std::string path = JoinPath(FilesDirectory(), name);
  ASSIGN_OR_RETURN(const auto file, fs_->Open(path, OpenMode::kRead));
  std::string front(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(file->ReadAt(0, front));
  // No backup can be restored from a damaged manifest.
  const auto unless_damaged = [](const Error& error) {
    return error.code() == Code::kCorruption ? OkStatus() : Status(error);
  };
  const auto header = DecodeFileHeader(front, kManifestMagic);
  if (!header.ok()) return unless_damaged(header.error());
  if (header->created_micros < kept_from_micros) return OkStatus();
  const auto loaded = LoadManifestFile(*fs_, path, header->identity);
  if (!loaded.ok()) return unless_damaged(loaded.error());
  needed.insert(name);
  for (const FileRef& table : loaded->state.version->AllFiles()) {
    needed.insert(StoredName(header->identity.database,
                             {table->number, table->size, table->checksum}, StoredKind::kTable));
  }
  return OkStatus();
}

Result<std::vector<std::string>> Repository::ListUnused(std::uint64_t kept_from_micros) const {
  ASSIGN_OR_RETURN(const bool exists, fs_->Exists(FilesDirectory()));
  if (!exists) return std::vector<std::string>();
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs_->List(FilesDirectory()));
  std::set<std::string> needed = NeededNames();
  const auto is_used = [&](const std::string& name) {
    return !IsStoredName(name) || needed.contains(name);
  };
  std::erase_if(names, is_used);
  // Nothing is removed while a record is unreadable.
  if (names.empty() || !problems_.empty()) return names;
  ASSIGN_OR_RETURN(const std::set<std::string> unfinished, NamesOfHalfRecords());
  for (const std::string& name : names) {
    if (name.ends_with(".manifest") && !unfinished.contains(name))
      RETURN_IF_ERROR(AddNeedsOfManifest(name, kept_from_micros, needed));
  }
  std::erase_if(names, is_used);
  return names;
}

Status Repository::Discard(const std::string& path) {
  // FAILPOINT: backup_remove_file
  return Step("backup_remove_file", [&] { return fs_->RemoveFile(path); });
}

Result<UnusedFiles> Repository::RemoveUnused(const std::set<std::string>& wanted,
                                             std::uint64_t kept_from_micros,
                                             const std::function<Status()>& sync_files) {
  ASSIGN_OR_RETURN(const std::vector<std::string> unused, ListUnused(kept_from_micros));
  UnusedFiles removed;
  for (const std::string& name : unused) {
    if (wanted.contains(name)) continue;
    const std::string path = JoinPath(FilesDirectory(), name);
    ASSIGN_OR_RETURN(const std::uint64_t size, fs_->FileSize(path));
    RETURN_IF_ERROR(Discard(path));
    ++removed.files;
    removed.bytes += size;
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> half_records, ListHalfRecords());
  if (!half_records.empty()) RETURN_IF_ERROR(sync_files());
  for (const std::string& path : half_records) RETURN_IF_ERROR(Discard(path));
  return removed;
}

void Repository::ForgetRecord(std::uint64_t id) {
  std::erase_if(records_, [id](const BackupRecord& record) { return record.id == id; });
}

}  // namespace beachdb
