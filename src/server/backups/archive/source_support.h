// The parts that the LogSource of a standalone server and that of a cluster's node share.
#pragma once

#include <cstdint>
#include <string>

#include "archive/checkpoint_files.h"
#include "beachdb/result.h"
#include "server_base/served_db.h"

namespace beachdb::archive {

// Returns the UUID of the current database.
Result<std::string> ReadDatabaseUuid(const ServedDb& served);
// Returns the UUID of the database whose files are in `path`.
Result<std::string> ReadDatabaseUuid(FileSystem& fs, const std::string& path);

// Creates a checkpoint of the current database in `directory`, and returns what it holds.
Result<CheckpointSummary> CreateCheckpoint(const ServedDb& served, const std::string& directory);

struct LogSpace {
  std::uint64_t free_bytes = 0;     // UINT64_MAX if it is unknown
  std::uint64_t log_bytes = 0;      // the size of the log that could be given up
  std::uint64_t reserve_bytes = 0;  // the free space that writes need
};

// Returns how many bytes of log a server may keep for the archive. That is the option
// archive-buffer, but at most a quarter of the space that would be spare without the log.
std::uint64_t UnarchivedBytesMax(std::uint64_t buffer_bytes, const LogSpace& space);
// Returns the free space at which UnarchivedBytesMax allows `log_bytes`, if no log is kept yet.
std::uint64_t FreeBytesToKeep(std::uint64_t log_bytes, std::uint64_t reserve_bytes);

}  // namespace beachdb::archive
