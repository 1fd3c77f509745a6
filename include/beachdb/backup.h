// Incremental backups. Backups are stored in a repository, which is a directory on any file system.
// Files that did not change between two backups are stored only once, so each backup copies only
// the files that are new.
//
//   auto made = CreateBackup(db, "/mnt/backups/shells");          // writes may continue
//   if (!made.ok()) return made.error();
//   auto pruned = PruneBackups("/mnt/backups/shells", 7);         // keeps the newest 7
//   if (!pruned.ok()) return pruned.error();
//   return RestoreBackup("/mnt/backups/shells", made->id, "/data/shells-restored");
//
// When CreateBackup returns successfully, the backup is complete and durable. An interrupted backup
// never damages earlier ones. A repository is self-contained, so a restore does not need the
// original database. Its layout is described in docs/internals/formats/backup.md.
//
// Thread safety: all functions are thread-safe. Only one CreateBackup or PruneBackups call at a
// time, across all processes, may run on a repository. A second call returns kBusy and names the
// process that holds the lock. Listing, verifying and restoring take no lock and do not modify the
// repository. If a backup is pruned while it is being restored, the restore fails with an error
// that says so.
//
// Errors: kInvalidArgument means that the repository or the backup does not exist, or that the
// target directory is not empty. kCorruption means that a file in the database or in the repository
// is damaged; the message names the file and the backups that need it. kNoSpace means that no
// backup was created, but files that were already copied are kept for the next attempt.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb {

// Describes one backup.
struct BackupInfo {
  std::uint64_t id = 0;              // starts at 1, increases with each backup, and is never reused
  std::uint64_t created_micros = 0;  // creation time, in microseconds since 1970 (UTC)
  std::string database;              // the UUID of the database, from its IDENTITY file
  std::uint64_t last_seqno = 0;      // the sequence number of the last write in the backup
  // The value of Db::DurableIndex() when the backup was made. It is the position in the caller's
  // external log up to which all batches were stored in synced tables.
  std::uint64_t durable_index = 0;
  std::uint64_t files = 0;      // the number of files in the backup: its tables and one manifest
  std::uint64_t bytes = 0;      // the total size of the files, which a restore has to write
  std::uint64_t new_files = 0;  // the number of files that this backup added to the repository
  std::uint64_t new_bytes = 0;

  // Returns the fields as one JSON object.
  std::string ToJson() const;
};

// The result of ListBackups.
struct BackupList {
  std::vector<BackupInfo> backups;  // oldest first
  // One error message for each backup whose description in the repository cannot be read.
  std::vector<std::string> problems;

  // Returns the fields as one JSON object.
  std::string ToJson() const;
};

// The result of VerifyBackups.
struct BackupVerifyReport {
  std::uint64_t backups = 0;
  std::uint64_t files = 0;  // the number of files that were read completely
  std::uint64_t bytes = 0;
  // The number of files that no backup needs. The next CreateBackup or PruneBackups removes them.
  std::uint64_t unused_files = 0;
  // One message for each problem that was found. A message names the file, the expected and actual
  // values, and the backups that are affected. The list is empty if all checked backups are intact.
  std::vector<std::string> problems;

  // Returns the fields as one JSON object, with an additional field "ok" that is true if there are
  // no problems.
  std::string ToJson() const;
};

// The result of PruneBackups.
struct PruneReport {
  std::vector<std::uint64_t> removed;  // the ids of the removed backups
  std::uint64_t kept = 0;              // the number of backups that remain
  std::uint64_t files = 0;             // the number of files removed
  std::uint64_t bytes = 0;             // the total size of the removed files

  // Returns the fields as one JSON object.
  std::string ToJson() const;
};

// The progress of a backup operation. The fields that end in _all hold the totals.
struct BackupProgress {
  std::uint64_t files = 0;  // files completed so far
  std::uint64_t files_all = 0;
  std::uint64_t bytes = 0;  // bytes completed so far
  std::uint64_t bytes_all = 0;
};

struct BackupOptions {
  // An optional progress callback. It is called on the calling thread, about once per MiB.
  std::function<void(const BackupProgress&)> progress = {};
  // BeachDB's own tests use this field to simulate the file system. Applications should leave it as
  // nullptr.
  Environment* environment = nullptr;
};

// Backs up `db` into `repository`, and returns a description of the new backup. The backup holds at
// least every write that was acknowledged before the call. Reads and writes may continue during the
// call. If `repository` does not exist or is an empty directory, a new repository is created there.
Result<BackupInfo> CreateBackup(Db& db, const std::string& repository,
                                const BackupOptions& options = {});

// Returns the backups in `repository`. It does not check their files; use VerifyBackups for that.
Result<BackupList> ListBackups(const std::string& repository, const BackupOptions& options = {});

// Reads and checks every file of backup `id`, or of all backups if `id` is 0. Any damage that is
// found is listed in the returned report. An error result means that the check itself could not
// run.
Result<BackupVerifyReport> VerifyBackups(const std::string& repository, std::uint64_t id = 0,
                                         const BackupOptions& options = {});

// Restores backup `id`, or the newest backup if `id` is 0, into `directory`. The directory must be
// empty or must not exist. Every file is verified as it is copied. The restored database has the
// same identity (UUID) as the original, and is opened like any other database. It cannot be opened
// until the restore is complete.
Status RestoreBackup(const std::string& repository, std::uint64_t id, const std::string& directory,
                     const BackupOptions& options = {});

// Removes all backups except the newest `keep`, and all files that the remaining backups do not
// need. Returns what was removed, or kInvalidArgument if `keep` is 0.
Result<PruneReport> PruneBackups(const std::string& repository, std::uint64_t keep,
                                 const BackupOptions& options = {});

}  // namespace beachdb
