// Prints the contents of a WAL file, even a corrupt one, without opening its database. This is the
// core of wal_dump.
//
// The dump has these kinds of lines (format/dump_line.h), in file order:
//
//   file     the path and size
//   header   the database and file number that the log belongs to
//   stage    the size and final offset of the records that are still staged (wal/log_stage.h), if
//            there are any; those records are printed at their final offset
//   record   index (counts readable records from 0), offset, payload_bytes, log, checksum,
//            first_seqno, last_seqno (if not empty), operations, durable_seqno, applied_index
//     put, delete   seqno, key, value; only with the `operations` option
//   hex      every byte with an explanation; only with the `hex` option
//   problem  the corrupt part, its offset, and the expected and actual values
//   next     the offset of the next valid record after a problem, and the number of bytes lost
//   end      offset, unused_bytes, and whether those bytes are zeros or left from before recycling
//   total    the numbers of records, operations and problems
//
// If a record is unreadable, the dump reports why and continues with the next valid record, if
// there is one. If the file header is corrupt, the dump still tries the database ID and file number
// from that header. It uses them only if they make the checksum of some record match.
//
// Thread safety: not thread-safe.
// Memory: holds the largest record.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "format/dump_line.h"
#include "io/file_system.h"

namespace beachdb {

struct LogDumpOptions {
  bool operations = false;  // print one line per operation
  bool hex = false;         // print the bytes of the header and the records
};

// Dumps the WAL file to `out` and returns the number of problems found, or an error if the file
// cannot be read. An invalid record at the end of the file counts as a problem, although it may be
// only a write that a crash interrupted. Without the database's other WAL files, the dump cannot
// tell an interrupted write from corruption.
Result<std::uint64_t> DumpLog(FileSystem& fs, const std::string& path,
                              const LogDumpOptions& options, const DumpSink& out);

}  // namespace beachdb
