// The work behind the writers: flushes on one thread, compactions on others, and what happens when
// they fail.
//
// HealthTracker records failures, and ReserveManager handles a full disk.
//
// Invariants:
//   1. A memtable is flushed only when every write in it is visible: what was reported failed is
//      never made durable by a flush.
//   2. A file is in at most one running compaction (busy_).
//   3. The snapshots that decide what a job may drop are read before its first entry, after its
//      inputs were fixed.
//   4. Nobody else puts a table into a range of a level that a running compaction may write into.
//   5. Who waits for a running compaction to let go of a range has it next (awaited_), however much
//      others write into it.
//
// Lock order: mu_ before the tree's locks. Never held across I/O or user code: what there is to say
// under it is noted, and said by Say.
// Thread safety: all of it.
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
  // `logs` is nullptr when the caller owns the log.
  Background(EngineContext& context, Executor& executor, LsmTree& tree, TableCache& tables,
             LogFiles* logs);
  ~Background();  // REQUIRES: Stop

  // Looks for work and schedules what it finds: after a switch, an install, at open.
  void Kick();
  // Nobody writes: makes ready for the next readers. Waits for nothing.
  void UseIdleTime();
  // Whether that would merge level 0.
  bool HasIdleCompaction();
  // Starts a search for dead space in the background. The idle timer calls this as its reminder.
  void CheckSpace();
  // Requests a new search for dead space in a second.
  void NoteSpaceChanged();
  // Returns whether that search needs the active memtable to be flushed.
  bool WantsFlush() const { return flush_wanted_at_.load() == tree_.sealed(); }
  // Prepares the next log and the rest of the current one, soon.
  void PrepareLog(std::shared_ptr<LogWriter> current);

  // Whether a flush that has just failed is the answer (for a write), or the next attempt is (for
  // who asked for a flush).
  enum class RetryPolicy : std::uint8_t { kLastAttempt, kNewAttempt };
  // Waits until the memtables that wait are fewer than `count`. An error if they cannot become so:
  // the database is read-only, or the flush has failed.
  Status AwaitWaitingBelow(std::size_t count, RetryPolicy retry);
  // Waits until `count` memtables have been flushed since the start (LsmTree::sealed).
  Status AwaitFlushed(std::uint64_t count, RetryPolicy retry);
  // Waits until something in the background has finished, or failed.
  Status AwaitProgress();
  // Compacts what is in [from, to] (nullptr: no bound) until it lies in the deepest level that it
  // reaches. What is written meanwhile is not waited for.
  Status CompactRange(const std::string_view* from, const std::string_view* to);
  // A snapshot has gone: what only it held may go, too.
  void NoteReleased(Seqno snapshot);

  // Makes tables that nothing names yet part of the tree, each in the deepest level where neither
  // it nor a level above holds anything of its range. `last_seqno`: the largest in them.
  // REQUIRES: no memtable holds anything, and none is flushed meanwhile.
  Status InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno);

  HealthTracker& health() { return health_; }
  ReserveManager& reserve() { return reserve_; }
  // Returns true if the database is read-only.
  bool poisoned() const { return health_.poisoned(); }
  // Returns the error that made the database read-only or that a job is retrying, or OK.
  Status error() const { return health_.LatestError(); }

  // How much writers must be slowed down, `memtables` being those that wait and the fill of the
  // active one.
  WriteDelay Delay(double memtables) const;

  // No new jobs; running ones end early. Returns when none runs.
  void Stop();

 private:
  using Job = HealthTracker::Job;

  // Flushes until nothing waits, with the pauses of retries, on the flush thread.
  void FlushTask();
  Status FlushAll();
  Status FlushOldest(const MemTableRun& run);
  // FlushOldest, which on a full disk gets the room of the reserve.
  Status FlushOldestUsingReserve(const MemTableRun& run);
  template <typename Condition>
  Status AwaitFlushWork(RetryPolicy retry, Condition reached);
  void ScheduleFlushLocked() REQUIRES(mu_);
  void ScheduleCompactionsLocked() REQUIRES(mu_);
  // One compaction that was picked and marked busy, with its retry pause, on a compaction thread.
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
  // Ends a job whose edit was not accepted: the tables that it made go, if nothing can name them,
  // for every try would take more of the space that is missing. Returns the error.
  Status NotInstalled(const Error& error, const std::vector<std::uint64_t>& made);
  // NotInstalled for a compaction, whose inputs then rest until the tree has changed.
  Status PlanNotInstalled(const CompactionPlan& plan, const Error& error,
                          const std::vector<std::uint64_t>& made);
  std::optional<CompactionPlan> PickLocked() REQUIRES(mu_);
  std::optional<CompactionPlan> PickRangeDeletedLocked(const Version& version,
                                                       const std::set<std::uint64_t>& busy)
      REQUIRES(mu_);
  void MarkBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);
  void ClearBusyLocked(const CompactionPlan& plan) REQUIRES(mu_);

  // What a compaction may touch: files of two levels, and the keys from the first to the last of
  // them. It puts tables nowhere else.
  struct Extent {
    std::uint64_t first_input = 0;  // a file is in one compaction at most; 0: none
    int input_level = 0;
    int output_level = 0;
    std::string smallest;
    std::string largest;
  };
  static Extent ExtentOf(const CompactionPlan& plan);
  // The next step of a compaction by hand, occupied; nullopt: there is none. It waits while others
  // have the files.
  Result<std::optional<CompactionPlan>> AwaitStep(const RangeToCompact& range);
  Result<std::optional<CompactionPlan>> AwaitStepLocked(const RangeToCompact& range,
                                                        Extent& awaited) REQUIRES(mu_);
  bool IsAwaitedLocked(const CompactionPlan& plan) const REQUIRES(mu_);

  // Marks the outputs of a rewrite as free of the deleted ranges that it was for.
  std::vector<TableRef> MarkRangesPurged(const CompactionPlan& plan,
                                         const std::vector<FileMetadata>& outputs);
  // Looks for tables of which deletions of ranges have left little
  // (background/range_deleted_tables.h).
  void SweepTask();
  Status Sweep();
  int LevelForLocked(const Version& version, const FileMetadata& table) const REQUIRES(mu_);
  void NoteShape();
  // What of the tree will be dead once a snapshot goes, or time has passed: then Kick comes.
  void NoteDeadTables(const Version& version);
  // Publishes `horizon` to the picker. Returns the next second at which a table is mostly expired.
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

  // Opens the new tables whose blocks are to be in the cache from the start, and puts them there.
  std::vector<TableRef> WarmUp(JobResult& job);
  void ReportEvent(Event event, std::uint64_t started_nanos);
  // A rate in bytes a second, smoothed.
  static void Smooth(std::atomic<std::uint64_t>& rate, std::uint64_t bytes, std::uint64_t nanos);
  std::uint64_t ReadsSinceFlush();
  std::uint64_t BlockLookups() const;
  // Whether a job that begins now, with so many bytes for `level`, writes through the page cache.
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
  std::uint64_t gets_at_flush_ = 0;                     // of the flush lane
  std::uint64_t lookups_at_flush_ = 0;                  // the same
  std::atomic<std::uint64_t> lookups_before_flush_{0};  // at the flush before the last

  // What Delay looks at, without a lock.
  std::atomic<int> level0_runs_{0};
  std::atomic<std::uint64_t> debt_bytes_{0};
  std::atomic<std::uint64_t> flush_rate_{0};  // bytes a second, smoothed
  JobProgress flush_;
  // Of the merge out of level 0 that began last, and how many runs it takes.
  JobProgress level0_merge_;
  std::atomic<int> level0_merge_runs_{0};
  std::atomic<std::uint64_t> compact_rate_{0};  // bytes a second that leave their level, smoothed

  Mutex mu_;
  CondVar progress_;
  HealthTracker health_{context_, mu_, progress_, stop_};
  ReserveManager reserve_;
  CompactionPicker picker_ GUARDED_BY(mu_);
  std::set<std::uint64_t> busy_ GUARDED_BY(mu_);
  std::vector<Extent> writing_ GUARDED_BY(mu_);      // of running compactions
  std::list<Extent> awaited_ GUARDED_BY(mu_);        // of those by hand that wait for others
  std::set<std::uint64_t> refused_ GUARDED_BY(mu_);  // files that rest (PlanNotInstalled)
  int installing_ GUARDED_BY(mu_) = 0;               // InstallTables: no compaction begins
  int compactions_running_ GUARDED_BY(mu_) = 0;      // manual ones and the sweep included
  // A flush found no room, and merges may have held what there is: the next attempt is alone. They
  // have their turn when that fails, too.
  bool compactions_paused_ GUARDED_BY(mu_) = false;

  // Merges of idle time are not worth a retry: after a failure they wait for the next pause.
  bool idle_compactions_ GUARDED_BY(mu_) = false;
  bool fetching_ GUARDED_BY(mu_) = false;
  std::weak_ptr<const Version> fetched_ GUARDED_BY(mu_);  // by the last FetchTask

  bool sweep_due_ GUARDED_BY(mu_) = false;  // the tree has changed, and has range tombstones
  bool sweeping_ GUARDED_BY(mu_) = false;
  std::vector<RangeDeletedTable> range_deleted_
      GUARDED_BY(mu_);  // what the last sweep left to be rewritten
  // The newest snapshot of those that held tables back; 0: none did.
  std::atomic<Seqno> sweep_awaits_{0};

  // Only SpaceTask uses the surveyor and the record of the latest survey.
  SpaceSurvey surveyor_{context_, tree_, tables_};
  struct LatestSurvey {
    Activity activity = Activity::kWriting;
    Seqno seqno = 0;
    std::uint64_t due = ExpiryClock::kNever;
    std::uint64_t ended_at = 0;  // monotonic nanoseconds
    std::uint64_t nanos = 0;     // its duration
    Status status;
    std::uint64_t polled_at = 0;  // by the expiry clock
    std::uint64_t poll_seconds = 1;
  } survey_;
  static constexpr std::uint64_t kNoFlushWanted = ~std::uint64_t{0};
  std::atomic<std::uint64_t> flush_wanted_at_{kNoFlushWanted};  // LsmTree::sealed of the request
  std::atomic<Seqno> survey_awaits_{0};
  // These flags say what has happened since the latest survey began.
  std::atomic<bool> space_changed_{true};
  std::atomic<bool> rewrite_failed_{false};
  std::atomic<bool> paused_{false};
  bool checking_space_ GUARDED_BY(mu_) = false;
  std::vector<SparseTable> sparse_ GUARDED_BY(mu_);  // These tables wait to be rewritten.

  // Once no snapshot is older than this, a file can be rewritten that is mostly dead already;
  // kMaxSeqno: there is none.
  std::atomic<Seqno> rewritable_at_{kMaxSeqno};
  std::atomic<std::uint64_t> now_{0};  // ExpiryClock::Horizon, read where no lock is held
  bool flush_scheduled_ GUARDED_BY(mu_) = false;
  std::uint64_t flushes_begun_ GUARDED_BY(mu_) = 0;  // attempts, numbered from 1
  std::uint64_t flushes_ended_ GUARDED_BY(mu_) = 0;
  std::uint64_t flushed_ GUARDED_BY(mu_) = 0;  // memtables whose flush is over, its event noted
  int log_preparations_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
