// Reads all recoverable entries from the WAL files of a corrupt database.
//
// If the WAL files have only the kind of damage that a crash can cause, the engine's ordinary
// recovery (wal/log_recovery.h) reads them and nothing is lost. Otherwise, every record with a
// valid checksum is used, including records after a corrupt one.
//
// All entries are held in memory.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "tools/salvage/report.h"
#include "tools/salvage/source.h"
#include "tools/salvage/table_blocks.h"

namespace beachdb::tools {

struct LogEntry {
  std::string key;
  std::uint64_t trailer = 0;
  std::string value;
};

struct LogContents {
  // The entries of all WAL files, sorted by key and then by descending sequence number. If two
  // entries have the same key and sequence number, the entry from the later WAL file comes first.
  std::vector<LogEntry> entries;
  std::vector<SalvagedRange> ranges;
};
LogContents ReadLogs(FileSystem& fs, const SalvageSource& source, SalvageReport& report);

}  // namespace beachdb::tools
