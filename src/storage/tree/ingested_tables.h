// Maintains the INGESTED file, which lists the tables that were built elsewhere and ingested into
// this database. docs/internals/formats/ingested.md specifies the format. Each line has this form:
//
//   table 000125 5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6 1 <CRC-32C of the line, 8 hex digits>\n
//
// An ingested table keeps its original header, so its contents do not show that it belongs to this
// database. While the table is live, the manifest shows that. However, a crash can leave the table
// file in the directory before it is added to the manifest, or after it is removed from it. Without
// this list, recovery could not distinguish such a leftover from a user's file, and could never
// delete it.
//
// Thread safety: thread-safe. Errors come from the file system.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"

namespace beachdb {

class IngestedTables {
 public:
  // Maps the file number of each ingested table to the identity stored in the table's header. That
  // identity is the database ID and file number that the table had when it was built.
  using Notes = std::map<std::uint64_t, FileIdentity>;

  IngestedTables(FileSystem& fs, const std::string& directory);

  // Appends `tables` to the INGESTED file and syncs that file. Call this function before creating
  // the table files in the database directory.
  Status Note(const Notes& tables) EXCLUDES(mu_);

  // Returns the listed tables. Lines that cannot be read are skipped.
  Notes Read() const EXCLUDES(mu_);

  // Rewrites the INGESTED file so that it lists only the tables in `live`. A failure is only
  // logged, because the next open tries again.
  void Reset(const Notes& live, const Logger& logger) EXCLUDES(mu_);

 private:
  // Says whether a file named INGESTED exists, and whether the database created it.
  enum class Holder : std::uint8_t { kMissing, kOurs, kForeign };
  Result<Holder> Look() const;
  Status Append(const Notes& tables) REQUIRES(mu_);

  FileSystem& fs_;
  const std::string directory_;
  const std::string path_;
  mutable Mutex mu_;
};

}  // namespace beachdb
