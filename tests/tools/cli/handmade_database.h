// Builds a closed database table by table. A test can place each entry exactly, and can make any
// part inconsistent while all checksums stay valid.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "format/file_header.h"
#include "kv/internal_key.h"
#include "kv/range_tombstones.h"
#include "kv/reference.h"
#include "manifest/file_metadata.h"
#include "manifest/value_table.h"
#include "sstable/table_builder.h"
#include "sstable/table_format.h"

namespace beachdb {

struct HandEntry {
  std::string key;
  Seqno seqno = 0;
  std::string value;
  Kind kind = Kind::kPut;
};

// Returns the entry that stands for `put` in a level when the value table `origin` holds its value.
HandEntry ReferenceTo(const HandEntry& put, std::uint64_t origin);

class HandmadeDatabase {
 public:
  explicit HandmadeDatabase(std::string directory);

  // Writes a table. Entries must be in internal key order, and ranges in their stored order.
  void AddTable(int level, std::uint64_t number, const std::vector<HandEntry>& entries,
                const TableOptions& options = {}, std::span<const RangeTombstone> ranges = {});
  // Writes a value table that serves its own number as the origin. The entries are the original
  // puts. A value counts as dead unless a table that was added before refers to it.
  void AddValueTable(std::uint64_t number, const std::vector<HandEntry>& entries);
  // Returns the metadata that the MANIFEST will record for the table.
  FileMetadata& Metadata(std::uint64_t number);
  // Modifies a block, and updates its checksum and the file checksum in the metadata. `change` must
  // keep the size. If the type is a data block, the first one is modified.
  void ChangeBlock(std::uint64_t number, BlockType type,
                   const std::function<void(std::string& contents)>& change);
  // Writes a WAL of single puts that starts at `first_seqno`. Its file number must be higher than
  // that of every table.
  void AddLog(std::uint64_t number, Seqno first_seqno, const std::vector<HandEntry>& entries);
  // Writes IDENTITY, the MANIFEST and CURRENT. Level 0 tables are listed newest first.
  void Finish();

  std::string Path(std::uint64_t table_number) const;
  const DatabaseId& id() const { return id_; }

 private:
  std::string directory_;
  DatabaseId id_{};
  std::vector<std::pair<int, FileMetadata>> tables_;
  ReferenceTally references_;
  std::vector<ValueTable> values_;
  std::uint64_t log_number_ = 0;
};

}  // namespace beachdb
