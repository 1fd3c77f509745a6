// Maintains the INGESTED file, which lists the tables that were built elsewhere and ingested into
// this database. docs/reference/formats/ingested.md specifies the format. Each line has this form:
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
  // Maps the file number of each ingested table in this database to the database ID and file number
  // in the table's own header.
  using Notes = std::map<std::uint64_t, FileIdentity>;

  IngestedTables(FileSystem& fs, const std::string& directory);

  // Adds `tables` to the list and syncs it. Call this before the table files are created in the
  // directory.
  Status Note(const Notes& tables) EXCLUDES(mu_);

  // Returns the listed tables. Lines that cannot be read are skipped.
  Notes Read() const EXCLUDES(mu_);

  // Replaces the list with `live`. A failure is only logged, because the next open tries again.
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
