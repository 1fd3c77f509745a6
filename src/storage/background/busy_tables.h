// Tracks the tables and key ranges that running compactions use, and the key ranges that manual
// compactions are waiting for. It upholds invariants 2, 4 and 5 in background.h.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <set>
#include <string>
#include <vector>

#include "compaction/compaction_picker.h"
#include "manifest/version.h"

namespace beachdb {

class BusyTables {
  // Describes the levels and the key range that a compaction reads. All output tables of the
  // compaction stay within those levels and that key range.
  struct Extent {
    // The file number of the compaction's first input table, or 0 if this Extent describes no
    // compaction. Two running compactions never share an input table.
    std::uint64_t first_input = 0;
    int input_level = 0;
    int output_level = 0;
    std::string smallest;
    std::string largest;
  };

 public:
  // Identifies a manual compaction that waits for its next step.
  using Waiter = std::list<Extent>::iterator;

  // Marks the tables of `plan` as busy. REQUIRES: none of them is busy.
  void Add(const CompactionPlan& plan);
  // Undoes Add, even if Add ran out of memory.
  void Remove(const CompactionPlan& plan);
  // Returns the file numbers of the input tables of all running compactions.
  const std::set<std::uint64_t>& numbers() const { return numbers_; }

  Waiter AddWaiter() { return awaited_.insert(awaited_.end(), Extent{}); }
  // Records that `waiter` now waits for the levels and the key range of `plan`.
  static void Await(Waiter waiter, const CompactionPlan& plan) { *waiter = ExtentOf(plan); }
  void RemoveWaiter(Waiter waiter) { awaited_.erase(waiter); }
  // Returns true if `plan` overlaps the levels and keys that a manual compaction is waiting for.
  bool IsAwaited(const CompactionPlan& plan) const;

  // Returns the deepest level in which an ingested `table` can be placed, or 0 if no level
  // qualifies. The table must overlap no table in that level or above it, and no running compaction
  // may be writing an overlapping key range to that level.
  int LevelFor(const Version& version, const FileMetadata& table) const;

 private:
  static Extent ExtentOf(const CompactionPlan& plan);

  std::set<std::uint64_t> numbers_;
  std::vector<Extent> writing_;
  std::list<Extent> awaited_;
};

}  // namespace beachdb
