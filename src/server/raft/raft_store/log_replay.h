// Reads and verifies all files of a Raft log, and tells a torn tail from damage. It writes nothing.
//
// A file is complete before the next one is started, and the next file's header says where it ends.
// Only the newest file can therefore have a torn tail. Its records end at the first one that is not
// valid. Every record states how much of its file was durable when it was written. If a later
// record in the file or its end mark states that the invalid one was durable, the log is damaged.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "raft_store/log_layout.h"
#include "raft_store/log_outline.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// The state from which appending to a file continues.
struct LogTail {
  RaftFileHeader header = {};
  std::uint64_t size = 0;                      // of the file
  std::uint64_t end = kRaftFileHeaderSize;     // the offset after the last record
  std::uint64_t synced = kRaftFileHeaderSize;  // The records before this offset are durable.
  std::uint32_t checksum = 0;                  // the chained checksum at `end`
  std::uint32_t generation = 0;                // higher than that of every record found in the file
};

struct ReplayedLog {
  LogOutline outline;                    // has no files if the directory holds no log
  LogTail tail;                          // of the newest file
  std::optional<LogTail> previous_tail;  // of the file before that, if there is one
  std::vector<std::uint64_t> obsolete;   // the files that the log has dropped, but that still exist
};

// Returns kCorruption or kNotSupported, with the file, the offset and the remedy, if the log cannot
// be used.
//
// `applied_index` is the last entry that the database holds durably, if the caller knows it. Files
// before a gap are then obsolete if the log and the database are complete without them. Such a file
// was absent while the log moved on.
Result<ReplayedLog> ReplayRaftLog(FileSystem& fs, const std::string& directory, GroupId group,
                                  std::optional<std::uint64_t> applied_index = {});

// Returns the outline of a damaged log, from the newest readable file that starts at or before
// `applied_index` up to the first damage. The outline has no files if there is no such file.
Result<LogOutline> SalvageRaftLog(FileSystem& fs, const std::string& directory, GroupId group,
                                  std::uint64_t applied_index);

}  // namespace beachdb::cluster
