#include "read/deleted_ranges.h"

#include <algorithm>
#include <iterator>

#include "base/epoch.h"
#include "base/try.h"

namespace beachdb {

std::unique_ptr<DeletedRanges> DeletedRanges::Open(const ReadState& state, Seqno snapshot,
                                                   Of what) {
  std::unique_ptr<DeletedRanges> all;
  const auto made = [&]() -> DeletedRanges& {
    if (all == nullptr) all.reset(new DeletedRanges(snapshot));
    return *all;
  };
  if (what == Of::kEverything) {
    const auto add = [&](const MemTable& table) {
      if (table.range_tombstones() == 0) [[likely]]
        return;
      const EpochGuard guard;
      // ranges() can still be null while a writer is inserting the memtable's first range
      // tombstone. It is safe to ignore that tombstone, because no snapshot can see it yet.
      if (const RangeSet* ranges = table.ranges()) made().memory_.push_back({.ranges = *ranges});
    };
    add(*state.active);
    for (const MemTableRef& table : state.waiting) add(*table);
  }
  if (!state.has_ranges) [[likely]]
    return all;
  for (std::size_t level = 0; level < state.with_ranges.size(); ++level) {
    const std::span<const TableRef> tables(state.with_ranges[level]);
    // Level 0 tables overlap each other, so each one gets its own Run. The tables of a deeper level
    // share one Run.
    const std::size_t step = level == 0 ? 1 : std::max<std::size_t>(tables.size(), 1);
    for (std::size_t i = 0; i < tables.size(); i += step) {
      made().runs_.push_back({.tables = tables.subspan(i, step), .table = {}, .gap_begin = {}});
    }
  }
  return all;
}

void DeletedRanges::Find(std::string_view key) {
  status_ = OkStatus();
  RangeStretch here;
  for (Memory& memory : memory_) {
    if (!memory.here.Holds(key)) memory.here = memory.ranges.Around(key, snapshot_);
    here.Narrow(memory.here);
  }
  for (Run& run : runs_) {
    if (!run.here.Holds(key)) {
      status_ = Ask(run, key);
      if (!status_.ok()) {
        run.here = here_ = kNowhere;
        here_.seqno = ~Seqno{0};
        return;
      }
    }
    here.Narrow(run.here);
  }
  here_ = here;
}

Status DeletedRanges::Ask(Run& run, std::string_view key) const {
  const auto table =
      std::partition_point(run.tables.begin(), run.tables.end(),
                           [&](const TableRef& t) { return t->file().largest < key; });
  if (table == run.tables.end() || key < (*table)->file().smallest) {
    run.here = {};
    if (table != run.tables.end()) run.here.end = (*table)->file().smallest;
    if (table != run.tables.begin()) {
      run.gap_begin = KeySuccessor((*std::prev(table))->file().largest);
      run.here.begin = run.gap_begin;
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(run.table, memory_only_ ? (*table)->TakeIfOpen() : (*table)->Open());
  run.here = run.table->ranges().Around(key, snapshot_);
  // Narrow the cached key interval (run.here) so that it excludes the key ranges of the
  // neighbouring tables. The interval was computed from this table's range tombstones only, and the
  // neighbouring tables have their own.
  run.here.begin = std::max(run.here.begin, std::string_view((*table)->file().smallest));
  if (const auto next = std::next(table); next != run.tables.end()) {
    const std::string_view begin = (*next)->file().smallest;
    if (run.here.end.empty() || begin < run.here.end) run.here.end = begin;
  }
  return OkStatus();
}

}  // namespace beachdb
