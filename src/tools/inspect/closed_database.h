// Reads the metadata of a database from its files, without opening the database. It changes nothing
// and works while another process writes. Data that is only in the WAL is not included.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "beachdb/stats.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/manifest_state.h"
#include "sstable/table_properties.h"

namespace beachdb::tools {

// Fails with kInvalidArgument if `path` is a file or a broken symbolic link.
Status CheckMayBeDirectory(const std::string& path);

// Returns the directory that holds the files of the database. In a server's data directory, that is
// the subdirectory that the file ENGINE names, if there is such a file.
Result<std::string> DatabasePath(const std::string& directory);

// Returns the path of the file that a writer of the database in `directory` locks.
std::string LockPath(const std::string& directory);

// Checks that the directory holds a database. Fails with kInvalidArgument if there is no database.
// Fails with kCorruption if there are database files but the file CURRENT is missing.
Status FindDatabase(const std::string& directory);

struct ClosedDatabase {
  DatabaseId identity;
  ManifestState state;
  std::uint64_t logs = 0;  // the number of WAL files that may hold unflushed writes

  // Reads the current MANIFEST. Returns the errors of FindDatabase if the directory holds no
  // database. If a file is corrupt, returns a kCorruption error that names the file and the offset.
  static Result<ClosedDatabase> Read(FileSystem& fs, const std::string& directory);

  // Returns the statistics of the levels and tables, in the same form as Db::GetStats. Counters
  // that only an open database maintains are 0.
  Stats ToStats() const;
};

// Returns the properties of the table file at `path`, which may belong to any database.
Result<TableProperties> ReadTableProperties(FileSystem& fs, const std::string& path);

}  // namespace beachdb::tools
