// Finds the readable data blocks of a table file, and reports the parts that are lost.
//
// Normally, the table's index locates the blocks. If the index is missing or corrupt, the file is
// scanned for blocks instead. Each block ends in a trailer whose checksum covers the whole block
// and its offset, so a wrong guess about a block's position is detected. After a corrupt block, the
// scan tries every position that looks like the end of a block.
//
// The search needs 16 bytes of memory per block, plus a buffer for one block. Scanning without an
// index uses up to 256 MiB, and cannot find a block that is larger than 256 MiB.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "kv/internal_key.h"
#include "manifest/file_metadata.h"
#include "sstable/table_format.h"
#include "tools/salvage/lost_references.h"
#include "tools/salvage/report.h"

namespace beachdb::tools {

// A range tombstone that owns copies of its keys.
struct SalvagedRange {
  std::string begin;  // inclusive
  std::string end;    // exclusive
  Seqno seqno = 0;
};

struct TableBlocks {
  std::string path;
  std::uint32_t seed = 0;  // the seed of the table's block checksums (see IdentityChecksum)
  Seqno base_seqno = 0;    // an offset that is added to every sequence number in the table
  // True if the table was ingested from an external file, but no MANIFEST records the sequence
  // number (base_seqno) that the ingestion assigned. It is then unknown whether the table's entries
  // are older or newer than other data.
  bool baseless = false;
  bool holds_values = false;  // true if the entries or the properties show that it is a value table
  // The sequence numbers that references in the unreadable parts may have had. This field is
  // nullopt if no reference can have been lost.
  std::optional<SeqnoInterval> lost_seqnos;
  std::vector<SalvagedRange> ranges;
  std::vector<BlockHandle> blocks;  // the intact blocks, in file order, which is also key order
  std::uint64_t entries = 0;        // the number of entries in `blocks`
  std::vector<Loss> losses;
  // The total number of entries in all unreadable parts, or nullopt if it is unknown.
  std::optional<std::uint64_t> lost_entries;
};

// Returns the sequence numbers that the references of a table may have, or nullopt if it has no
// references. `recorded` is nullptr if the MANIFEST does not list the table.
std::optional<SeqnoInterval> ReferenceSeqnos(const FileMetadata* recorded);

// Reads, verifies and decompresses a data block. The returned view points into `buffer`.
Result<std::string_view> ReadDataBlock(File& file, std::uint32_t seed, const BlockHandle& handle,
                                       std::string& buffer);

// Returns the readable blocks of the table file with the given `number`. `recorded` is the table's
// entry in the MANIFEST, or nullptr if there is none. Parts that are corrupt or cause a read error
// are listed as losses in the result.
TableBlocks FindBlocks(FileSystem& fs, const std::string& directory, const DatabaseId& database,
                       std::uint64_t number, const FileMetadata* recorded);

}  // namespace beachdb::tools
