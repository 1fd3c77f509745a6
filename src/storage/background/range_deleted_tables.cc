#include "background/range_deleted_tables.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/epoch.h"
#include "memtable/range_set.h"
#include "read/deleted_ranges.h"

namespace beachdb {
namespace {

// A table is skipped if range deletes split its key range into more than this many intervals. With
// so many intervals, the individual range deletes must be small, so ordinary compactions are left
// to clean up the table.
constexpr int kStretchesMax = 1024;

bool IsHalf(std::uint64_t bytes, const FileMetadata& file) { return bytes >= file.weight() / 2; }

// Estimates the weight of the keys in [begin, end). It assumes that references are spread evenly.
std::uint64_t WeightBetween(const Table& table, const FileMetadata& file, std::string_view begin,
                            std::string_view end) {
  const std::uint64_t bytes = table.BytesBetween(begin, end);
  const double share = static_cast<double>(bytes) / static_cast<double>(file.size);
  return bytes + static_cast<std::uint64_t>(share * static_cast<double>(file.references.bytes));
}

// Describes the part of one table that range deletes hide.
struct Part {
  std::vector<DeletedRange> ranges;
  std::uint64_t bytes = 0;  // the estimated size of the hidden data
  bool all = false;
};

class Finder {
 public:
  Finder(const ReadState& state, const std::vector<Seqno>& snapshots)
      : state_(state),
        snapshots_(snapshots),
        deleted_(DeletedRanges::Open(state, kMaxSeqno, DeletedRanges::Of::kTables)) {}

  RangeDeletedTables Find() {
    if (deleted_ == nullptr) return {};
    for (std::size_t level = 0; level < state_.levels.size(); ++level) {
      for (const TableRef& slot : state_.levels[level].tables()) {
        Look(static_cast<int>(level), *slot);
      }
    }
    return std::move(found_);
  }

 private:
  void Look(int level, TableSlot& slot) {
    const FileMetadata& file = slot.file();
    TableSlot::RangeDeleteStats& stats = slot.range_delete_stats();
    const bool known = stats.known.exchange(true, std::memory_order_relaxed);
    if (known && !IsHalf(stats.deleted_bytes.load(std::memory_order_relaxed), file)) return;
    Part part = DeletedOf(*deleted_, slot);
    stats.deleted_bytes.store(part.bytes, std::memory_order_relaxed);
    // If some range deletes could not be read, the estimate of the table's deleted bytes is
    // incomplete. Mark the estimate as unknown, so that the next search examines the table again.
    if (!deleted_->status().ok()) stats.known.store(false, std::memory_order_relaxed);
    if (!IsHalf(part.bytes, file)) return;
    if (!snapshots_.empty()) {
      part = DeletedForAll(slot);
      if (!IsHalf(part.bytes, file)) return;
    }
    RangeDeletedTable range_deleted{.level = level, .file = slot.file_ref(), .deleted = {}};
    if (part.all) {
      found_.gone.push_back(std::move(range_deleted));
    } else {
      range_deleted.deleted = std::move(part.ranges);
      found_.range_deleted.push_back(std::move(range_deleted));
    }
  }

  // Returns the part of the table that range deletes hide from every snapshot. A range delete does
  // not count if a snapshot was taken between the write of the data and the delete. That snapshot
  // still sees the data (see compaction/snapshot_stripes.h).
  Part DeletedForAll(TableSlot& slot) {
    const FileMetadata& file = slot.file();
    const auto next = std::lower_bound(snapshots_.begin(), snapshots_.end(), file.smallest_seqno);
    if (next == snapshots_.end()) return DeletedOf(*deleted_, slot);
    Part part;
    if (*next >= file.largest_seqno) {
      std::unique_ptr<DeletedRanges>& deleted = deleted_at_[*next];
      if (deleted == nullptr) {
        deleted = DeletedRanges::Open(state_, *next, DeletedRanges::Of::kTables);
      }
      part = DeletedOf(*deleted, slot);
    }
    if (!IsHalf(part.bytes, file)) found_.held_by = std::max(found_.held_by, *next);
    return part;
  }

  // Returns the part of the table that range deletes cover. A range delete counts only if it is
  // newer than every entry in the table.
  static Part DeletedOf(DeletedRanges& deleted, TableSlot& slot) {
    const FileMetadata& file = slot.file();
    const Seqno purged_seqno =
        slot.range_delete_stats().purged_seqno.load(std::memory_order_relaxed);
    Part part;
    part.all = true;
    std::string key = file.smallest;
    for (int stretches = 0;; ++stretches) {
      const Seqno seqno = deleted.At(key);
      if (!deleted.status().ok() || stretches == kStretchesMax) return {};
      const RangeStretch& here = deleted.here();
      const bool last = here.end.empty() || here.end > file.largest;
      std::string end(here.end.empty() ? KeySuccessor(file.largest) : here.end);
      if (seqno <= file.largest_seqno) {
        part.all = false;
      } else if (seqno <= purged_seqno) {
        // An earlier rewrite has already removed the keys in this interval.
      } else if (!part.ranges.empty() && part.ranges.back().end == key &&
                 part.ranges.back().seqno == seqno) {
        part.ranges.back().end = end;
      } else {
        part.ranges.push_back({.begin = key, .end = end, .seqno = seqno});
      }
      if (last) break;
      key = std::move(end);
    }
    if (part.all) {
      part.bytes = file.weight();
    } else if (!part.ranges.empty()) {
      const auto table = slot.Open();
      if (!table.ok()) return {};
      for (const DeletedRange& range : part.ranges) {
        part.bytes += WeightBetween(**table, file, range.begin, range.end);
      }
    }
    return part;
  }

  const ReadState& state_;
  const std::vector<Seqno>& snapshots_;
  const std::unique_ptr<DeletedRanges> deleted_;  // all range deletes, ignoring snapshots
  // For each snapshot's seqno, the range deletes that the snapshot sees.
  std::map<Seqno, std::unique_ptr<DeletedRanges>> deleted_at_;
  RangeDeletedTables found_;
};

// Returns true if one of the range deletes overlaps the key range of the table.
bool Touches(const RangeSet& ranges, const FileMetadata& file) {
  const RangeStretch first = ranges.Around(file.smallest, kMaxSeqno);
  // `first` is the key interval that contains the table's smallest key, and its seqno is 0 if no
  // range delete covers it. In that case the next range delete begins at first.end, so check
  // whether first.end is within the table's key range.
  return first.seqno > 0 || (!first.end.empty() && first.end <= file.largest);
}

}  // namespace

std::uint64_t CountDeleted(const ReadState& state, std::string_view begin, std::string_view end) {
  std::uint64_t counted = 0;
  const auto count = [&](TableSlot& slot) {
    const FileMetadata& file = slot.file();
    if (file.largest < begin || end <= file.smallest) return;
    std::uint64_t bytes = file.weight();
    if (file.smallest < begin || end <= file.largest) {
      const Table* table = slot.Pinned();
      bytes = table != nullptr ? WeightBetween(*table, file, begin, end) : bytes / 2;
    }
    std::atomic<std::uint64_t>& deleted = slot.range_delete_stats().deleted_bytes;
    const std::uint64_t before = deleted.load(std::memory_order_relaxed);
    const std::uint64_t after = std::min(before + bytes, std::max(before, file.weight()));
    deleted.store(after, std::memory_order_relaxed);
    counted += after - before;
  };
  for (const TableRef& run : state.levels[0].tables()) count(*run);
  for (std::size_t level = 1; level < state.levels.size(); ++level) {
    const std::vector<TableRef>& tables = state.levels[level].tables();
    if (tables.empty()) continue;
    std::size_t i = state.levels[level].FirstReaching(begin, 0, tables.size());
    for (; i < tables.size() && tables[i]->file().smallest < end; ++i) count(*tables[i]);
  }
  return counted;
}

RangeDeletedTables FindRangeDeleted(const ReadState& state, const std::vector<Seqno>& snapshots) {
  return Finder(state, snapshots).Find();
}

void LookAgainLater(const ReadState& seen, const ReadState& now) {
  // If the active memtable has been replaced since the search, a memtable may have been flushed
  // whose range deletes this function cannot see. In that case all tables must be examined again.
  const bool all = now.active != seen.active;
  std::vector<RangeSet> in_memory;
  const auto add = [&](const MemTable& table) {
    const EpochGuard guard;
    if (const RangeSet* ranges = table.range_tombstones() > 0 ? table.ranges() : nullptr) {
      in_memory.push_back(*ranges);
    }
  };
  add(*seen.active);
  for (const MemTableRef& table : seen.waiting) add(*table);
  if (!all && in_memory.empty()) return;
  for (const LevelView& level : seen.levels) {
    for (const TableRef& slot : level.tables()) {
      const auto touches = [&](const RangeSet& ranges) { return Touches(ranges, slot->file()); };
      if (all || std::any_of(in_memory.begin(), in_memory.end(), touches)) {
        slot->range_delete_stats().known.store(false, std::memory_order_relaxed);
      }
    }
  }
}

}  // namespace beachdb
