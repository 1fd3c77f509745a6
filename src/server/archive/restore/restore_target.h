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
// A restore that fails removes its data but leaves the marker, so that no server starts there with
// an empty database. The next restore accepts such a directory, and clears it.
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

class RestoreTarget {
 public:
  static constexpr std::string_view kWorkName = "RESTORING.work";

  RestoreTarget(FileSystem& fs, std::string directory)
      : fs_(fs), directory_(std::move(directory)) {}
  ~RestoreTarget();
  RestoreTarget(const RestoreTarget&) = delete;
  RestoreTarget& operator=(const RestoreTarget&) = delete;

  // Runs step 1, and creates the empty subdirectory. Returns kInvalidArgument unless the directory
  // is missing, is empty apart from lost+found, or holds an unfinished restore. Returns kNoSpace if
  // less than `bytes` are free, and kBusy if another process uses the directory.
  Status Begin(std::uint64_t bytes);
  // Returns the path of the subdirectory.
  std::string work() const { return PathOf(kWorkName); }
  // Runs the steps 3 to 5. REQUIRES: the database in work() is closed, and its files are synced.
  Status Publish();

 private:
  std::string PathOf(std::string_view name) const;
  Status CheckUnused() const;
  Status MakeDirectory() const;
  // Removes the files of an unfinished restore, except the marker and LOCK.
  Status Clear() const;
  Status MoveUp(const std::string& name, std::string_view new_name) const;

  FileSystem& fs_;
  const std::string directory_;
  std::unique_ptr<FileLock> lock_;
  bool is_unfinished_ = false;
};

}  // namespace beachdb::archive
