// Replays a database's WAL files after a crash or a clean shutdown, and distinguishes a torn tail
// from corruption.
//
// Logs are read in order of file number. Seqnos must be consecutive, both within a log and from one
// log to the next. A "hole" is a bad record or a gap in the seqnos. At the first hole, recovery
// must decide whether any acknowledged write is missing. For this purpose, every record stores the
// seqno that was known to be durable when the record was written (wal/log_format.h). Let S be the
// first missing seqno. There are three cases:
//
//   - The first record of a later log begins at S. Nothing is missing, because an earlier recovery
//     dropped the records in between and S was then assigned again. Replay continues in that log.
//   - A valid later record, in this log or a later one, has a durable seqno >= S. This record is a
//     "witness" that S was on stable storage. Recovery returns kCorruption, naming the hole and
//     the witness.
//   - Otherwise, nothing after the hole was acknowledged as durable. The hole is a torn tail or a
//     lost suffix of unsynced writes. Recovery drops everything after it and reports that.
//
// docs/internals/formats/wal.md explains why this rule is correct. The last writes have no later
// record, so recovery/checked_logs.h compares the result with the MANIFEST.
//
// Thread safety: not thread-safe. Call RecoverLogs once, before anything is written.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "wal/log_format.h"

namespace beachdb {

// Describes the point at which recovery stopped replaying and dropped the rest of the logs.
struct TornTail {
  std::string file;  // file name without the directory
  std::uint64_t offset = 0;
  Seqno first_missing = 0;
  std::string reason;
  // The number of valid records that recovery dropped because they came after the damaged or
  // missing record. None of the dropped records was known to be durable.
  std::uint64_t dropped_records = 0;
};

struct RecoveryReport {
  // The highest seqno in the logs or the tables. The next write gets last_seqno + 1.
  Seqno last_seqno = 0;
  // highest WriteOptions::applied_index among the replayed batches; 0 if none has one
  std::uint64_t applied_index = 0;
  std::uint64_t records = 0;          // records replayed
  std::uint64_t skipped_records = 0;  // records skipped because they are already in tables
  std::uint64_t bytes = 0;            // total size of the replayed and skipped records
  std::optional<TornTail> torn;
  std::vector<std::string> never_used;  // logs ignored because a crash interrupted their creation
  std::vector<LogExtent> extents;       // the replayed and skipped batches of each log
};

using ApplyBatch =
    std::function<Status(Seqno first, std::uint64_t applied_index, std::string_view batch)>;

// Calls `apply` for every batch after `last_seqno_in_tables`, in order, and returns a report. Each
// batch is complete and has passed ValidateBatch. `log_numbers_ascending` must list every log that
// the MANIFEST does not mark as obsolete. This function writes nothing.
//
// Returns kCorruption, with the file and offset, if a log is corrupt, and kNotSupported if a log
// has a newer format. An error from `apply` is returned unchanged.
//
// The caller must flush the replayed data to tables before it acknowledges any new write, because
// the replayed data may not be on disk. If a sync failed in an earlier process, the kernel may have
// marked the log's pages as clean without writing them. Recovery can still read those pages from
// the page cache, but syncing the log again would not write them to disk.
Result<RecoveryReport> RecoverLogs(FileSystem& fs, const std::string& directory,
                                   const DatabaseId& database,
                                   std::span<const std::uint64_t> log_numbers_ascending,
                                   Seqno last_seqno_in_tables, const Logger& logger,
                                   const ApplyBatch& apply);

}  // namespace beachdb
