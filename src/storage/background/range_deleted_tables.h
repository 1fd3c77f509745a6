// Finds tables in which range deletes hide at least half of the data from every reader.
//
// A DeleteRange is a single record, and it frees no space until compactions have carried it down to
// the tables that it covers. To free the space sooner, the writer estimates how many bytes it
// deletes from each table (CountDeleted). The estimate uses only key ranges and indexes, and takes
// microseconds. Once the range tombstone is flushed, a background job examines the tables that have
// lost at least half of their bytes (FindRangeDeleted). It drops fully hidden tables without
// reading them, and rewrites the others within their level.
//
// Data that is hidden from every reader stays hidden, because new snapshots are newer than the
// range delete. A result therefore remains valid for the life of the table, however the tree
// changes.
//
// FindRangeDeleted recomputes the estimate of each table that it examines, but it ignores range
// deletes that are still in memtables. LookAgainLater marks the tables under such deletes, so that
// they are examined again after the flush.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "compaction/compaction_picker.h"
#include "kv/internal_key.h"
#include "tree/read_state.h"

namespace beachdb {

// Returns an estimate of the table bytes that deleting [begin, end) hides, and adds it to the
// statistics of each table. The total counted for a table never exceeds its size, however often its
// keys are deleted.
// REQUIRES: the caller holds an EpochGuard.
std::uint64_t CountDeleted(const ReadState& state, std::string_view begin, std::string_view end);

struct RangeDeletedTable {
  int level = 0;
  FileRef file;
  std::vector<DeletedRange> deleted;  // the hidden ranges; empty if the whole table is hidden
};

struct RangeDeletedTables {
  std::vector<RangeDeletedTable> gone;           // tables that are hidden completely
  std::vector<RangeDeletedTable> range_deleted;  // tables that are at least half hidden
  // This is the newest snapshot that keeps a further table from being listed, or 0 if there is
  // none. Another search is useful after a snapshot up to this seqno is released.
  Seqno held_by = 0;
};
// Returns the tables to drop or rewrite. Only range deletes that are stored in tables count.
// `snapshots` must hold the live snapshots in ascending order, and must be read after `state`.
RangeDeletedTables FindRangeDeleted(const ReadState& state, const std::vector<Seqno>& snapshots);

// Marks the tables that may be covered by range deletes that FindRangeDeleted did not see, so that
// the next search examines them again. `seen` is the state that was searched, and `now` is the
// current state.
void LookAgainLater(const ReadState& seen, const ReadState& now);

}  // namespace beachdb
