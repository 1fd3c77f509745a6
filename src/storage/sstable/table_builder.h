// Writes one table file from entries that arrive in internal key order.
//
// The file is written in large chunks, which bypass the page cache if the File uses direct I/O.
// Finish syncs the file. The caller must then sync the directory and add the table to the manifest.
// The output is deterministic: the same entries, options and identity produce the same bytes,
// except for the creation time in the header and the job in the properties.
//
// Thread safety: not thread-safe.
// Memory: about 2.5 MiB, plus 8 bytes for each key and 8 for each value with a TTL. An entry that
// is larger than a block goes straight to the write buffer.
// Errors: after the first error, every later call returns that error.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "kv/internal_key.h"
#include "kv/range_tombstones.h"
#include "sstable/block_compression.h"
#include "sstable/data_block_builder.h"
#include "sstable/filter.h"
#include "sstable/index_block.h"
#include "sstable/table_file_writer.h"
#include "sstable/table_properties.h"
#include "sstable/warm_blocks.h"

namespace beachdb {

struct TableOptions {
  std::size_t block_size = 4096;
  int filter_bits_per_key = 10;
  Compression compression = Compression::kNone;
};

class TableBuilder {
 public:
  // Creates a builder that writes to `file`. `job` is stored in the table's properties, and says
  // which flush or compaction wrote the table and from which inputs. If `cache` is given, the
  // builder keeps copies of the new blocks that are likely to be read soon (warm_blocks.h), and
  // charges their memory to `cache`.
  TableBuilder(std::unique_ptr<File> file, const FileIdentity& identity,
               const TableOptions& options, TableJob job, std::uint64_t created_micros,
               BlockCache* cache = nullptr);
  ~TableBuilder();  // if Finish has not succeeded, the caller must remove the incomplete table file

  TableBuilder(const TableBuilder&) = delete;
  TableBuilder& operator=(const TableBuilder&) = delete;

  // Adds an entry. Returns kInvalidArgument if the entry does not sort after all earlier entries,
  // or if its key or value exceeds the size limits. These checks stop corrupt input that passed its
  // checksums from spreading to new tables.
  //
  // Pass true for `warm` if the entry was read from a block in the block cache. If most entries of
  // a new block were added with `warm` set, the builder keeps a copy of that block, which the
  // caller can later insert into the cache.
  Status Add(std::string_view user_key, std::uint64_t trailer, std::string_view value,
             bool warm = false);

  // Estimates the size of the file if it were finished now. The estimate is off by at most one
  // block, plus the size of the part directory.
  std::uint64_t EstimatedSize() const { return estimated_size_ + block_.EstimatedSize(); }
  std::uint64_t entries() const { return properties_.entries; }

  // Writes the rest of the table, syncs and closes the file, and returns the table's summary.
  //
  // `ranges` are the table's range tombstones, sorted by StoredBefore (kv/range_tombstones.h). The
  // key range in the table's properties is extended to include them. `reach` is the largest key
  // that any of the tombstones can cover, or empty if that key is unknown. The key range is not
  // extended beyond `reach`, even if a tombstone has a larger end key.
  //
  // Every table needs at least one entry. If there are only range tombstones, Finish adds a
  // redundant point tombstone for the first key of the first range.
  // REQUIRES: an entry was added, or `ranges` is not empty.
  Result<TableSummary> Finish(std::span<const RangeTombstone> ranges = {},
                              std::string_view reach = {});
  // Returns the copies of the new blocks that should be inserted into the block cache, because
  // their entries came from cached blocks. Call it after Finish.
  WarmBlocks TakeWarmBlocks() { return std::move(warm_blocks_); }

 private:
  // Returns the user key of the last added entry. Before the first entry it returns the empty key,
  // which sorts before all others.
  std::string_view LastKey() const;
  std::uint64_t LastTrailer() const;
  // Returns whether `entry` is valid and may be added next. `order` is the result of comparing
  // LastKey() with the entry's key.
  bool MayFollow(const EntryView& entry, int order) const;
  Error WhyNot(const EntryView& entry) const;
  Status AddToNextBlock(const EntryView& entry, bool warm);
  void Count(const EntryView& entry, bool is_new_key);
  void CountRareKind(const EntryView& entry);
  Status FlushBlock();
  Status WriteDataBlock(std::span<const EntryView> entries);
  Result<BlockHandle> WriteMetaBlock(std::string_view contents, BlockType type);
  void CountRanges(std::span<const RangeTombstone> ranges, std::string_view reach);
  Status WriteTail(std::span<const RangeTombstone> ranges);
  std::uint64_t EstimateSize() const;

  const TableOptions options_;
  const std::size_t largest_block_;
  const std::uint32_t seed_;
  TableFileWriter writer_;
  BlockCompressor compressor_;
  DataBlockBuilder block_;
  IndexBlockBuilder index_;
  FilterBuilder filter_;
  TableProperties properties_;
  // expiry times, in seconds, of the added entries that have a TTL
  std::vector<std::uint64_t> ends_;
  // estimated size of the file, not counting the data block that is being built
  std::uint64_t estimated_size_ = 0;
  // The key and trailer of the last entry in the previous block. They are needed to compute the
  // index key that separates that block from the current one.
  std::string previous_block_key_;
  std::uint64_t previous_block_trailer_ = 0;
  std::string scratch_;  // buffer in which a data block is encoded before it is compressed
  WarmBlocks warm_blocks_;
  // The number of entries in the current block that were read from cached blocks, minus the number
  // of other entries. If this balance is positive when the block is finished, the builder keeps a
  // copy of the block for the block cache.
  int warm_balance_ = 0;
  ValueCount references_;
  std::uint32_t features_ = 0;  // the incompatible feature bits that the entries need
  Status status_;
};

}  // namespace beachdb
