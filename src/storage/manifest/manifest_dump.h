// Prints the contents of a MANIFEST, even a corrupt one, without opening its database or reading
// CURRENT. This is the core of manifest_dump.
//
// The dump has these kinds of lines (format/dump_line.h), in file order:
//
//   file      the path and size
//   header    the database and file number that the MANIFEST belongs to
//   record    index (from 0), offset, type (snapshot or edit), payload_bytes, checksum
//     order   the comparator, level count and record count of a snapshot record
//     set     any of log_number, next_file_number, last_seqno and durable_index that it sets
//     remove  level, table
//     add     level, table, bytes, entries, ..., smallest, largest, table_checksum
//     remove_values, add_values   a value table, with its origins and its total and dead values
//     drop_references             origin, values, value_bytes
//     wal     newest_log, durable_seqno
//     required   log, bytes; a WAL file that must exist
//     count   edits, the edit count of a snapshot
//     clock   source (system, near-system or own), horizon
//     flushed log, the number of a WAL file whose writes have reached tables
//   version   the same four numbers after applying the records up to `index`
//     level   level, tables, bytes; one line for each level that is not empty
//     live    one live table, with the same values as "add"
//     live_values   one live value table, with the same values as "add_values"
//   problem   the corrupt part, its offset, and the expected and actual values
//   next      the offset of the next valid record after a problem, and the number of bytes lost
//   end       the number of bytes after the last record
//   total     the numbers of records and problems
//
// The output depends only on the bytes of the file.
//
// Thread safety: not thread-safe.
// Memory: holds one record and the resulting version, or two versions if `at` is set.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "format/dump_line.h"
#include "io/file_system.h"

namespace beachdb {

struct ManifestDumpOptions {
  // If set, the dump shows the live tables as they were after the record with this index. Later
  // records are checked but not shown.
  std::optional<std::uint64_t> at;
};

// Dumps the MANIFEST to `out` and returns the number of problems found. Each bad header, record or
// edit counts as a problem, as does any data after the last valid record. Returns an error if the
// file cannot be read, or kInvalidArgument if `options.at` is beyond the last record.
Result<std::uint64_t> DumpManifest(FileSystem& fs, const std::string& path,
                                   const ManifestDumpOptions& options, const DumpSink& out);

}  // namespace beachdb
