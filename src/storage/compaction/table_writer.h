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
#include "sstable/table_builder.h"

namespace beachdb {

// Says where and how output tables are written. Each database has one, which its jobs share.
struct OutputContext {
  FileSystem& fs;
  Clock& clock;
  std::string directory;
  DatabaseId database;
  IoMode io = IoMode::kDirect;
  std::function<std::uint64_t()> new_file_number;  // must be thread-safe
  // The database's block cache, for warm blocks (sstable/warm_blocks.h). If it is nullptr, none are
  // kept.
  BlockCache* cache = nullptr;
  JobProgress* progress = nullptr;  // jobs report their progress here; may be nullptr
  // Soon after this becomes true, jobs remove their output files and return kShutDown.
  const std::atomic<bool>& stop;
};

struct JobResult {
  std::vector<FileMetadata> outputs;  // in key order; the files and their names are durable
  std::vector<WarmBlocks> warm;       // one for each output
  std::uint64_t bytes_read = 0;       // total size of the input tables that were read
  std::uint64_t bytes_written = 0;
  std::uint64_t entries_in = 0;
  std::uint64_t entries_dropped = 0;
  std::uint64_t tombstones_dropped = 0;  // included in entries_dropped
};

// Returns the manifest's metadata for a table, given the summary from building it or from reading
// all of it.
FileMetadata MetadataOf(std::uint64_t number, TableSummary summary);

// The rules for splitting a job's output into files.
struct TableCuts {
  // A table is finished at this size. It may be finished somewhat earlier at the end of a
  // grandparent file.
  std::uint64_t table_size = UINT64_MAX;
  // The files in the level below the output level, in key order. A table is finished early if it
  // overlaps more than ten times table_size of them, so that its later compaction does not become
  // huge.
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

  // Sets the range tombstones, in stored order. Call it before the first Add. Each table gets the
  // parts of the ranges that are after the previous table, up to its own last key, and the last
  // table gets all the rest. The tables therefore stay disjoint, and the gaps between them stay
  // covered.
  //
  // `reach` is the largest key of all input files, or empty if there are none. It keeps the last
  // table from overlapping its neighbour. A range that was split at an input's last key ends just
  // after that key, even once the key itself is dropped. Only `reach` then shows that the range
  // covers nothing beyond that key, where the next table may begin.
  void SetRanges(std::vector<RangeTombstone> ranges, std::string reach = {}) {
    ranges_ = std::move(ranges);
    reach_ = std::move(reach);
    deleted_ = RangeCover(ranges_);
  }

  // Adds an entry. See TableBuilder::Add for `warm`.
  // REQUIRES: the entry sorts after all earlier entries in internal key order.
  Status Add(std::string_view user_key, std::uint64_t trailer, std::string_view value,
             bool warm = false);

  // Finishes the last table, syncs the directory, and returns the metadata of all tables. Without
  // entries and ranges, it returns no tables.
  Result<std::vector<FileMetadata>> Finish();
  // Returns the warm blocks of each table. Call it after Finish.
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

  std::optional<TableBuilder> builder_;  // writes the file numbers_.back()
  // Once the table is full, this is the user key after which to finish it. Until then it is empty.
  std::string full_after_;
  std::size_t next_grandparent_ = 0;     // first grandparent that does not end before the last key
  std::uint64_t grandparent_bytes_ = 0;  // size of the grandparents that this table has passed
  unsigned adds_ = 0;

  std::vector<RangeTombstone> ranges_;
  std::string reach_;                // largest key that the ranges may cover; empty if unknown
  RangeCover deleted_;               // the union of ranges_, for lookups
  std::uint64_t range_deleted_ = 0;  // entries of the current table that the ranges cover
  std::string ranges_from_;          // the ranges before this key are in finished tables
  std::string last_key_;

  std::vector<std::uint64_t> numbers_;  // numbers of all files created
  std::vector<FileMetadata> finished_;
  std::vector<WarmBlocks> warm_;
  bool kept_ = false;
};

}  // namespace beachdb
