// The directory into which a restore writes. The database is built in a subdirectory, and then
// appears in the directory itself, which may therefore be a mount point. Each step is durable
// before the next one begins:
//
//   1. Create RESTORING.tmp. Db::Open refuses a directory that has this marker but no CURRENT.
//   2. Build the database in RESTORING.work, and close it.
//   3. Link its files into the directory, with CURRENT as CURRENT.tmp, and remove RESTORING.work.
//   4. Rename CURRENT.tmp to CURRENT, which completes the restore.
//   5. Remove RESTORING.tmp. If that does not happen, the first Db::Open removes it.
//
// A restore that fails leaves the marker, so that no server starts there with an empty database. It
// also leaves the subdirectory with its downloads. The next restore clears everything else, and
// must check each of those files before it uses it.
//
// The class is not thread-safe. It holds the directory's LOCK from Begin on.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

// Returns whether a restore creates or removes the file with this name in its directory.
bool IsFileOfRestore(const std::string& name);

class RestoreTarget {
 public:
  static constexpr std::string_view kWorkName = "RESTORING.work";

  RestoreTarget(FileSystem& fs, std::string directory)
      : fs_(fs), directory_(std::move(directory)) {}
  ~RestoreTarget();
  RestoreTarget(const RestoreTarget&) = delete;
  RestoreTarget& operator=(const RestoreTarget&) = delete;

  // Runs step 1, and creates the subdirectory. `kept` names the subdirectory whose files survive a
  // failure, if any. Returns kInvalidArgument unless the directory is missing, is empty apart from
  // lost+found, or holds an unfinished restore. Returns kBusy if another process uses it.
  Status Begin(std::string_view kept = kWorkName);
  // These are the two halves of Begin without its check, for a directory that also holds other
  // files. Between them, the caller must check that every file of IsFileOfRestore may be removed.
  Status Lock();
  Status BeginLocked(std::string_view kept);
  // Removes those files durably, the marker last. REQUIRES: that check, and no call of Publish.
  Status Abandon();
  // Returns kNoSpace if less than `bytes` are free.
  Status CheckSpace(std::uint64_t bytes) const;
  // Returns the error. If it is kNoSpace, no files are kept, so that the disk does not stay full.
  Error Fail(Error error);
  // Turns a restored directory into an unfinished one that keeps its tables. The call may be
  // interrupted and repeated. REQUIRES: the directory lies within another unfinished restore.
  Status Reopen() const;
  // Returns the path of the subdirectory.
  std::string work() const { return PathOf(kWorkName); }
  // Runs the steps 3 to 5. REQUIRES: the database in work() is closed, and its files are synced.
  Status Publish();

 private:
  std::string PathOf(std::string_view name) const;
  Status CheckUnused() const;
  Status MakeDirectory() const;
  // Removes the files of an unfinished restore, except the marker, LOCK and `kept_`.
  Status Clear() const;
  Status LinkOrMove(const std::string& from, const std::string& to) const;

  FileSystem& fs_;
  const std::string directory_;
  std::unique_ptr<FileLock> lock_;
  std::string kept_;
  bool is_unfinished_ = false;
};

}  // namespace beachdb::archive
