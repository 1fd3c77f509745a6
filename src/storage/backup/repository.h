// A Repository is a directory of backups. Its layout is specified in
// docs/internals/formats/backup.md.
//
//   REPOSITORY              a marker file with the format version
//   LOCK                    locked while a backup is created or backups are pruned
//   files/                  tables and manifests, with names derived from their contents
//   backups/000003.backup   the record that lists the files of backup 3
//
// Changes are ordered so that a record never lists a missing file, even after a crash. To create a
// backup, each file is written as *.tmp, synced and renamed, and files/ is synced. The record gets
// its final name last, and backups/ is synced. To prune, the records get temporary names and
// backups/ is synced, and only then are the unused files removed.
//
// An interrupted operation may leave *.tmp files and files that no record lists. The next create or
// prune removes them. Whenever it leaves a manifest, it also leaves a temporary record that lists
// it. Any other manifest without a record is that of a complete backup whose record is missing,
// perhaps only for now. The files of such a backup stay until a prune would have removed it.
//
// A Repository object keeps using the directory that it opened, even if the directory is renamed
// (see FileSystem::Enter).
//
// Thread safety: this class is not thread-safe.
//
// Lifetime: the environment must outlive the Repository.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/backup_record.h"
#include "beachdb/backup.h"
#include "beachdb/result.h"
#include "io/environment.h"

namespace beachdb {

Environment& WorldOf(const BackupOptions& options);

struct UnusedFiles {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};

class Repository {
 public:
  // Opens a repository for reading, without locking it. Returns kInvalidArgument if `directory` is
  // not a repository.
  static Result<Repository> Open(Environment& world, const std::string& directory);
  // Opens an existing repository for modification, and takes its lock.
  static Result<Repository> OpenToPrune(Environment& world, const std::string& directory);
  // Works like OpenToPrune, but first creates the repository if the directory is missing or empty.
  static Result<Repository> OpenToCreate(Environment& world, const std::string& directory);

  // Returns the file system to use for paths inside directory().
  FileSystem& fs() const { return *fs_; }
  Clock& clock() const { return *clock_; }
  const std::string& directory() const { return directory_; }
  std::string FilesDirectory() const;
  std::string RecordsDirectory() const;
  std::string PathOf(const BackupRecord& record, const StoredFile& file, StoredKind kind) const;
  std::string RecordPath(std::uint64_t id) const;

  // Returns all readable records, oldest first.
  const std::vector<BackupRecord>& records() const { return records_; }
  // Returns one message for each record that could not be read.
  const std::vector<std::string>& problems() const { return problems_; }
  // Returns an id greater than that of every existing record, including unreadable ones.
  std::uint64_t next_id() const { return next_id_; }
  // Returns the record of backup `id`, or the newest record if `id` is 0. Returns kInvalidArgument
  // with a list of the existing ids if there is no such backup, or kCorruption if its record is
  // unreadable.
  Result<BackupRecord> Find(std::uint64_t id) const;
  // Returns text for error messages that lists the backups that need a file, such as "backups 1,
  // 3".
  std::string NeededBy(std::string_view stored_name) const;

  // Returns the names of the files in files/ that no backup needs. A backup whose record is missing
  // needs its files too, unless it was created before `kept_from_micros`.
  Result<std::vector<std::string>> ListUnused(std::uint64_t kept_from_micros = 0) const;
  // Removes the unused files, except those in `wanted`, and then the temporary records. Between the
  // two steps, it calls `sync_files`, which must sync files/. Returns how many unused files were
  // removed. REQUIRES: the lock is held, and problems() is empty.
  Result<UnusedFiles> RemoveUnused(const std::set<std::string>& wanted,
                                   std::uint64_t kept_from_micros,
                                   const std::function<Status()>& sync_files);
  void ForgetRecord(std::uint64_t id);

 private:
  Repository(Environment& world, std::string directory);

  // Binds fs_ to the directory. Returns kInvalidArgument if the directory does not exist.
  Status Enter();
  Status CheckIsOne() const;
  Status Lock();
  Status Make();
  Status ReadRecords();
  // Returns true if the file at `path` starts with `label`, or holds what a crash could have left
  // of such a file. This distinguishes the repository's own temporary files from unrelated files
  // with the same name.
  Result<bool> MayBeginAs(const std::string& path, std::string_view label) const;
  std::set<std::string> NeededNames() const;
  // Returns the paths of the temporary records.
  Result<std::vector<std::string>> ListHalfRecords() const;
  // Returns the names of the files that the intact temporary records list.
  Result<std::set<std::string>> NamesOfHalfRecords() const;
  // Adds the manifest `name` and its tables to `needed`, unless it is damaged or too old.
  Status AddNeedsOfManifest(const std::string& name, std::uint64_t kept_from_micros,
                            std::set<std::string>& needed) const;
  Status Discard(const std::string& path);

  // The file system, bound to directory_. Until Enter is called, this is a non-owning pointer to
  // the environment's file system.
  std::shared_ptr<FileSystem> fs_;
  Clock* clock_;
  std::string directory_;
  std::unique_ptr<FileLock> lock_;
  std::vector<BackupRecord> records_;
  std::vector<std::string> problems_;
  std::uint64_t next_id_ = 1;
};

}  // namespace beachdb
