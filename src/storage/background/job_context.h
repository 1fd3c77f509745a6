// Holds what all background jobs of a database share, and the steps that all of them end with.
//
// Thread safety: thread-safe. `mu` guards the state of FlushScheduler, CompactionScheduler and
// HealthTracker, so that a thread that waits for a job cannot miss the job's end or its failure.
// background.h gives the lock order.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "background/health_tracker.h"
#include "background/reserve_manager.h"
#include "base/check.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/events.h"
#include "beachdb/result.h"
#include "beachdb/stats.h"
#include "compaction/file_run.h"
#include "compaction/job_progress.h"
#include "compaction/level_shape.h"
#include "io/executor.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "wal/log_files.h"

namespace beachdb {

// The calls through which one kind of job reaches the others. Neither is made with a lock held.
struct JobSignals {
  std::function<void()> kick;            // schedules all flushes and compactions that are due
  std::function<void()> tables_changed;  // follows every change to the set of tables
};

// Lists the flushes and compactions that are running, for Db::RunningJobs.
//
// Thread safety: thread-safe. No other lock is taken while mu_ is held.
class RunningJobs {
  struct Job {
    JobStats stats;
    const JobProgress* progress;
    std::uint64_t started_nanos;
  };

 public:
  // Keeps one job in the list until it is destroyed. `progress` must outlive it.
  class Entry {
   public:
    Entry(RunningJobs& list, JobStats stats, const JobProgress& progress,
          std::uint64_t started_nanos)
        : list_(list) {
      MutexLock lock(list_.mu_);
      job_ = list_.jobs_.insert(list_.jobs_.end(), {std::move(stats), &progress, started_nanos});
    }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;
    ~Entry() {
      MutexLock lock(list_.mu_);
      list_.jobs_.erase(job_);
    }

   private:
    RunningJobs& list_;
    std::list<Job>::iterator job_;
  };

  // Returns the jobs, oldest first, with their progress at the monotonic time `now_nanos`.
  std::vector<JobStats> List(std::uint64_t now_nanos) const EXCLUDES(mu_) {
    std::vector<JobStats> result;
    MutexLock lock(mu_);
    for (const Job& job : jobs_) {
      JobStats& stats = result.emplace_back(job.stats);
      stats.progress = job.progress->part();
      if (now_nanos > job.started_nanos) stats.micros = (now_nanos - job.started_nanos) / 1000;
    }
    return result;
  }

 private:
  mutable Mutex mu_;
  std::list<Job> jobs_ GUARDED_BY(mu_);
};

struct JobContext {
  // `log_files` is nullptr if the database has no WAL because the application keeps its own log.
  JobContext(EngineContext& context, Executor& threads, LsmTree& lsm_tree, TableCache& table_cache,
             LogFiles* log_files, JobSignals callbacks);

  // Returns false if the database is closing or read-only.
  bool MayStartJobs() const { return !stop.load() && !health.poisoned(); }
  // Tells the thread-safety analysis that `held` is `mu`. A function that another class calls under
  // `mu` takes the mutex as an argument, and passes it to this function.
  void AssertHeld(const Mutex& held) const REQUIRES(held) BEACHDB_TSA(assert_capability(mu)) {
    CHECK(&held == &mu);
  }
  TableOpener Opener() const {
    return [this](const FileRef& file) { return tables.SlotOf(file)->Open(); };
  }
  // Cleans up after a job whose manifest edit failed, and returns `error`. `made` holds the file
  // numbers of the job's new tables. If the edit may have reached the disk, the database becomes
  // read-only. Otherwise the new tables are removed, so that retries do not fill the disk.
  Status NotInstalled(const Error& error, const std::vector<std::uint64_t>& made);
  // Records the event of a job that has just ended.
  void Report(Event event, std::uint64_t started_nanos) const;

  EngineContext& engine;
  Executor& executor;
  LsmTree& tree;
  TableCache& tables;
  LogFiles* const logs;
  const CompactionLimits limits;
  const JobSignals signals;

  SharedAtomic<bool> stop{false};  // true once the database is closing
  std::atomic<std::uint64_t> next_job{1};
  RunningJobs running;
  Mutex mu;
  CondVar progress;  // notified when a flush or a compaction ends or fails
  HealthTracker health{engine, mu, progress, stop};
  ReserveManager reserve;
};

}  // namespace beachdb
