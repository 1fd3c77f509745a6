// Owns the background jobs of a database, connects them, and is their interface to the write path.
//
//   FlushScheduler       flushes memtables
//   CompactionScheduler  chooses the next compaction, which CompactionRunner carries out
//   RangeSweeper         plans the removal of range-deleted data
//   SpaceReclaimer       plans the removal of deleted, overwritten and expired data
//   ValueGc              plans and runs garbage collections of value tables
//   CacheWarmer          decides which tables go into the caches
//   LogPreparer          creates WAL files in advance
//
// Invariants:
//   1. A memtable is flushed only when every write in it is visible to readers. A failed write
//      never becomes visible, so a flush never makes such a write durable.
//   2. A table is an input of at most one running compaction (BusyTables).
//   3. A job uses the list of live snapshots to decide which old versions it may drop. It reads
//      that list after its inputs are fixed, and before it processes its first entry.
//   4. While a compaction runs, no other job adds a table to its key range in its output level.
//   5. If a manual compaction is waiting for a key range, no automatic compaction starts in that
//      range. Continuous writes therefore cannot starve the manual compaction.
//   6. A job that keeps failing pauses between its attempts, and lets the other jobs run
//      (failed_tables.h). A stopped writer waits only for jobs that have not failed before.
//
// Thread safety: thread-safe. JobContext::mu is taken first, then the mutex of at most one other
// class in this layer, and then the locks of the LsmTree. The mutexes of this layer are never held
// during I/O or while user code runs.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "background/cache_warmer.h"
#include "background/compaction_runner.h"
#include "background/compaction_scheduler.h"
#include "background/flush_scheduler.h"
#include "background/job_context.h"
#include "background/log_preparer.h"
#include "background/range_sweeper.h"
#include "background/space_reclaimer.h"
#include "background/value_gc.h"
#include "background/write_stall.h"
#include "beachdb/result.h"

namespace beachdb {

class Background {
 public:
  using RetryPolicy = FlushScheduler::RetryPolicy;

  // `logs` manages the WAL files. It is nullptr if the database has no WAL because the application
  // keeps its own log.
  Background(EngineContext& context, Executor& executor, LsmTree& tree, TableCache& tables,
             LogFiles* logs);
  ~Background();  // REQUIRES: Stop has been called.

  // Schedules all flushes and compactions that are due. Call this at open, after sealing a
  // memtable, and after changing the set of tables.
  void Kick();
  // Tells the scheduler that writes have paused, so that it can compact level 0 and prefetch tables
  // to speed up later reads. Does not wait for that work.
  void UseIdleTime();
  // Returns true if UseIdleTime would compact level 0.
  bool HasIdleCompaction() { return compactions_.HasIdleCompaction(); }
  // Starts a background search for disk space that is taken up by deleted, overwritten or expired
  // values. The idle timer calls this function when a time requested with IdleTimer::RemindIn
  // arrives.
  void CheckSpace() { space_.CheckSpace(); }
  // Returns true if the active memtable should be flushed early so that compactions can free more
  // disk space.
  bool WantsFlush() const { return space_.WantsFlush(); }
  // Creates the next WAL file in advance (see LogPreparer::Schedule). `current` may be nullptr.
  void PrepareLog(std::shared_ptr<LogWriter> current) {
    log_preparer_.Schedule(std::move(current));
  }
  // Records in the manifest, soon, that the writes up to `seqno` are durable.
  void RecordDurable(Seqno seqno) { log_preparer_.RecordDurable(seqno); }
  bool IsPreparingLog() const { return log_preparer_.is_behind(); }

  // Waits until fewer than `count` sealed memtables are waiting to be flushed. Returns an error if
  // a flush fails, or if the database is read-only or closing.
  Status AwaitWaitingBelow(std::size_t count, RetryPolicy retry) {
    return flushes_.AwaitWaitingBelow(count, retry);
  }
  // Waits until `count` memtables have been flushed since the database was opened (see
  // LsmTree::sealed). Returns the same errors as AwaitWaitingBelow.
  Status AwaitFlushed(std::uint64_t count, RetryPolicy retry) {
    return flushes_.AwaitFlushed(count, retry);
  }
  // Waits until a background job ends or fails, for a writer that Delay has stopped. Returns an
  // error at once if the database is read-only, if the latest flush failed, or if the writer needs
  // a compaction and only failed ones are left.
  Status AwaitProgress();
  // Compacts the keys in [from, to] into the deepest level that holds any of them, and returns the
  // first error. A nullptr bound means unbounded. Data that is written during the call may be left
  // uncompacted.
  Status CompactRange(const std::string_view* from, const std::string_view* to);
  // These functions let deletions on a full disk run compactions of their own. See
  // CompactionScheduler::Suspension and CompactionScheduler::RunAlone.
  [[nodiscard]] CompactionScheduler::Suspension SuspendCompactions() {
    return CompactionScheduler::Suspension(compactions_);
  }
  Status CompactAlone(const CompactionPlan& plan) { return compactions_.RunAlone(plan); }
  // Must be called after a snapshot is released. Schedules the removal of data that only this
  // snapshot still needed.
  void NoteReleased(Seqno snapshot);

  // Adds ingested tables to the LSM tree, and returns an error if the manifest edit fails. Each
  // table goes into the deepest level that is still above all existing tables with overlapping
  // keys. `last_seqno` is the largest seqno in the ingested tables.
  // REQUIRES: all memtables are empty, and no flush runs during the call.
  Status InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno) {
    return compactions_.InstallTables(tables, last_seqno);
  }

  const RunningJobs& jobs() const { return jobs_.running; }
  HealthTracker& health() { return jobs_.health; }
  ReserveManager& reserve() { return jobs_.reserve; }
  // Returns true if a fatal error has made the database read-only.
  bool poisoned() const { return jobs_.health.poisoned(); }
  // Returns the error that made the database read-only, or else the error of a failed job that is
  // being retried. Returns OK if there is neither.
  Status error() const { return jobs_.health.LatestError(); }

  // Returns how much writes must be slowed down. `memtables` is the number of memtables that are
  // waiting to be flushed, plus the fraction of the active memtable that is filled.
  WriteDelay Delay(double memtables) const {
    const bool calm = IsBelowSoftLimits(memtables, level0_runs_.load(std::memory_order_relaxed),
                                        debt_bytes_.load(std::memory_order_relaxed));
    return calm ? WriteDelay{} : DelayUnderPressure(memtables);
  }

  // Stops scheduling jobs and tells running jobs to end early. Returns when no job is running.
  void Stop();

 private:
  // Updates everything that is derived from the set of tables.
  void NoteShape();
  WriteDelay DelayUnderPressure(double memtables) const;

  JobContext jobs_;
  LogPreparer log_preparer_{jobs_};
  CacheWarmer warmer_{jobs_};
  RangeSweeper sweeper_{jobs_};
  SpaceReclaimer space_{jobs_};
  ValueGc value_gc_{jobs_, warmer_};
  CompactionRunner runner_{jobs_, warmer_, value_gc_};
  CompactionScheduler compactions_{jobs_, runner_, sweeper_, space_, value_gc_, warmer_};
  FlushScheduler flushes_{jobs_, compactions_, warmer_, value_gc_};

  // The backlog of compactions. Delay reads these fields without a lock.
  std::atomic<int> level0_runs_{0};
  std::atomic<std::uint64_t> debt_bytes_{0};
};

}  // namespace beachdb
