// Flushes the sealed memtables on the flush thread, oldest first, and lets callers wait for that.
// A failed flush is retried after a pause.
//
// The output of compactions may be using the space that a flush needs. A flush that fails on a full
// disk therefore pauses the compactions. They resume when a flush succeeds, or when it fails while
// no compaction is running, because compactions are then not the cause.
//
// Thread safety: thread-safe. Public functions that end in "Locked" take JobContext::mu.
#pragma once

#include <cstddef>
#include <cstdint>

#include "background/cache_warmer.h"
#include "background/compaction_scheduler.h"
#include "background/job_context.h"
#include "background/job_throughput.h"
#include "background/value_gc.h"
#include "background/write_stall.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "compaction/job_progress.h"
#include "compaction/table_writer.h"

namespace beachdb {

class FlushScheduler {
 public:
  // Selects what happens when a caller starts waiting for a flush and the latest flush attempt has
  // already failed. With kLastAttempt, the caller gets the error of that attempt at once. With
  // kNewAttempt, the caller waits for a new attempt and gets its result. Writes use kLastAttempt,
  // and explicit flushes use kNewAttempt.
  enum class RetryPolicy : std::uint8_t { kLastAttempt, kNewAttempt };

  FlushScheduler(JobContext& jobs, CompactionScheduler& compactions, CacheWarmer& warmer,
                 ValueGc& value_gc)
      : jobs_(jobs), compactions_(compactions), warmer_(warmer), value_gc_(value_gc) {}

  // Starts the flush task if a memtable is waiting.
  void ScheduleLocked(const Mutex& mu) REQUIRES(mu);
  // Returns true if the flush task is queued or running.
  bool IsRunningLocked(const Mutex& mu) const REQUIRES(mu);

  // These functions implement those of the same name in Background.
  Status AwaitWaitingBelow(std::size_t count, RetryPolicy retry);
  Status AwaitFlushed(std::uint64_t count, RetryPolicy retry);

  // Sets the fields of `pressure` that describe the running flush.
  void ReportPressure(WritePressure& pressure) const;

 private:
  template <typename Condition>
  Status Await(RetryPolicy retry, Condition reached);
  void FlushTask();
  Status FlushAll();
  // Calls FlushOldest. If the disk is full, frees the disk space that was preallocated for this
  // case (see ReserveManager) and tries once more.
  Status FlushOldestUsingReserve(const MemTableRun& run);
  Status FlushOldest(const MemTableRun& run);
  Result<JobResult> WriteTables(const MemTableRun& run, std::uint64_t job);
  // Replaces the memtable with the tables in `written`. `job` is 0 if the memtable is empty.
  Status Install(const MemTableRun& run, JobResult written, std::uint64_t job,
                 std::uint64_t started_nanos);

  JobContext& jobs_;
  CompactionScheduler& compactions_;
  CacheWarmer& warmer_;
  ValueGc& value_gc_;
  JobProgress progress_;
  JobThroughput throughput_;

  bool running_ GUARDED_BY(jobs_.mu) = false;
  std::uint64_t attempts_begun_ GUARDED_BY(jobs_.mu) = 0;
  std::uint64_t attempts_ended_ GUARDED_BY(jobs_.mu) = 0;
  // The number of memtables that have been flushed. Unlike LsmTree::flushed, it is incremented only
  // after the flush has been recorded in the event log.
  std::uint64_t flushed_ GUARDED_BY(jobs_.mu) = 0;
};

}  // namespace beachdb
