// Tracks whether a shard can accept writes, and the reason if it cannot. Each change of state is
// logged once. Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"

namespace beachdb::service {

class Health {
 public:
  explicit Health(const Logger& logger) : logger_(logger) {}

  // Records that the database is read-only until the server restarts.
  void Halt(const Error& cause) EXCLUDES(mu_);
  // Returns the error that writes get after Halt, or OK if Halt was not called.
  Status halted() const EXCLUDES(mu_);
  // Records whether the latest write to the database succeeded.
  void NoteWrite(const Status& outcome) EXCLUDES(mu_);
  // Records how far the clock used for TTLs is ahead of the system clock (see
  // LogView::ClockLeadMs).
  void NoteClockLead(std::int64_t lead_ms) EXCLUDES(mu_);
  // Records the outcome of a read from the database, of which only corruption matters.
  void NoteRead(const Status& outcome) EXCLUDES(mu_);
  // Returns the first corruption that a read has found, or OK.
  Status damage() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return damage_;
  }

  // Returns false if the database is read-only or the latest write failed.
  bool writes_work() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return halted_.ok() && latest_write_.ok();
  }
  // Returns a description of each current problem, for operators. The result is empty if the shard
  // is healthy.
  std::vector<std::string> Messages() const EXCLUDES(mu_);

 private:
  const Logger& logger_;
  mutable Mutex mu_;
  std::int64_t clock_lead_ms_ GUARDED_BY(mu_) = 0;
  Status halted_ GUARDED_BY(mu_);
  Status damage_ GUARDED_BY(mu_);
  Status latest_write_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
