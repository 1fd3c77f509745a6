// Reads the WAL files, and compares them with the MANIFEST's record of them
// (RequiredLogs). The files alone cannot show that the end of the WAL is missing.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/logger.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/manifest_state.h"
#include "wal/log_recovery.h"

namespace beachdb {

// Works like RecoverLogs for the files `logs`, which follow the tables of `state`. It also returns
// kCorruption, with the name of the file and the remedy, in these cases:
//   - A WAL file that was in use is missing, or has lost its header or its end.
//   - The records end before a write that was durable.
//   - A file holds records although `state` does not know it, so it belongs to a later state.
Result<RecoveryReport> RecoverCheckedLogs(FileSystem& fs, const std::string& directory,
                                          const DatabaseId& database, const ManifestState& state,
                                          std::span<const std::uint64_t> logs, const Logger& logger,
                                          const ApplyBatch& apply);

// Returns kCorruption, without a remedy, if the file `log` is missing, has lost its header, or is
// truncated. A truncation is harmless if unused space still follows `records_end`, the offset after
// the file's last record.
Status CheckUsedLog(FileSystem& fs, const std::string& directory, const DatabaseId& database,
                    const UsedLog& log, std::uint64_t records_end);

}  // namespace beachdb
