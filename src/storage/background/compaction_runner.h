// Carries out compaction plans, and installs their results. It measures their throughput and the
// progress of a compaction of level 0, which the write stall needs.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <vector>

#include "background/cache_warmer.h"
#include "background/job_context.h"
#include "background/job_throughput.h"
#include "background/value_gc.h"
#include "background/write_stall.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "compaction/job_progress.h"

namespace beachdb {

class CompactionRunner {
 public:
  CompactionRunner(JobContext& jobs, const CacheWarmer& warmer, ValueGc& value_gc)
      : jobs_(jobs), warmer_(warmer), value_gc_(value_gc) {}

  // Runs `plan` on the calling thread. After an error, the set of tables is unchanged. If memory
  // runs out, the database becomes read-only.
  // REQUIRES: the plan's tables are marked as busy, and the caller holds no lock.
  Status Run(const CompactionPlan& plan);
  // Sets the fields of `pressure` that describe the speed and progress of compactions.
  void ReportPressure(WritePressure& pressure) const;

 private:
  Status RunWork(const CompactionPlan& plan);
  Status MoveFiles(const CompactionPlan& plan);
  Status DropFiles(const CompactionPlan& plan);
  Status ExamineFile(const CompactionPlan& plan);
  Status Merge(const CompactionPlan& plan);
  Status CollectGarbage(const CompactionPlan& plan);
  // Marks each table in `outputs` as already free of the keys that the range deletes in
  // `plan.deleted` cover. The marks are stored in the tables' cache entries (TableSlot). Returns
  // those entries, which the caller must keep alive until the tables are added to the tree.
  std::vector<TableRef> MarkRangesPurged(const CompactionPlan& plan,
                                         const std::vector<FileMetadata>& outputs);

  JobContext& jobs_;
  const CacheWarmer& warmer_;
  ValueGc& value_gc_;
  // The progress of the compaction from level 0 into a deeper level, of which at most one runs, and
  // the number of level 0 tables that it reads.
  JobProgress level0_merge_;
  std::atomic<int> level0_merge_runs_{0};
  JobThroughput throughput_;  // of merges into a deeper level, and of garbage collections
};

}  // namespace beachdb
