// A local file that holds a snapshot of Redis until beachd has stored all of it. It lies in
// $TMPDIR, or in /var/tmp, and only its owner can read it.
//
// This class is not thread-safe. Its errors have the code kShutDown, because the follower would
// take kIoError for a lost connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/migrate/follow_target.h"

namespace beachdb::tools {

class SnapshotFile {
 public:
  // The ID and the offset of the position determine the name, so a later run finds the file.
  explicit SnapshotFile(const FollowPosition& position);
  ~SnapshotFile();
  SnapshotFile(const SnapshotFile&) = delete;
  SnapshotFile& operator=(const SnapshotFile&) = delete;

  // Call one of the next two functions first. Create replaces an existing file. Open returns false
  // if this user has no such file.
  Status Create();
  Result<bool> Open();

  Status Append(std::string_view bytes);
  // Makes the file durable.
  Status Sync();
  // Returns the size, and makes Read start at the beginning.
  Result<std::uint64_t> Rewind();
  // Reads the next bytes. Returns their number, or 0 at the end.
  Result<std::size_t> Read(std::span<char> out);
  // Removes the file, if it exists. A failure is only printed, because it harms no data.
  void Remove() const;

  const std::string& path() const { return path_; }

 private:
  Error Failed(const char* doing) const;

  const std::string path_;
  int fd_ = -1;
};

}  // namespace beachdb::tools
