// Finds tables in which range deletes hide at least half of the data from every reader.
//
// A DeleteRange is a single record, and it frees no space until compactions have carried it down to
// the tables that it covers. To free the space sooner, the writer estimates how many bytes it
// deletes from each table (CountDeleted). The estimate uses only key ranges and indexes, and takes
// microseconds. Once the range tombstone is flushed, a background job examines the tables that have
// lost at least half of their bytes (FindRangeDeleted). It drops fully hidden tables without
// reading them, and rewrites the others within their level.
//
// A result of FindRangeDeleted remains valid for the life of the table, however the tree changes.
// Data that is hidden from every current reader is also hidden from future readers, because every
// new snapshot is newer than the range delete.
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

// Estimates how many bytes a range delete of [begin, end) hides in each table, and adds the
// estimate to that table's statistics. Returns the sum over all tables. The deleted bytes counted
// for a table never exceed the table's size, even if the same keys are deleted repeatedly.
// REQUIRES: the caller holds an EpochGuard.
std::uint64_t CountDeleted(const ReadState& state, std::string_view begin, std::string_view end);

struct RangeDeletedTable {
  int level = 0;
  FileRef file;
  // The key ranges to remove from the table. The list is empty if the whole table is deleted.
  std::vector<DeletedRange> deleted;
};

struct RangeDeletedTables {
  std::vector<RangeDeletedTable> gone;           // tables whose keys are all deleted
  std::vector<RangeDeletedTable> range_deleted;  // tables that are at least half deleted
  // The seqno of the newest snapshot that prevents a table from being dropped or rewritten, because
  // the snapshot still sees the table's deleted data. The value is 0 if there is no such snapshot.
  // The search is worth repeating when a snapshot with this or a lower seqno is released.
  Seqno held_by = 0;
};
// Returns the tables that range deletes have made worth dropping or rewriting. Range deletes that
// are still in memtables are ignored. `snapshots` must hold the seqnos of the live snapshots in
// ascending order, and the caller must obtain that list after it has obtained `state`.
RangeDeletedTables FindRangeDeleted(const ReadState& state, const std::vector<Seqno>& snapshots);

// Marks tables to be examined again by the next call to FindRangeDeleted. A table is marked if a
// range delete that the previous call did not see may cover it. `seen` is the state that the
// previous call searched, and `now` is the current state.
void LookAgainLater(const ReadState& seen, const ReadState& now);

}  // namespace beachdb
