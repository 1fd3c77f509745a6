// Decides which compaction runs next, and runs it on a compaction thread. The candidates come from
// the CompactionPicker, the RangeSweeper, the SpaceReclaimer and ValueGc. The scheduler also admits
// the other changes to the levels, which are manual compactions and ingested tables.
//
// Thread safety: thread-safe. Public functions that end in "Locked" take JobContext::mu.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <new>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "background/cache_warmer.h"
#include "background/compaction_runner.h"
#include "background/failed_tables.h"
#include "background/job_context.h"
#include "background/range_sweeper.h"
#include "background/space_reclaimer.h"
#include "background/value_gc.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "manifest/version.h"

namespace beachdb {

// Tracks the tables and key ranges that running compactions use, and the key ranges that manual
// compactions are waiting for. It upholds invariants 2, 4 and 5 in background.h.
//
// Thread safety: not thread-safe.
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

class CompactionScheduler {
 public:
  // Returns the next step of a manual compaction, given the tables that running compactions use.
  // The function is called with JobContext::mu held.
  using StepPicker =
      std::function<RangeStep(CompactionPicker& picker, const std::set<std::uint64_t>& busy)>;

  // Keeps automatic compactions from taking disk space for its lifetime. The constructor waits
  // until the running compactions have ended.
  class Suspension {
   public:
    explicit Suspension(CompactionScheduler& scheduler) : scheduler_(scheduler) {
      scheduler_.BeginSuspension();
    }
    ~Suspension() { scheduler_.EndSuspension(); }
    Suspension(const Suspension&) = delete;
    Suspension& operator=(const Suspension&) = delete;

   private:
    CompactionScheduler& scheduler_;
  };

  CompactionScheduler(JobContext& jobs, CompactionRunner& runner, RangeSweeper& sweeper,
                      SpaceReclaimer& space, const ValueGc& value_gc, CacheWarmer& warmer)
      : jobs_(jobs),
        runner_(runner),
        sweeper_(sweeper),
        space_(space),
        value_gc_(value_gc),
        warmer_(warmer),
        picker_(jobs.limits) {}

  // Starts the compactions that are due, as far as threads are free.
  void ScheduleLocked(const Mutex& mu) REQUIRES(mu);
  // Returns true if a compaction is queued or running. Manual compactions count too.
  bool IsRunningLocked(const Mutex& mu) const REQUIRES(mu);
  // Returns the error of a failed compaction, unless a job runs that has not failed before.
  Status StuckErrorLocked(const Mutex& mu) const REQUIRES(mu);
  // Keeps new automatic compactions from starting until ResumeLocked is called.
  void PauseLocked(const Mutex& mu) REQUIRES(mu);
  void ResumeLocked(const Mutex& mu) REQUIRES(mu);
  bool IsPausedLocked(const Mutex& mu) const REQUIRES(mu);

  // Lets level 0 be compacted early, because writes have paused.
  void UseIdleTime();
  // Returns true if UseIdleTime would compact level 0.
  bool HasIdleCompaction();

  // Waits until no other compaction uses the inputs of the next step of a manual compaction, and
  // runs that step on the calling thread. Returns its plan, or nullopt if no work is left.
  Result<std::optional<CompactionPlan>> RunStep(const StepPicker& pick);
  // Runs `plan` on the calling thread once no other compaction runs. Does nothing if an input has
  // been replaced meanwhile. REQUIRES: the plan's output stays in the level of its inputs.
  Status RunAlone(const CompactionPlan& plan);
  // Implements Background::InstallTables.
  Status InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno);

 private:
  using Plan = std::optional<CompactionPlan>;
  using Tables = std::set<std::uint64_t>;

  // Runs `step`. If `step` runs out of memory, the database becomes read-only.
  template <typename Step>
  void SurviveLocked(Step step) REQUIRES(jobs_.mu) {
    try {
      step();
    } catch (const std::bad_alloc&) {
      jobs_.health.PoisonOutOfMemoryLocked(jobs_.mu);
    }
  }
  FailedTables::Time Now() const;
  Plan PickInTurnLocked(FailedTables::Time now) REQUIRES(jobs_.mu);
  // Returns the most urgent plan that uses no table that is busy or `set_aside`. The jobs that
  // would be picked again at once after a failure also avoid the `yielding` tables.
  Plan PickLocked(const Tables& set_aside, const Tables& yielding) REQUIRES(jobs_.mu);
  void NoteNothingDueLocked(FailedTables::Time now) REQUIRES(jobs_.mu);
  void StartLocked(const CompactionPlan& plan) REQUIRES(jobs_.mu);
  void CompactTask(const CompactionPlan& plan, bool is_retry);
  // Searches for range-deleted tables, and drops them at once. Closing the database waits for this
  // task, so a range delete frees its space even if the database is closed right after it.
  void SweepTask();
  // Drops the selected tables of one level. Returns false if there are none, or if that failed.
  bool DropSweptTables();
  // Releases the tables of an automatic compaction, and records its result. After a failure, this
  // may unlock the mutex and pause.
  void RecordLocked(const CompactionPlan& plan, const Status& outcome) REQUIRES(jobs_.mu);
  // Ends a job that counts in running_. Once the caller unlocks, this object may be destroyed.
  void FinishLocked() REQUIRES(jobs_.mu);
  void BeginSuspension() EXCLUDES(jobs_.mu);
  void EndSuspension() EXCLUDES(jobs_.mu);
  Result<Plan> AwaitStep(const StepPicker& pick);
  Result<Plan> AwaitStepLocked(const StepPicker& pick, BusyTables::Waiter waiter)
      REQUIRES(jobs_.mu);

  JobContext& jobs_;
  CompactionRunner& runner_;
  RangeSweeper& sweeper_;
  SpaceReclaimer& space_;
  const ValueGc& value_gc_;
  CacheWarmer& warmer_;

  CompactionPicker picker_ GUARDED_BY(jobs_.mu);
  BusyTables busy_ GUARDED_BY(jobs_.mu);
  FailedTables failed_ GUARDED_BY(jobs_.mu);
  // The number of queued and running jobs, including manual compactions and SweepTask.
  int running_ GUARDED_BY(jobs_.mu) = 0;
  // The number of those jobs that repeat a failed job, or that pause after their failure.
  int retrying_ GUARDED_BY(jobs_.mu) = 0;
  // The number of InstallTables calls in progress. No compaction starts while it is above 0.
  int installing_ GUARDED_BY(jobs_.mu) = 0;
  int suspensions_ GUARDED_BY(jobs_.mu) = 0;
  bool sweeping_ GUARDED_BY(jobs_.mu) = false;
  bool paused_ GUARDED_BY(jobs_.mu) = false;
  // True if the latest automatic compaction failed because the disk was full.
  bool lacked_space_ GUARDED_BY(jobs_.mu) = false;
  // True if level 0 may be compacted early because writes have paused. A failed compaction clears
  // the flag until the next pause, because an early compaction is not worth retrying.
  bool idle_compactions_ GUARDED_BY(jobs_.mu) = false;
};

}  // namespace beachdb
