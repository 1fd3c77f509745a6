// Whether the server takes writes, and why not. Each change is logged once. Thread safety: all of
// it.
#pragma once

#include <atomic>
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

  // The database is read-only until a restart.
  void Halt(const Error& cause) EXCLUDES(mu_);
  Status halted() const EXCLUDES(mu_);
  // How the latest turn has ended.
  void NoteWrite(const Status& outcome) EXCLUDES(mu_);
  // Records how far the time of TTLs is ahead of the system clock (CommitLog::ClockLeadMs).
  void NoteClockLead(std::uint64_t lead_ms) EXCLUDES(mu_);
  void BeginStopping() { stopping_.store(true); }

  // Whether a balancer should send clients here. With a full disk: yes, reads and deletions work.
  bool ready() const { return !stopping_.load() && halted().ok(); }
  // Returns false if the database is read-only or the latest write failed.
  bool writes_work() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return halted_.ok() && latest_write_.ok();
  }
  // What an operator should know, in plain words; none: all is well.
  std::vector<std::string> Messages() const EXCLUDES(mu_);

 private:
  const Logger& logger_;
  std::atomic<bool> stopping_{false};
  mutable Mutex mu_;
  std::uint64_t clock_lead_ms_ GUARDED_BY(mu_) = 0;
  Status halted_ GUARDED_BY(mu_);
  Status latest_write_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
