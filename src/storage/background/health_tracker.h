// Tracks the errors of background jobs, and the fatal error that makes a database read-only.
//
// The database is in one of three states:
//
//   healthy    No error is recorded.
//   retrying   A job failed for lack of space or with an I/O error, and runs again after a pause.
//              Reads continue, and so do writes while the memtables have space. The database is
//              healthy again when the job succeeds (RecordOutcomeLocked).
//   read-only  The state on disk is unknown until recovery reads it, for example because a sync of
//              the WAL or the manifest failed (Poison). Reads continue, writes return the cause,
//              and no job starts. Only reopening the database leaves this state.
//
// Thread safety: thread-safe. The tracker uses the mutex and the condition variable of JobContext,
// so a thread that waits for a job cannot miss its failure. Functions that end in "Locked" take
// that mutex as an argument, which lets the thread-safety analysis check their callers. Log
// messages are queued under the mutex and written later by EmitMessages, because the logger may
// run user code.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "tree/engine_context.h"

namespace beachdb {

class HealthTracker {
 public:
  // The kinds of background jobs that are retried after a failure. kCompaction stands for all jobs
  // of the compaction threads. If both kinds are failing, LatestError reports the flush.
  enum class Job : std::uint8_t { kFlush, kCompaction };

  // `progress` is notified when a job fails or the database becomes read-only. `stop` becomes true
  // when the database closes. All arguments must outlive the tracker.
  HealthTracker(EngineContext& context, Mutex& mu, CondVar& progress,
                const SharedAtomic<bool>& stop)
      : context_(context), mu_(mu), progress_(progress), stop_(stop) {}

  // Returns true if a fatal error has made the database read-only. This function takes no lock.
  bool poisoned() const { return poisoned_.load(std::memory_order_acquire); }
  // Returns OK, or the error that every write must return because the database is read-only.
  Status CheckWritable() const EXCLUDES(mu_) { return poisoned() ? PoisonError() : OkStatus(); }
  // The analysis cannot see that `mu` still protects the returned reference after the call.
  const Status& CheckWritableLocked(const Mutex& mu) const REQUIRES(mu) NO_THREAD_SAFETY_ANALYSIS;
  // Returns the error that made the database read-only, or else the error of a job that is being
  // retried, or else OK.
  Status LatestError() const EXCLUDES(mu_);
  // Returns the result of the latest attempt of `job`.
  const Status& OutcomeLocked(const Mutex& mu, Job job) const REQUIRES(mu);

  // Makes the database read-only until it is reopened. Only the first cause is kept.
  void Poison(const Error& cause) EXCLUDES(mu_);
  // Runs `step`, which is part of a background job or a write, and returns the step's status. If
  // the step throws std::bad_alloc, this function makes the database read-only and returns an
  // error. Continuing would be unsafe, because the step may be half done and other threads may be
  // waiting for its result.
  template <typename Step>
  Status Survive(Step step) noexcept {
    try {
      return step();
    } catch (const std::bad_alloc&) {
      Error error = OutOfMemory();
      Poison(error);
      return error;
    }
  }
  // Makes the database read-only after an allocation has failed. This variant is for callers that
  // already hold the mutex.
  void PoisonOutOfMemoryLocked(const Mutex& mu) REQUIRES(mu);

  // Records the result of an attempt to run `job`. If the job has just started or stopped failing,
  // a log message is queued.
  void RecordOutcomeLocked(const Mutex& mu, Job job, const Status& outcome) REQUIRES(mu);
  // Releases the mutex and sleeps until the retry of `job` is due, unless the database is closing.
  void PauseBeforeRetryLocked(Mutex& mu, Job job) REQUIRES(mu);
  // Ends the current or next pause of each kind of job, so that a failed job retries at once.
  void RequestRetry() {
    for (SharedAtomic<bool>& requested : retry_now_) requested.store(true);
  }
  // Works like RequestRetry for one kind of job.
  void RequestRetry(Job job) { retry_now_[static_cast<std::size_t>(job)].store(true); }
  // Forgets the request for `job`, because a new attempt is starting anyway.
  void ResetRetryRequest(Job job) { retry_now_[static_cast<std::size_t>(job)].store(false); }
  // Records the result of preparing a WAL file, and queues a warning for the first of a series of
  // failures. Such a failure does not affect the health of the database.
  void RecordLogPreparation(Status prepared) EXCLUDES(mu_);

  // Writes the queued log messages to the logger, and starts the delivery of pending events. A
  // background task must call this before it marks itself as finished. Otherwise Background::Stop
  // could return while the call is still running.
  void EmitMessages() EXCLUDES(mu_);

 private:
  static constexpr std::size_t kJobs = 2;

  // Tells the thread-safety analysis that `mu`, which the caller holds, is mu_.
  void AssertHeld(const Mutex& mu) const REQUIRES(mu) BEACHDB_TSA(assert_capability(mu_)) {
    CHECK(&mu == &mu_);
  }
  static Error OutOfMemory();
  Status PoisonError() const EXCLUDES(mu_);
  void PoisonLocked(const Error& cause) REQUIRES(mu_);
  void QueueMessage(LogLevel level, std::string line) REQUIRES(mu_);
  void PauseBeforeRetry(Job job) EXCLUDES(mu_);

  EngineContext& context_;
  Mutex& mu_;
  CondVar& progress_;
  const SharedAtomic<bool>& stop_;

  SharedAtomic<bool> poisoned_{false};
  // For each Job, true if it must retry without a pause after a failure.
  std::array<SharedAtomic<bool>, kJobs> retry_now_{};
  Status poison_ GUARDED_BY(mu_);                       // OK unless the database is read-only
  std::array<Status, kJobs> outcomes_ GUARDED_BY(mu_);  // the latest result of each Job
  // The result of the latest attempt to prepare a WAL file in the background.
  Status log_preparation_ GUARDED_BY(mu_);
  // Log messages that are waiting for EmitMessages to write them.
  std::vector<std::pair<LogLevel, std::string>> messages_ GUARDED_BY(mu_);
};

}  // namespace beachdb
