// Prepares WAL files and records them in the manifest. It does both in the background, so that
// writers rarely wait for the file system.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <memory>

#include "background/job_context.h"
#include "base/mutex.h"
#include "wal/log_writer.h"

namespace beachdb {

class LogPreparer {
 public:
  explicit LogPreparer(JobContext& jobs) : jobs_(jobs) {}

  // Schedules a task that creates the next WAL file in advance. The task also fills the space after
  // the last record of the WAL file `current` with zeros, which makes later syncs faster. `current`
  // may be nullptr.
  void Schedule(std::shared_ptr<LogWriter> current) EXCLUDES(mu_);
  // Schedules a task that records in the manifest that all writes up to `seqno` are durable, so
  // that recovery notices their loss. If the last such task is recent, the function instead
  // requests a reminder from the idle timer, which must call the function again.
  void RecordDurable(Seqno seqno) EXCLUDES(mu_);
  // Returns true from a call of Schedule(nullptr) until a task has ended.
  bool is_behind() const { return behind_.load(std::memory_order_relaxed); }
  // Waits until no task is queued or running. REQUIRES: JobContext::stop is true.
  void AwaitStopped() EXCLUDES(mu_);

 private:
  void PrepareTask(LogWriter* current) EXCLUDES(mu_);
  void RecordTask(Seqno durable_seqno) EXCLUDES(mu_);
  bool MayRecord() const { return jobs_.MayStartJobs() && jobs_.engine.reserve.held(); }
  // Calls LsmTree::RecordLogs, and makes the database read-only if the manifest has failed.
  void Record(std::uint64_t prepared, Seqno durable_seqno);

  JobContext& jobs_;
  Mutex mu_;
  CondVar ended_;
  int tasks_ GUARDED_BY(mu_) = 0;
  bool is_recording_ GUARDED_BY(mu_) = false;
  std::uint64_t record_at_ GUARDED_BY(mu_) = 0;  // in monotonic nanoseconds
  std::atomic<bool> behind_{false};              // changes only while mu_ is held
};

}  // namespace beachdb
