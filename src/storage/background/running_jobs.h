// Lists the flushes and compactions that are running, for Db::RunningJobs.
//
// Thread safety: thread-safe. No other lock is taken while mu_ is held.
#pragma once

#include <cstdint>
#include <list>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/stats.h"
#include "compaction/job_progress.h"

namespace beachdb {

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

}  // namespace beachdb
