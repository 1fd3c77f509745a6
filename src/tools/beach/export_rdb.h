// Writes all 16 logical databases of a directory or a server as an RDB file for Redis.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "rdb/writer.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"
#include "tools/beach/export_rdb_checks.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

// Writes one snapshot of all databases, and returns the number of keys.
Result<std::uint64_t> ExportRdb(const Common& common, DatabaseUse& db, RdbExportChecks& checks,
                                const rdb::ByteSink& file, Progress& progress);

// Works like ExportRdb for a sharded cluster, which has no common snapshot. It scans the databases
// one after another.
Result<std::uint64_t> ExportShardsAsRdb(const Common& common, RdbExportChecks& checks,
                                        const rdb::ByteSink& file, Progress& progress);

}  // namespace beachdb::tools
