// Prints the contents of a table file, even a corrupt one, without opening its database. This is
// the core of sst_dump.
//
// The dump shows everything that is readable. It reports each unreadable part with its offset and
// the expected and actual values, and then continues. After a corrupt block, it continues with the
// next block in the index. If the footer or the index is unusable, it finds the blocks by their
// checksums (block_search.h).
//
// The dump has these kinds of lines (format/dump_line.h), in this order:
//
//   file       the path and size
//   header     the database and file number that the table belongs to
//   footer     its offset, and the locations of the filter, index and properties
//   property   one named value
//   filter     kind, probes, lines, bits, bits_set; `filter_lines` adds "bits" per filter line
//   separator  block, offset, stored_bytes, key, and seqno if the key continues across blocks
//   block      index, offset, stored_bytes, raw_bytes, compression, checksum, entries, prefix
//     put, delete   block, seqno, key, value
//     reference     block, seqno, key, origin, value_bytes; a value table has separated_value lines
//   skipped    block, offset and stored_bytes of a block above `block_bytes_max`
//   hex        the annotated bytes of one part
//   problem    the corrupt part, its offset, and the expected and actual values
//   search     the offset from which blocks are located by their checksums
//   total      the numbers of blocks, entries and problems
//
// The file, header, footer, problem and total lines always appear, and the options select the
// others. The whole file is read and verified, unless the options limit the data blocks.
//
// Thread safety: not thread-safe.
// Memory: holds the index block and the largest other block, both stored and decompressed. Each is
// limited to 1 GiB + 1 MiB, whatever sizes the file claims.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "format/dump_line.h"
#include "format/file_header.h"
#include "io/file_system.h"

namespace beachdb {

// Identifies the part of a table to show as a hex dump.
struct TablePart {
  enum class Kind : std::uint8_t { kHeader, kData, kFilter, kIndex, kRanges, kProperties, kFooter };
  Kind kind = Kind::kData;
  std::uint32_t block = 0;  // for kData, the block number, counted from 0

  friend bool operator==(const TablePart&, const TablePart&) = default;
};
// Parses a data block number such as "12", or one of "header", "filter", "index", "ranges",
// "properties" and "footer". Returns kInvalidArgument for any other text.
Result<TablePart> ParseTablePart(std::string_view text);

struct TableDumpOptions {
  bool properties = true;
  bool filter = true;
  bool filter_lines = false;
  bool blocks = true;
  bool index = false;
  bool entries = false;
  std::optional<TablePart> hex;
  // The expected identity of the file. If it is not set, the dump trusts the file's header.
  std::optional<FileIdentity> identity;
  // Only the data blocks in [first_block, end_block) are read.
  std::uint32_t first_block = 0;
  std::uint32_t end_block = UINT32_MAX;
  // A data block is skipped if it is larger than this, either stored or decompressed.
  std::uint64_t block_bytes_max = UINT64_MAX;
};

// Dumps the table to `out` and returns the number of problems found. Returns an error if the file
// cannot be read. Returns kInvalidArgument if `options.hex` asks for a hex dump of a part that this
// table does not have, provided that the file is intact.
Result<std::uint64_t> DumpTable(File& file, const TableDumpOptions& options, const DumpSink& out);

}  // namespace beachdb
