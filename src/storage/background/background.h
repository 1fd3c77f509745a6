// Schedules and runs the background jobs of a database: flushes and compactions, on separate
// threads. HealthTracker records the failures of these jobs, and ReserveManager handles a full
// disk.
//
// Invariants:
//   1. A memtable is flushed only when every write in it is visible to readers. A failed write
//      never becomes visible, so a flush never makes such a write durable.
//   2. A table is an input of at most one running compaction (busy_).
//   3. A job uses the list of live snapshots to decide which old versions it may drop. It reads
//      that list after its inputs are fixed, and before it processes its first entry.
//   4. While a compaction runs, no other job adds a table to its key range in its output level.
//   5. If a manual compaction is waiting for a key range (awaited_), no automatic compaction
//      starts in that range. Continuous writes therefore cannot starve the manual compaction.
//
// Thread safety: thread-safe. mu_ is taken before the locks of the LsmTree, and is never held
// during I/O or while user code runs.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <new>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "background/health_tracker.h"
#include "background/new_origins.h"
#include "background/range_deleted_tables.h"
#include "background/reserve_manager.h"
#include "background/running_jobs.h"
#include "background/space_survey.h"
#include "background/write_stall.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "compaction/file_run.h"
#include "compaction/job_progress.h"
#include "compaction/table_writer.h"
#include "compaction/value_gc_picker.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_files.h"

namespace beachdb {

class Background {
 public:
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
  bool HasIdleCompaction();
  // Starts a background search for disk space that is taken up by deleted, overwritten or expired
  // values. The idle timer calls this function when a time requested with IdleTimer::RemindIn
  // arrives.
  void CheckSpace();
  // Records that the amount of deleted, overwritten or expired data may have changed, and asks the
  // idle timer to call CheckSpace within a second.
  void NoteSpaceChanged();
  // Returns true if the active memtable should be flushed early so that compactions can free more
  // disk space. The background search for deleted, overwritten and expired values makes that
  // decision.
  bool WantsFlush() const { return flush_wanted_at_.load() == tree_.sealed(); }
  // Schedules a task that creates the next WAL file in advance. The task also fills the space after
  // the last record of the WAL file `current` with zeros, which makes later syncs faster. `current`
  // may be nullptr.
  void PrepareLog(std::shared_ptr<LogWriter> current);

  // Selects what happens when a caller starts waiting for a flush and the latest flush attempt has
  // already failed. With kLastAttempt, the caller gets the error of that attempt at once. With
  // kNewAttempt, the caller waits for a new attempt and gets its result. Writes use kLastAttempt,
  // and explicit flushes use kNewAttempt.
  enum class RetryPolicy : std::uint8_t { kLastAttempt, kNewAttempt };
  // Waits until fewer than `count` sealed memtables are waiting to be flushed. Returns an error if
  // a flush fails, or if the database is read-only or closing.
  Status AwaitWaitingBelow(std::size_t count, RetryPolicy retry);
  // Waits until `count` memtables have been flushed since the database was opened (see
  // LsmTree::sealed). Returns the same errors as AwaitWaitingBelow.
  Status AwaitFlushed(std::uint64_t count, RetryPolicy retry);
  // Waits until a background job makes progress or fails. Returns an error at once if the database
  // is read-only, or if the latest flush or compaction failed.
  Status AwaitProgress();
  // Compacts the keys in [from, to] into the deepest level that holds any of them, and returns the
  // first error. A nullptr bound means unbounded. Data that is written during the call may be left
  // uncompacted.
  Status CompactRange(const std::string_view* from, const std::string_view* to);
  // Must be called after a snapshot is released. Schedules the removal of data that only this
  // snapshot still needed.
  void NoteReleased(Seqno snapshot);

  // Adds ingested tables to the LSM tree, and returns an error if the manifest edit fails. Each
  // table goes into the deepest level that is still above all existing tables with overlapping
  // keys. `last_seqno` is the largest seqno in the ingested tables.
  // REQUIRES: all memtables are empty, and no flush runs during the call.
  Status InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno);

  const RunningJobs& jobs() const { return jobs_; }
  HealthTracker& health() { return health_; }
  ReserveManager& reserve() { return reserve_; }
  // Returns true if a fatal error has made the database read-only.
  bool poisoned() const { return health_.poisoned(); }
  // Returns the error that made the database read-only, or else the error of a failed job that is
  // being retried. Returns OK if there is neither.
  Status error() const { return health_.LatestError(); }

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
  using Job = HealthTracker::Job;

  // The following functions run flushes. They are defined in background_flush.cc.
  void ScheduleFlushLocked() REQUIRES(mu_);
  // Flushes memtables on the flush thread until none is waiting. A failed flush is retried after a
  // pause.
  void FlushTask();
  Status FlushAll();
  Status FlushOldest(const MemTableRun& run);
  // Calls FlushOldest. If the disk is full, frees the disk space that was preallocated for this
  // case (see ReserveManager) and tries once more.
  Status FlushOldestUsingReserve(const MemTableRun& run);

  template <typename Condition>
  Status AwaitFlushWork(RetryPolicy retry, Condition reached);
  void ScheduleCompactionsLocked() REQUIRES(mu_);
  // Marks the inputs of `plan` as busy, and schedules CompactTask.
  void SchedulePlanLocked(const CompactionPlan& plan) REQUIRES(mu_);
  // Runs one compaction on a compaction thread. The caller has already added the compaction's input
  // tables to busy_. If the compaction fails, this function sleeps for the retry interval before
  // scheduling more work.
  void CompactTask(const CompactionPlan& plan);
  // Runs `step` with mu_ held. If `step` runs out of memory, the database becomes read-only.
  template <typename Step>
  void SurviveLocked(Step step) REQUIRES(mu_) {
    try {
      step();
    } catch (const std::bad_alloc&) {
      health_.PoisonOutOfMemoryLocked(mu_);
    }
  }
  Status RunPlan(const CompactionPlan& plan);
  Status RunMerge(const CompactionPlan& plan);
  TableOpener Opener() const {
    return [this](const FileRef& file) { return tables_.SlotOf(file)->Open(); };
  }
  Status MoveFiles(const CompactionPlan& plan);
  Status DropFiles(const CompactionPlan& plan);
  Status ExamineFile(const CompactionPlan& plan);
  // Cleans up after a job whose manifest edit failed, and returns `error`. `made` holds the file
  // numbers of the job's new tables. If the edit may have reached the disk, the database becomes
  // read-only. Otherwise the new tables are removed, so that retries do not use more and more disk
  // space.
  Status NotInstalled(const Error& error, const std::vector<std::uint64_t>& made);
  void RemoveUninstalled(const std::vector<std::uint64_t>& made);
  // Cleans up after a compaction whose manifest edit failed, as NotInstalled does. If a retry would
  // fail in the same way, this also keeps the compaction's input tables from being picked again
  // until the set of tables has changed.
  Status PlanNotInstalled(const CompactionPlan& plan, const Error& error,
                          const std::vector<std::uint64_t>& made);
  // Returns the file numbers of the tables that no new job may take as an input.
  std::set<std::uint64_t> UnavailableTablesLocked() const REQUIRES(mu_);
  // Returns true if the disk is full, or may be full because the latest compaction failed.
  bool LacksSpaceLocked() REQUIRES(mu_);
  std::optional<CompactionPlan> PickLocked() REQUIRES(mu_);
  std::optional<CompactionPlan> PickRangeDeletedLocked(const Version& version,
                                                       const std::set<std::uint64_t>& busy)
      REQUIRES(mu_);
  void MarkBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);
  void ClearBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);

  // Describes the levels and the key range that a compaction reads. All output tables of the
  // compaction stay within those levels and that key range.
  struct Extent {
    // The file number of the compaction's first input table, or 0 if this Extent describes no
    // compaction. The number identifies the compaction, because two running compactions never share
    // an input table.
    std::uint64_t first_input = 0;
    int input_level = 0;
    int output_level = 0;
    std::string smallest;
    std::string largest;
  };
  static Extent ExtentOf(const CompactionPlan& plan);
  // A function that picks the next step of a manual compaction. It is called with mu_ held.
  using StepPicker = std::function<RangeStep()>;
  // Waits until no other compaction uses the inputs of the next step of a manual compaction, and
  // runs that step. Returns its plan, or nullopt if no work is left.
  Result<std::optional<CompactionPlan>> RunStep(const StepPicker& pick);
  Result<std::optional<CompactionPlan>> AwaitStep(const StepPicker& pick);
  Result<std::optional<CompactionPlan>> AwaitStepLocked(const StepPicker& pick, Extent& awaited)
      REQUIRES(mu_);
  bool IsAwaitedLocked(const CompactionPlan& plan) const REQUIRES(mu_);

  // The following functions remove dead values from the value tables. They are defined in
  // background_values.cc.
  std::optional<CompactionPlan> PickValueGcLocked(std::set<std::uint64_t> busy, bool lacks_space)
      REQUIRES(mu_);
  Status Collect(const CompactionPlan& plan);
  Status CollectRange(const std::string_view* from, const std::string_view* to);

  // Marks each table in `outputs` as already free of the keys that the range deletes in
  // `plan.deleted` cover. The marks are stored in the tables' cache entries (TableSlot). Returns
  // those entries, which the caller must keep alive until the tables are added to the tree.
  std::vector<TableRef> MarkRangesPurged(const CompactionPlan& plan,
                                         const std::vector<FileMetadata>& outputs);
  // Frees the disk space of data that range deletes have removed. This task drops each table whose
  // keys are all deleted. If at least half of a table is deleted, the task queues the table to be
  // rewritten (see range_deleted_tables.h).
  void SweepTask();
  Status Sweep();
  int LevelForLocked(const Version& version, const FileMetadata& table) const REQUIRES(mu_);
  // Recomputes three values after the set of tables has changed: the compaction backlog (used by
  // Delay), the disk space to keep in reserve, and the estimated cost of compacting level 0.
  void NoteShape();
  WriteDelay DelayUnderPressure(double memtables) const;
  // Finds the tables that will become worth compacting later, when a snapshot is released or when
  // values expire. Arranges for Kick to be called at that time.
  void NoteDeadTables(const Version& version);
  // Stores `horizon` in now_, where the compaction picker reads it. `horizon` is a time in seconds,
  // and values that expired at or before that time may be removed. Returns the next time, in
  // seconds, at which half of the entries of some table will have expired.
  std::uint64_t NoteExpiries(const Version& version, std::uint64_t horizon);

  // The following functions reclaim the space of deleted, overwritten and expired values. They are
  // defined in background_space.cc.
  void SpaceTask();
  void WatchSpace();
  bool IsSurveyDue(std::uint64_t now);
  void RunSurvey(std::uint64_t horizon, std::uint64_t now);
  Activity CurrentActivity() const;
  std::optional<CompactionPlan> PickSparseLocked(const Version& version,
                                                 const std::set<std::uint64_t>& busy) REQUIRES(mu_);
  void NoteFailedLocked(const CompactionPlan& plan, const Error& error) REQUIRES(mu_);

  // Opens the tables that `job` has written, and inserts the data blocks that the job kept in
  // memory into the block cache. Returns references that keep the tables open until they are
  // installed.
  std::vector<TableRef> WarmUp(JobResult& job);
  void ReportEvent(Event event, std::uint64_t started_nanos);
  // Updates `rate`, a moving average in bytes per second, with a job that processed `bytes` in
  // `nanos` nanoseconds.
  static void Smooth(std::atomic<std::uint64_t>& rate, std::uint64_t bytes, std::uint64_t nanos);
  std::uint64_t ReadsSinceFlush();
  std::uint64_t BlockLookups() const;
  // Returns true if the output tables of a job are likely to be read soon. `bytes` and `level` are
  // the size and the destination of that output. If the result is true, the job writes through the
  // page cache instead of using direct I/O, so that later reads find the data in memory.
  bool IsReadSoon(int level, std::uint64_t bytes) const;
  // Works like IsReadSoon for new value tables.
  bool AreValuesReadSoon() const;
  // Sets the fields of `separation` that say how a new job writes its value tables.
  void ChooseValueWrites(Separation& separation) const;
  // Returns true if the database is being read or is idle, and the page cache has room.
  bool HasReaders() const;
  void ScheduleFetchLocked() REQUIRES(mu_);
  void FetchTask(const std::vector<FileRef>& files);

  EngineContext& context_;
  Executor& executor_;
  LsmTree& tree_;
  TableCache& tables_;
  LogFiles* const logs_;
  const CompactionLimits limits_;

  SharedAtomic<bool> stop_{false};
  std::atomic<std::uint64_t> next_job_{1};
  RunningJobs jobs_;
  NewOrigins origins_{tree_};
  // The values of the database's get counter and block cache lookup counter at the start of the
  // latest flush.
  std::atomic<std::uint64_t> gets_at_flush_{0};
  std::atomic<std::uint64_t> lookups_at_flush_{0};
  // The value of the block cache lookup counter at the start of the second most recent flush.
  std::atomic<std::uint64_t> lookups_before_flush_{0};

  // The following fields measure the backlog of flushes and compactions. Delay reads them without a
  // lock to decide how much to slow down writes.
  std::atomic<int> level0_runs_{0};
  std::atomic<std::uint64_t> debt_bytes_{0};
  std::atomic<std::uint64_t> flush_rate_{0};  // moving average, in bytes per second
  JobProgress flush_;
  // level0_merge_ tracks the progress of the latest compaction from level 0 into a deeper level.
  // level0_merge_runs_ is the number of level 0 tables that this compaction reads.
  JobProgress level0_merge_;
  std::atomic<int> level0_merge_runs_{0};
  // The moving average of the bytes per second that compactions move to a deeper level.
  std::atomic<std::uint64_t> compact_rate_{0};

  Mutex mu_;
  CondVar progress_;
  HealthTracker health_{context_, mu_, progress_, stop_};
  ReserveManager reserve_;
  CompactionPicker picker_ GUARDED_BY(mu_);
  // The file numbers of the input tables of all running compactions.
  std::set<std::uint64_t> busy_ GUARDED_BY(mu_);
  // The levels and key ranges of the running compactions.
  std::vector<Extent> writing_ GUARDED_BY(mu_);
  // The levels and key ranges that manual compactions are waiting for.
  std::list<Extent> awaited_ GUARDED_BY(mu_);
  // The file numbers of tables whose compaction could not be recorded in the manifest. They are not
  // picked again until the set of tables changes.
  std::set<std::uint64_t> refused_ GUARDED_BY(mu_);
  // The file numbers of value tables whose collection has failed. They are not picked again until
  // SpaceTask runs, so that one corrupt table cannot keep all other jobs from running.
  std::set<std::uint64_t> uncollected_ GUARDED_BY(mu_);
  // The number of InstallTables calls in progress. No compaction starts while it is above 0.
  int installing_ GUARDED_BY(mu_) = 0;
  // The number of running compactions, including manual compactions and SweepTask.
  int compactions_running_ GUARDED_BY(mu_) = 0;
  // True while no new compaction may be scheduled. The flag is set when a flush fails on a full
  // disk, because the output files of compactions may be using the space that the flush needs. The
  // flag is cleared when a flush succeeds. It is also cleared if a flush fails while no compaction
  // is running, because compactions are then not the cause.
  bool compactions_paused_ GUARDED_BY(mu_) = false;

  // True if level 0 may be compacted early because writes have paused. UseIdleTime sets this flag.
  // A failed compaction clears the flag until the next pause in writes, because an early compaction
  // is optional and not worth retrying.
  bool idle_compactions_ GUARDED_BY(mu_) = false;
  bool fetching_ GUARDED_BY(mu_) = false;
  // The version whose tables were last prefetched into the page cache.
  std::weak_ptr<const Version> fetched_ GUARDED_BY(mu_);

  // True if SweepTask must look for tables that range deletes have made obsolete. For example, the
  // flag is set when the set of tables changes and some table holds range tombstones.
  bool sweep_due_ GUARDED_BY(mu_) = false;
  bool sweeping_ GUARDED_BY(mu_) = false;
  // The tables that SweepTask last selected for a rewrite because at least half of their data is
  // range-deleted.
  std::vector<RangeDeletedTable> range_deleted_ GUARDED_BY(mu_);
  // The seqno of the newest snapshot that still needs range-deleted data, and therefore prevented
  // the latest SweepTask from freeing a table. The value is 0 if no snapshot prevented that.
  std::atomic<Seqno> sweep_awaits_{0};

  // surveyor_ estimates how much of each table is deleted, overwritten or expired, and survey_
  // describes its latest run. Only SpaceTask uses these two fields.
  SpaceSurvey surveyor_{context_, tree_, tables_};
  struct LatestSurvey {
    Activity activity = Activity::kWriting;
    Seqno seqno = 0;
    std::uint64_t due = ExpiryClock::kNever;
    // When the search for dead data ended, in nanoseconds on the monotonic clock.
    std::uint64_t ended_at = 0;
    std::uint64_t nanos = 0;  // how long the search for dead data took
    Status status;
    // The time that the TTL clock showed when it was last read, in seconds.
    std::uint64_t polled_at = 0;
    std::uint64_t poll_seconds = 1;
  } survey_;
  static constexpr std::uint64_t kNoFlushWanted = ~std::uint64_t{0};
  // Records a request to flush the active memtable early. The field holds the number of sealed
  // (immutable) memtables, LsmTree::sealed, at the time of the request. Sealing the active memtable
  // increases that number, which ends the request.
  std::atomic<std::uint64_t> flush_wanted_at_{kNoFlushWanted};
  std::atomic<Seqno> survey_awaits_{0};
  // These flags record what has happened since the latest search for deleted, overwritten and
  // expired data began. space_changed_ means that the amount of such data may have changed.
  // rewrite_failed_ means that rewriting a table failed, and paused_ means that writes paused.
  std::atomic<bool> space_changed_{true};
  std::atomic<bool> rewrite_failed_{false};
  std::atomic<bool> paused_{false};
  bool checking_space_ GUARDED_BY(mu_) = false;
  // The tables that are waiting to be rewritten because much of their data is deleted, overwritten
  // or expired.
  std::vector<SparseTable> sparse_ GUARDED_BY(mu_);

  // A table that consists mostly of tombstones and old versions cannot be cleaned up while
  // snapshots still need those entries. One such table can be cleaned up once all snapshots older
  // than this seqno are released. The value is kMaxSeqno if no table is waiting for a snapshot to
  // be released.
  std::atomic<Seqno> rewritable_at_{kMaxSeqno};
  // Compactions may remove values that expired at or before this time, in seconds. The field caches
  // the result of ExpiryClock::Horizon. That function may run user code, so it cannot be called
  // while mu_ is held.
  std::atomic<std::uint64_t> now_{0};
  bool flush_scheduled_ GUARDED_BY(mu_) = false;
  std::uint64_t flushes_begun_ GUARDED_BY(mu_) = 0;  // counts flush attempts, even failed ones
  std::uint64_t flushes_ended_ GUARDED_BY(mu_) = 0;
  // The number of memtables that have been flushed. The count is incremented only after the flush
  // has been recorded in the event log.
  std::uint64_t flushed_ GUARDED_BY(mu_) = 0;
  int log_preparations_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
