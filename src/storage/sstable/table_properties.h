// The properties of a table: its statistics, its key range and the job that wrote it. They are
// stored in the properties block, which is specified in docs/internals/formats/sstable.md. Each
// property has these fields:
//
//   varint  tag    Tags ascend and do not repeat. Readers skip unknown tags.
//   varint  size   The length of the value in bytes.
//   size    value  A number is one varint, a key is its bytes, and the job's inputs are a
//                  sequence of varints.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "kv/expiry.h"
#include "kv/internal_key.h"
#include "kv/reference.h"

namespace beachdb {

enum class TableOrigin : std::uint8_t { kFlush = 1, kCompaction = 2, kIngest = 3, kValueGc = 4 };

// Describes the job that wrote the table.
struct TableJob {
  TableOrigin origin = TableOrigin::kFlush;
  std::uint64_t id = 0;  // the job's number, which is unique only until the database is reopened
  int output_level = 0;
  std::vector<std::uint64_t> inputs;  // WAL numbers for a flush, otherwise table numbers
  bool is_value_table = false;  // true if this output holds separated values and is in no level
};

struct TableProperties {
  std::uint64_t entries = 0;
  std::uint64_t tombstones = 0;
  std::uint64_t range_tombstones = 0;
  std::uint64_t distinct_keys = 0;
  std::uint64_t raw_key_bytes = 0;
  std::uint64_t raw_value_bytes = 0;
  std::uint64_t data_blocks = 0;
  std::uint64_t data_bytes = 0;  // size of the data blocks in the file, after compression
  std::uint64_t index_bytes = 0;
  std::uint64_t filter_bytes = 0;
  // The table's key range. Both bounds are inclusive, and the range contains the user keys of all
  // entries and all keys that the range tombstones cover. largest_key may be slightly too large,
  // because it can be the exclusive end key of a range tombstone.
  std::string smallest_key;
  std::string largest_key;
  Seqno smallest_seqno = 0;
  Seqno largest_seqno = 0;
  int filter_bits_per_key = 0;
  Compression compression = Compression::kNone;
  std::uint64_t block_size = 0;
  TableJob job;
  // summary of the entries' expiry times; omitted from the file if no entry has a TTL
  Endings endings;
};

// Returns "flush", "compaction", "ingest" or "collection".
std::string_view TableOriginName(TableOrigin origin);

// Returns the name of the table property that `tag` identifies, such as "entries". Returns
// "unknown" if the tag is not recognized.
std::string_view TablePropertyName(std::uint32_t tag);

std::string EncodeTableProperties(const TableProperties& properties);
// Decodes a properties block. Returns kCorruption, naming the tag, if the block is malformed, or
// kNotSupported for an unknown origin or compression type.
Result<TableProperties> DecodeTableProperties(std::string_view contents);

// The part directory (part_directory.h) is stored as a property, but is not a field of
// TableProperties, because an open table does not keep it in encoded form.
inline constexpr std::uint32_t kPartDirectoryTag = 64;
// Appends `directory` to `contents`, the result of EncodeTableProperties.
void AppendPartDirectory(std::string& contents, std::string_view directory);
// Returns the part directory in a properties block, or nullopt if the block has none.
// REQUIRES: DecodeTableProperties accepts `contents`.
std::optional<std::string_view> FindPartDirectory(std::string_view contents);

// The facts about a finished table that the manifest records.
struct TableSummary {
  TableProperties properties;
  std::uint64_t file_size = 0;
  std::uint32_t file_checksum = 0;  // CRC-32C of the whole file
  ValueCount references = {};       // the separated values that the table refers to
};

}  // namespace beachdb
