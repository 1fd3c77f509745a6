// Follows a MANIFEST to which another process is appending, and applies each new edit to a copy of
// the state. It reads only the bytes after the edits that it has already applied.
//
// Thread safety: not thread-safe.
// Lifetime: the file system must outlive this object.
// Errors: after an error, the state is unchanged and the call can be repeated.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/manifest.h"
#include "manifest/manifest_state.h"

namespace beachdb {

class ManifestTail {
 public:
  // Returns a tail that continues after the last edit of `recovered`.
  static Result<std::unique_ptr<ManifestTail>> Open(FileSystem& fs, const std::string& directory,
                                                    const DatabaseId& database,
                                                    const Manifest& recovered);

  // Applies the new edits. Returns false if the file may be damaged (record/record_tail.h).
  Result<bool> Poll();

  // Returns true if CURRENT still names this file, and the file has not been replaced.
  Result<bool> IsLive() const;

  // Returns the state. Its `version` pointer changes with every edit.
  const ManifestState& state() const { return state_; }

 private:
  ManifestTail(FileSystem& fs, std::string directory, const FileIdentity& identity);

  FileSystem& fs_;
  const std::string directory_;
  const FileIdentity identity_;
  std::unique_ptr<File> file_;
  std::string header_;     // the file header, which includes the time of the file's creation
  std::uint64_t end_ = 0;  // the offset after the last edit that has been applied
  ManifestState state_;
};

}  // namespace beachdb
