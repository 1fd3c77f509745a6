// Plans the removal of range-deleted data. A search (range_deleted_tables.h) selects the tables,
// and the CompactionScheduler asks for their plans. A table whose keys are all deleted is dropped,
// which needs only a manifest edit and therefore works on a full disk. A table that is at least
// half deleted is rewritten.
//
// Thread safety: thread-safe, but only one thread at a time may call Search.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "background/job_context.h"
#include "background/range_deleted_tables.h"
#include "base/mutex.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

class RangeSweeper {
 public:
  explicit RangeSweeper(JobContext& jobs) : jobs_(jobs) {}

  // Makes a search due if a table of the new `version` holds range tombstones.
  void NoteVersion(const Version& version);
  // Makes a search due and returns true if the released `snapshot` may have kept the latest search
  // from selecting a table.
  bool NoteReleased(Seqno snapshot);
  bool search_due() const { return search_due_.load(); }
  // Selects the tables to drop and to rewrite. This may read the indexes of tables.
  void Search() EXCLUDES(mu_);

  // Returns a plan that drops the selected tables of one level, or nullopt. The plan includes no
  // table of `busy`. A table stays selected until it has left its level.
  std::optional<CompactionPlan> PickDrop(const std::set<std::uint64_t>& busy) EXCLUDES(mu_);
  // Returns a plan that rewrites one table within its level, or nullopt. A table that is returned
  // or busy stays unselected until the next search.
  std::optional<CompactionPlan> PickRewrite(const std::set<std::uint64_t>& busy) EXCLUDES(mu_);

 private:
  JobContext& jobs_;
  std::atomic<bool> search_due_{false};
  std::atomic<Seqno> held_by_{0};  // RangeDeletedTables::held_by of the latest search

  Mutex mu_;
  std::vector<RangeDeletedTable> to_drop_ GUARDED_BY(mu_);
  std::vector<RangeDeletedTable> to_rewrite_ GUARDED_BY(mu_);
};

}  // namespace beachdb
