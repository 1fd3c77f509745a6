// INGESTED: which tables in the directory of a database were made elsewhere and taken in by it.
// Specified in docs/reference/formats/ingested.md.
//
//   table 000125 5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6 1 <8 hex digits: CRC-32C of what is before>\n
//
// Such a table keeps the header it came with, so nothing in it says that it is here because of this
// database. While it is alive the manifest says so. But a crash may leave it before the manifest
// names it, or after it has ceased to; without a note nobody could tell it from a table that its
// owner has put here, and it would stay for ever.
//
// Thread safety: all of it. Errors: those of the file system.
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
  using Notes = std::map<std::uint64_t, FileIdentity>;  // by the number that a table got here

  IngestedTables(FileSystem& fs, const std::string& directory);

  // Durable when it returns: before the tables get their names here.
  Status Note(const Notes& tables) EXCLUDES(mu_);

  // Whatever can be read of it; what cannot is not noted.
  Notes Read() const EXCLUDES(mu_);

  // The notes are `live` from here on. What fails now is done by the next opening.
  void Reset(const Notes& live, const Logger& logger) EXCLUDES(mu_);

 private:
  // Whose file has the name.
  enum class Holder : std::uint8_t { kMissing, kOurs, kForeign };
  Result<Holder> Look() const;
  Status Append(const Notes& tables) REQUIRES(mu_);

  FileSystem& fs_;
  const std::string directory_;
  const std::string path_;
  mutable Mutex mu_;
};

}  // namespace beachdb
