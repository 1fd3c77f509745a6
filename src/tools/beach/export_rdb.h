// Writes all 16 logical databases of a directory or a server as an RDB file for Redis.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

// Returns the number of keys. A directory is read at one snapshot, and a server at one snapshot for
// each logical database.
Result<std::uint64_t> ExportRdb(const Common& common, DatabaseUse& db, const rdb::ByteSink& sink,
                                Progress& progress);

}  // namespace beachdb::tools
