// Writes sorted entries to table files. Flush jobs and compaction jobs share this code.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "compaction/job_progress.h"
#include "format/file_header.h"
#include "io/clock.h"
#include "io/file_system.h"
#include "kv/range_cover.h"
#include "manifest/file_metadata.h"
#include "manifest/value_table.h"
#include "sstable/table_builder.h"

namespace beachdb {

// Says which values a job moves into value tables (separating_writer.h). By default it moves none.
struct Separation {
  std::size_t value_bytes_min = SIZE_MAX;  // values of at least this size count as large
  // The job leaves its first large values in the tree, up to this many bytes. A job with few large
  // values therefore creates no value table.
  std::uint64_t inline_bytes = 0;
  std::uint64_t table_size = UINT64_MAX;
  Compression compression = Compression::kNone;
  IoMode io = IoMode::kDirect;
};

// Says where and how output tables are written. All jobs of a database share one OutputContext.
struct OutputContext {
  FileSystem& fs;
  Clock& clock;
  std::string directory;
  DatabaseId database;
  IoMode io = IoMode::kDirect;
  std::function<std::uint64_t()> new_file_number;  // must be thread-safe
  // The database's block cache. If a job's input data was cached, the job puts the corresponding
  // output blocks into this cache too (sstable/warm_blocks.h). If the pointer is nullptr, no output
  // blocks are cached.
  BlockCache* cache = nullptr;
  JobProgress* progress = nullptr;  // jobs report their progress here; may be nullptr
  // The shutdown flag. Soon after it becomes true, running jobs remove their output files and
  // return kShutDown.
  const std::atomic<bool>& stop;
  Separation separation = {};
};

struct JobResult {
  std::vector<FileMetadata> outputs;  // the new tables, in key order; already synced to disk
  std::vector<WarmBlocks> warm;       // for each new table, the blocks to put into the block cache
  std::uint64_t bytes_read = 0;       // total size of the input tables that were read
  std::uint64_t bytes_written = 0;
  std::uint64_t entries_in = 0;
  std::uint64_t entries_dropped = 0;
  std::uint64_t tombstones_dropped = 0;       // included in entries_dropped
  std::vector<ValueTable> value_tables = {};  // the new value tables; not part of bytes_written
  std::vector<WarmBlocks> warm_values = {};   // like `warm`, for each new value table
};

// Converts a TableSummary into the metadata that the manifest records for table `number`. The
// summary comes from building the table, or from reading all of it.
FileMetadata MetadataOf(std::uint64_t number, TableSummary summary);

// The rules for splitting a job's output into files.
struct TableCuts {
  // The size in bytes at which the writer finishes a table and starts the next one. A table may be
  // finished somewhat earlier, to align its end with the end of a file in the next deeper level
  // (`grandparents`).
  std::uint64_t table_size = UINT64_MAX;
  // The files in the level below the output level, in key order. The writer finishes a table early
  // once the table overlaps more than 10 * table_size bytes of these files. This keeps the later
  // compaction of that table from becoming huge.
  std::vector<FileRef> grandparents;
};

// Writes sorted entries to as many tables as they need. All versions of a user key go into the same
// table.
//
// Thread safety: not thread-safe.
// Lifetime: `output` must outlive the writer. Unless Finish succeeded, the destructor removes every
// file that the writer created.
// Errors: returns errors from the file system and the TableBuilder, or kShutDown once output.stop
// is true. After an error, the caller may only destroy the writer.
class TableWriter {
 public:
  TableWriter(OutputContext& output, const TableOptions& options, TableJob job, TableCuts cuts);
  ~TableWriter();
  TableWriter(const TableWriter&) = delete;
  TableWriter& operator=(const TableWriter&) = delete;

  // Sets the range tombstones to write, which must be sorted by StoredBefore. Call it before the
  // first Add. The tombstones are split at the table boundaries. Each table gets the parts from the
  // end of the previous table through its own last key, and the last table gets all the rest. The
  // tables therefore do not overlap, and keys that fall between two tables are still deleted.
  //
  // `reach` is the largest key of all input files, or empty if there are no input files. The
  // largest key recorded for the last output table never exceeds `reach`.
  //
  // That limit matters if an earlier job split a range tombstone after some key K. The first part
  // of the tombstone then has the successor of K as its exclusive end. A neighbouring table may
  // begin at exactly that successor, so recording the successor as the largest key would make the
  // two tables overlap. The entry for K may have been dropped by now, so only `reach` tells the
  // writer that the table ends at K.
  void SetRanges(std::vector<RangeTombstone> ranges, std::string reach = {}) {
    ranges_ = std::move(ranges);
    reach_ = std::move(reach);
    deleted_ = RangeCover(ranges_);
  }

  // Adds an entry. `warm` is true if the entry came from memory, which makes its new block a
  // candidate for the block cache (see TableBuilder::Add).
  // REQUIRES: the entry sorts after all earlier entries in internal key order.
  Status Add(std::string_view user_key, std::uint64_t trailer, std::string_view value,
             bool warm = false);

  // Finishes the last table, syncs the directory, and returns the metadata of all tables. The list
  // is empty if the writer received neither entries nor range tombstones.
  Result<std::vector<FileMetadata>> Finish();
  // These two functions do the work of Finish for a caller that syncs the directory itself. Close
  // finishes the last table, and Keep stops the destructor from removing the files.
  Result<std::vector<FileMetadata>> Close();
  void Keep() { kept_ = true; }
  // Returns the number of the table that received the last entry. REQUIRES: an Add has succeeded.
  std::uint64_t number() const { return numbers_.back(); }
  // Returns, for each table, the blocks that were kept to be put into the block cache. Call it
  // after Finish.
  std::vector<WarmBlocks> TakeWarmBlocks() { return std::move(warm_); }

 private:
  Status OpenTable();
  // Says whether a table is the job's last output.
  enum class Place : std::uint8_t { kInside, kLast };
  Status FinishTable(Place place);
  std::vector<RangeTombstone> RangesUpTo(std::string_view bound) const;
  bool PassesGrandparent(std::string_view user_key);
  std::string PathOf(std::uint64_t number) const;

  OutputContext& output_;
  const TableOptions options_;
  const TableJob job_;
  const TableCuts cuts_;

  // The builder of the table that is being written. That table's file number is numbers_.back().
  std::optional<TableBuilder> builder_;
  // The user key at which the current table became full, or empty if it is not full yet. The table
  // is finished once all versions of this key have been added.
  std::string full_after_;
  // The index of the first file in cuts_.grandparents whose largest key is at or after the last key
  // added.
  std::size_t next_grandparent_ = 0;
  // The total size of the files in cuts_.grandparents that end within the current table's key
  // range.
  std::uint64_t grandparent_bytes_ = 0;
  unsigned adds_ = 0;

  std::vector<RangeTombstone> ranges_;
  std::string reach_;   // largest key of the job's input files; empty if unknown
  RangeCover deleted_;  // the union of ranges_, for lookups
  // The number of entries in the current table that the range tombstones in ranges_ delete.
  std::uint64_t range_deleted_ = 0;
  std::string ranges_from_;  // the parts of ranges_ before this key are already written
  std::string last_key_;

  std::vector<std::uint64_t> numbers_;  // numbers of all files created
  std::vector<FileMetadata> finished_;
  std::vector<WarmBlocks> warm_;
  bool kept_ = false;
};

}  // namespace beachdb
