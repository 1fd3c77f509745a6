// Schedules and runs the background jobs of a database: flushes on one thread, and compactions on
// others. HealthTracker records the failures of these jobs, and ReserveManager handles a full disk.
//
// Invariants:
//   1. A memtable is flushed only when every write in it is visible. A flush therefore never makes
//      a write durable that was reported as failed.
//   2. A table is an input of at most one running compaction (busy_).
//   3. A job reads the snapshot list, which decides what it may drop, after its inputs are fixed
//      and before it processes its first entry.
//   4. While a compaction runs, no other job adds a table to its key range in its output level.
//   5. A manual compaction that waits for a key range gets that range next (awaited_), so
//      continuous writes cannot starve it.
//
// Thread safety: thread-safe. mu_ is taken before the locks of the LsmTree, and is never held
// during I/O or while user code runs.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <new>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "background/health_tracker.h"
#include "background/range_deleted_tables.h"
#include "background/reserve_manager.h"
#include "background/space_survey.h"
#include "background/write_stall.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "compaction/job_progress.h"
#include "compaction/table_writer.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_files.h"

namespace beachdb {

class Background {
 public:
  // `logs` is nullptr if the application owns the log, so that the database has no WAL.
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
  // Starts a background search for dead space, which is space taken by deleted, overwritten or
  // expired values. The idle timer calls this when a reminder is due.
  void CheckSpace();
  // Requests a new search for dead space in a second.
  void NoteSpaceChanged();
  // Returns true if the latest search for dead space asked for a flush of the active memtable.
  bool WantsFlush() const { return flush_wanted_at_.load() == tree_.sealed(); }
  // Schedules a task that creates the next WAL file and writes zeros ahead of the end of `current`,
  // which makes later syncs faster. `current` may be nullptr.
  void PrepareLog(std::shared_ptr<LogWriter> current);

  // Says how a wait treats a flush that has already failed. With kLastAttempt, which writes use,
  // the wait returns that error at once. With kNewAttempt, which explicit flushes use, it returns
  // the result of a new attempt.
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

  // Adds ingested tables to the tree, and returns an error if the manifest edit fails. Each table
  // goes to the deepest level such that neither that level nor one above it overlaps the table's
  // key range. `last_seqno` is the largest seqno in the tables.
  // REQUIRES: all memtables are empty, and no flush runs during the call.
  Status InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno);

  HealthTracker& health() { return health_; }
  ReserveManager& reserve() { return reserve_; }
  // Returns true if the database is read-only.
  bool poisoned() const { return health_.poisoned(); }
  // Returns the error that made the database read-only or that a job is retrying, or OK.
  Status error() const { return health_.LatestError(); }

  // Returns how much writes must be slowed down. `memtables` is the number of memtables that are
  // waiting to be flushed, plus the fraction of the active memtable that is filled.
  WriteDelay Delay(double memtables) const;

  // Stops scheduling jobs and tells running jobs to end early. Returns when no job is running.
  void Stop();

 private:
  using Job = HealthTracker::Job;

  // Flushes memtables on the flush thread until none is waiting. A failed flush is retried after a
  // pause.
  void FlushTask();
  Status FlushAll();
  Status FlushOldest(const MemTableRun& run);
  // Calls FlushOldest. If the disk is full, frees the disk reserve and tries once more.
  Status FlushOldestUsingReserve(const MemTableRun& run);
  template <typename Condition>
  Status AwaitFlushWork(RetryPolicy retry, Condition reached);
  void ScheduleFlushLocked() REQUIRES(mu_);
  void ScheduleCompactionsLocked() REQUIRES(mu_);
  // Runs one compaction whose inputs are already marked busy, on a compaction thread. After a
  // failure, it also waits out the pause before the retry.
  void CompactTask(const CompactionPlan& plan);
  // Runs a step that needs mu_, and makes the database read-only if it runs out of memory.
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
  Status MoveFiles(const CompactionPlan& plan);
  Status DropFiles(const CompactionPlan& plan);
  Status ExamineFile(const CompactionPlan& plan);
  // Cleans up after a job whose manifest edit failed, and returns `error`. If the edit may have
  // reached the disk, the database becomes read-only. Otherwise the new tables in `made` are
  // removed, so that retries do not use more and more disk space.
  Status NotInstalled(const Error& error, const std::vector<std::uint64_t>& made);
  // Calls NotInstalled for a compaction. If a retry would fail in the same way, the inputs are not
  // picked again until the tree has changed.
  Status PlanNotInstalled(const CompactionPlan& plan, const Error& error,
                          const std::vector<std::uint64_t>& made);
  std::optional<CompactionPlan> PickLocked() REQUIRES(mu_);
  std::optional<CompactionPlan> PickRangeDeletedLocked(const Version& version,
                                                       const std::set<std::uint64_t>& busy)
      REQUIRES(mu_);
  void MarkBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);
  void ClearBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);

  // Describes the levels and the key range that a compaction reads. The compaction writes no tables
  // outside them.
  struct Extent {
    // The number of the first input table identifies the compaction, because a table is in at most
    // one. It is 0 if the extent is unset.
    std::uint64_t first_input = 0;
    int input_level = 0;
    int output_level = 0;
    std::string smallest;
    std::string largest;
  };
  static Extent ExtentOf(const CompactionPlan& plan);
  // Returns the next step of a manual compaction with its inputs marked busy, or nullopt if the
  // level has no more work. Waits while other compactions are using those inputs.
  Result<std::optional<CompactionPlan>> AwaitStep(const RangeToCompact& range);
  Result<std::optional<CompactionPlan>> AwaitStepLocked(const RangeToCompact& range,
                                                        Extent& awaited) REQUIRES(mu_);
  bool IsAwaitedLocked(const CompactionPlan& plan) const REQUIRES(mu_);

  // Records that the outputs of a rewrite hold no data of the range deletes in `plan.deleted`.
  // Returns the slots of the outputs, which the caller must keep until the tables are installed.
  std::vector<TableRef> MarkRangesPurged(const CompactionPlan& plan,
                                         const std::vector<FileMetadata>& outputs);
  // Drops the tables that range deletes hide completely, and queues those that are at least half
  // hidden for a rewrite (see range_deleted_tables.h).
  void SweepTask();
  Status Sweep();
  int LevelForLocked(const Version& version, const FileMetadata& table) const REQUIRES(mu_);
  // Updates everything that depends on the set of tables: the inputs of Delay, the size of the disk
  // reserve, and the estimated cost of compacting level 0.
  void NoteShape();
  // Records when tables will become worth compacting because a snapshot is released or values
  // expire, so that Kick is called at that time.
  void NoteDeadTables(const Version& version);
  // Stores `horizon` for the compaction picker. Returns the next second at which a table becomes
  // mostly expired.
  std::uint64_t NoteExpiries(const Version& version, std::uint64_t horizon);

  // These functions reclaim dead space (background_space.cc).
  void SpaceTask();
  void WatchSpace();
  bool IsSurveyDue(std::uint64_t now);
  void RunSurvey(std::uint64_t horizon, std::uint64_t now);
  Activity CurrentActivity() const;
  std::optional<CompactionPlan> PickSparseLocked(const Version& version,
                                                 const std::set<std::uint64_t>& busy) REQUIRES(mu_);
  void NoteFailedLocked(const CompactionPlan& plan, const Error& error) REQUIRES(mu_);

  // Opens the job's new tables and inserts the blocks that the job saved for them into the block
  // cache. Returns references that keep the tables open until they are installed.
  std::vector<TableRef> WarmUp(JobResult& job);
  void ReportEvent(Event event, std::uint64_t started_nanos);
  // Adds a measurement to `rate`, which is a moving average in bytes per second.
  static void Smooth(std::atomic<std::uint64_t>& rate, std::uint64_t bytes, std::uint64_t nanos);
  std::uint64_t ReadsSinceFlush();
  std::uint64_t BlockLookups() const;
  // Returns true if the output of a job that writes `bytes` to `level` is likely to be read soon.
  // Such a job writes through the page cache.
  bool IsReadSoon(int level, std::uint64_t bytes) const;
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
  // Only the flush thread uses these two counts, which it takes at the start of each flush.
  std::uint64_t gets_at_flush_ = 0;
  std::uint64_t lookups_at_flush_ = 0;
  std::atomic<std::uint64_t> lookups_before_flush_{0};  // block lookups at the previous flush

  // Delay reads the following fields without a lock.
  std::atomic<int> level0_runs_{0};
  std::atomic<std::uint64_t> debt_bytes_{0};
  std::atomic<std::uint64_t> flush_rate_{0};  // moving average, in bytes per second
  JobProgress flush_;
  // These fields hold the progress and the number of input runs of the latest compaction out of
  // level 0.
  JobProgress level0_merge_;
  std::atomic<int> level0_merge_runs_{0};
  // This is the moving average of the bytes per second that compactions move to a deeper level.
  std::atomic<std::uint64_t> compact_rate_{0};

  Mutex mu_;
  CondVar progress_;
  HealthTracker health_{context_, mu_, progress_, stop_};
  ReserveManager reserve_;
  CompactionPicker picker_ GUARDED_BY(mu_);
  // These are the file numbers of the inputs of all running compactions.
  std::set<std::uint64_t> busy_ GUARDED_BY(mu_);
  std::vector<Extent> writing_ GUARDED_BY(mu_);      // the extents of running compactions
  std::list<Extent> awaited_ GUARDED_BY(mu_);        // the extents that manual compactions wait for
  std::set<std::uint64_t> refused_ GUARDED_BY(mu_);  // tables not to pick (see PlanNotInstalled)
  int installing_ GUARDED_BY(mu_) = 0;               // InstallTables calls; they block compactions
  int compactions_running_ GUARDED_BY(mu_) = 0;      // includes manual compactions and the sweep
  // This is set when a flush fails for lack of disk space, because running compactions may hold
  // that space. No compaction is scheduled until a flush succeeds, or fails although no compaction
  // was running.
  bool compactions_paused_ GUARDED_BY(mu_) = false;

  // UseIdleTime enables idle compactions. They are not worth a retry, so a failure disables them
  // until writes pause again.
  bool idle_compactions_ GUARDED_BY(mu_) = false;
  bool fetching_ GUARDED_BY(mu_) = false;
  std::weak_ptr<const Version> fetched_ GUARDED_BY(mu_);  // the version that was last prefetched

  bool sweep_due_ GUARDED_BY(mu_) = false;  // set when a tree with range tombstones changes
  bool sweeping_ GUARDED_BY(mu_) = false;
  // The latest sweep selected these tables for a rewrite.
  std::vector<RangeDeletedTable> range_deleted_ GUARDED_BY(mu_);
  // This is the newest snapshot that kept the latest sweep from reclaiming a table, or 0 if none
  // did.
  std::atomic<Seqno> sweep_awaits_{0};

  // Only SpaceTask uses the surveyor and the record of the latest survey.
  SpaceSurvey surveyor_{context_, tree_, tables_};
  struct LatestSurvey {
    Activity activity = Activity::kWriting;
    Seqno seqno = 0;
    std::uint64_t due = ExpiryClock::kNever;
    std::uint64_t ended_at = 0;  // monotonic nanoseconds
    std::uint64_t nanos = 0;     // the duration of the survey
    Status status;
    std::uint64_t polled_at = 0;  // the second of the last poll, by the expiry clock
    std::uint64_t poll_seconds = 1;
  } survey_;
  static constexpr std::uint64_t kNoFlushWanted = ~std::uint64_t{0};
  // This is the value of LsmTree::sealed when the survey asked for a flush.
  std::atomic<std::uint64_t> flush_wanted_at_{kNoFlushWanted};
  std::atomic<Seqno> survey_awaits_{0};
  // These flags say what has happened since the latest survey began.
  std::atomic<bool> space_changed_{true};
  std::atomic<bool> rewrite_failed_{false};
  std::atomic<bool> paused_{false};
  bool checking_space_ GUARDED_BY(mu_) = false;
  std::vector<SparseTable> sparse_ GUARDED_BY(mu_);  // These tables wait to be rewritten.

  // A table that consists mostly of dead entries can be rewritten once no snapshot is older than
  // this seqno. It is kMaxSeqno if there is no such table.
  std::atomic<Seqno> rewritable_at_{kMaxSeqno};
  // This caches ExpiryClock::Horizon, which may run user code and so cannot be called under mu_.
  std::atomic<std::uint64_t> now_{0};
  bool flush_scheduled_ GUARDED_BY(mu_) = false;
  std::uint64_t flushes_begun_ GUARDED_BY(mu_) = 0;  // counts attempts, including failed ones
  std::uint64_t flushes_ended_ GUARDED_BY(mu_) = 0;
  // This counts the memtables whose flush is complete, including the recording of its event.
  std::uint64_t flushed_ GUARDED_BY(mu_) = 0;
  int log_preparations_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
