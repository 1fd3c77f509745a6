#include "background/health_tracker.h"

#include <string_view>

namespace beachdb {
namespace {

constexpr std::uint64_t kRetryPause = 100'000'000;  // nanoseconds between attempts of a failed job
// A failed job that is waiting to retry wakes up at this interval, in nanoseconds. The job then
// checks whether the database is closing or an immediate retry was requested.
constexpr std::uint64_t kSleepSlice = 5'000'000;

// The names of the jobs in log messages and events, indexed by HealthTracker::Job.
constexpr std::array<std::string_view, 2> kRetriedJobNames = {"flush", "compaction"};

}  // namespace

Status HealthTracker::PoisonError() const {
  MutexLock lock(mu_);
  return poison_;
}

const Status& HealthTracker::CheckWritableLocked(const Mutex& mu) const {
  AssertHeld(mu);
  return poison_;
}

Status HealthTracker::LatestError() const {
  MutexLock lock(mu_);
  if (!poison_.ok()) return poison_;
  for (const Status& outcome : outcomes_) {
    if (!outcome.ok()) return outcome;
  }
  return OkStatus();
}

const Status& HealthTracker::OutcomeLocked(const Mutex& mu, Job job) const {
  AssertHeld(mu);
  return outcomes_[static_cast<std::size_t>(job)];
}

void HealthTracker::Poison(const Error& cause) {
  {
    MutexLock lock(mu_);
    PoisonLocked(cause);
  }
  EmitMessages();
}

void HealthTracker::PoisonOutOfMemoryLocked(const Mutex& mu) {
  AssertHeld(mu);
  PoisonLocked(OutOfMemory());
}

void HealthTracker::PoisonLocked(const Error& cause) {
  if (!poison_.ok()) return;
  poison_ =
      Error(Code::kShutDown, "read-only after a failure that leaves the disk's content unknown (" +
                                 cause.message() + "): reopen the database to recover");
  context_.events.Note(EventKind::kReadOnly, poison_.error().message());
  poisoned_.store(true, std::memory_order_release);
  QueueMessage(LogLevel::kError, poison_.error().message());
  progress_.NotifyAll();
}

Error HealthTracker::OutOfMemory() {
  return {Code::kIoError, "memory ran out in the middle of a write, a flush or a compaction"};
}

void HealthTracker::PauseBeforeRetryLocked(Mutex& mu, Job job) {
  if (stop_.load()) return;
  mu.Unlock();
  EmitMessages();
  PauseBeforeRetry(job);
  mu.Lock();
}

void HealthTracker::RecordOutcomeLocked(const Mutex& mu, Job job, const Status& outcome) {
  AssertHeld(mu);
  const std::string_view name = kRetriedJobNames[static_cast<std::size_t>(job)];
  Status& latest = outcomes_[static_cast<std::size_t>(job)];
  const bool changed = outcome.ok() != latest.ok();
  latest = outcome;
  if (outcome.ok()) {
    if (!changed) return;
    QueueMessage(LogLevel::kInfo, std::string(name) + " works again");
    context_.events.Note(EventKind::kRepair, name);
    return;
  }
  if (stop_.load()) return;
  if (changed) {
    QueueMessage(LogLevel::kWarning, std::string(name) + " failed and will be tried again: " +
                                         outcome.error().ToString());
    context_.events.Note(EventKind::kFailure,
                         std::string(name) + ": " + outcome.error().ToString());
  }
  progress_.NotifyAll();
}

void HealthTracker::PauseBeforeRetry(Job job) {
  const SharedAtomic<bool>& requested = retry_now_[static_cast<std::size_t>(job)];
  const std::uint64_t until = context_.clock.MonotonicNanos() + kRetryPause;
  while (!stop_.load() && !requested.load() && context_.clock.MonotonicNanos() < until) {
    context_.clock.SleepNanos(kSleepSlice);
  }
  ResetRetryRequest(job);
}

void HealthTracker::RecordLogPreparation(Status prepared) {
  MutexLock lock(mu_);
  if (!prepared.ok() && log_preparation_.ok()) {
    QueueMessage(LogLevel::kWarning, "preparing a log: " + prepared.ToString());
  }
  log_preparation_ = std::move(prepared);
}

void HealthTracker::QueueMessage(LogLevel level, std::string line) {
  messages_.emplace_back(level, std::move(line));
}

void HealthTracker::EmitMessages() {
  std::vector<std::pair<LogLevel, std::string>> lines;
  {
    MutexLock lock(mu_);
    lines.swap(messages_);
  }
  for (const auto& [level, line] : lines) context_.logger.Log(level, line);
  context_.events.TellSoon();
}

}  // namespace beachdb
