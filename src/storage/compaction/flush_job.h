// Flushes a memtable to one table in level 0, and its large values to value tables.
//
// The entries come from an EntryStream, because this layer does not depend on memtables. The flush
// drops versions that no snapshot can see, and keeps tombstones. compaction_iterator.h says when
// the caller must take the list of snapshots.
//
// A memtable of any size becomes a single file, because a sorted run in level 0 must be one file.
// If `output` has a block cache, the new blocks are kept for that cache as far as they fit
// (sstable/warm_blocks.h), so that reads of the flushed data can still be served from memory.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/try.h"
#include "compaction/compaction_iterator.h"
#include "compaction/separating_writer.h"

namespace beachdb {

// Writes `entries` and the range tombstones in `ranges` to a table, and returns its metadata.
// `snapshots` lists the live snapshots in ascending order. `log_numbers` names the WAL files that
// the data came from, for the table's properties. Empty input produces no table. After an error, no
// file is left behind.
template <EntryStream Entries>
Result<JobResult> RunFlush(OutputContext& output, const TableOptions& options, Entries& entries,
                           const std::vector<RangeTombstone>& ranges, std::vector<Seqno> snapshots,
                           std::uint64_t job_id, std::vector<std::uint64_t> log_numbers) {
  const TableJob job{.origin = TableOrigin::kFlush,
                     .id = job_id,
                     .output_level = 0,
                     .inputs = std::move(log_numbers)};
  SeparatingWriter writer(output, options, job, TableCuts{});
  RangeStripes stripes(SnapshotStripes(snapshots), ranges);
  writer.SetRanges(stripes.Remaining(nullptr));
  CompactionIterator<Entries> survivors(entries, std::move(snapshots), nullptr, &stripes);
  for (survivors.SeekToFirst(); survivors.Valid(); survivors.Next()) {
    RETURN_IF_ERROR(writer.Add(survivors.user_key(), survivors.trailer(), survivors.value(), true));
    if (output.progress != nullptr) output.progress->Take(survivors.counts().entries_in);
  }
  RETURN_IF_ERROR(survivors.status());
  JobResult result;
  RETURN_IF_ERROR(writer.Finish(result));
  result.entries_in = survivors.counts().entries_in;
  result.entries_dropped = survivors.counts().dropped();
  result.tombstones_dropped = survivors.counts().tombstones_done;
  return result;
}

}  // namespace beachdb
