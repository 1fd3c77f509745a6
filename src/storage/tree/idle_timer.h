// Reports when the database becomes idle, which means that nothing was written for a tenth of a
// second. Reads and other load on the machine are ignored.
//
// To keep writes cheap, a write does not read the clock. It only resets a count of timer ticks, and
// the database is idle once that count reaches kTicks. The timer stops ticking while the database
// is idle.
//
// The executor supports only one alarm, so this timer also runs a second callback, the "reminder",
// for other periodic work. The reminder runs about a second after a write, and whenever RemindIn
// requests it. Only the earliest pending request is kept, so the callback must request any later
// reminders again.
//
// Thread safety: thread-safe.
// Lifetime: the timer must outlive the executor.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutex.h"
#include "io/clock.h"
#include "io/executor.h"

namespace beachdb {

class IdleTimer {
 public:
  static constexpr std::uint64_t kTickNanos = 50'000'000;
  // The number of ticks without a write after which the database is idle. The first tick may come
  // immediately after a write, so three ticks guarantee two full intervals.
  static constexpr int kTicks = 3;
  static constexpr std::uint64_t kReminderNanos = 1'000'000'000;

  explicit IdleTimer(Clock& clock) : clock_(clock) {}

  // Starts the timer as if a write had just happened. `tell` is called each time the database
  // becomes idle. `remind` is called about a second after a write, and when RemindIn requests it.
  // Neither callback may block or throw.
  void Start(Executor& executor, std::function<void()> tell, std::function<void()> remind) {
    MutexLock lock(mu_);
    tell_ = std::move(tell);
    remind_ = std::move(remind);
    ticks_.store(1);
    {
      MutexLock alarm(alarm_mu_);
      executor_ = &executor;
    }
    Wind();
  }
  // Stops the timer. When this returns, no callback is running and none will start.
  void Stop() {
    MutexLock lock(mu_);
    tell_ = nullptr;
    MutexLock alarm(alarm_mu_);
    executor_ = nullptr;
  }

  void NoteWrite() {
    if (ticks_.load(std::memory_order_relaxed) != 0 && ticks_.exchange(0) == kTicks) Wind();
  }
  bool is_idle() const { return ticks_.load() == kTicks; }
  // Returns how long the database has been idle, or 0 if it is not idle.
  std::uint64_t IdleNanos() const {
    if (!is_idle()) return 0;
    const std::uint64_t since = ticked_at_.load();
    return clock_.MonotonicNanos() - since;
  }

  // Schedules the `remind` callback (see Start) to run within `nanos` nanoseconds. The caller may
  // hold any lock.
  void RemindIn(std::uint64_t nanos) {
    MutexLock lock(alarm_mu_);
    if (executor_ == nullptr) return;
    const std::uint64_t now = clock_.MonotonicNanos();
    remind_at_ = std::min(remind_at_, now + nanos);
    // Set an alarm only if the database is idle, because the periodic timer is then stopped. While
    // the timer is running, Tick calls the `remind` callback at the requested time.
    if (is_idle()) executor_->SetAlarm(remind_at_ - std::min(remind_at_, now), [this] { Ring(); });
  }

 private:
  static constexpr std::uint64_t kNoReminder = ~std::uint64_t{0};

  [[gnu::cold, gnu::noinline]] void Wind() {
    MutexLock lock(alarm_mu_);
    if (executor_ != nullptr) executor_->SetAlarm(kTickNanos, [this] { Tick(); });
  }
  void Tick() {
    MutexLock lock(mu_);
    if (!tell_) return;
    const std::uint64_t now = clock_.MonotonicNanos();
    ticked_at_.store(now);
    if (ticks_.fetch_add(1) + 1 < kTicks) {
      Wind();
    } else {
      tell_();
    }
    if (TakeReminder(now)) remind_();
    RemindIn(kReminderNanos);
  }
  void Ring() {
    MutexLock lock(mu_);
    if (tell_ && TakeReminder(kNoReminder)) remind_();
  }
  // Returns true if the time requested with RemindIn has been reached at `now`. In that case the
  // request is cleared.
  bool TakeReminder(std::uint64_t now) {
    MutexLock lock(alarm_mu_);
    if (remind_at_ == kNoReminder || remind_at_ > now) return false;
    remind_at_ = kNoReminder;
    return true;
  }

  Clock& clock_;
  // The number of timer ticks since the last write. The timer stops when this reaches kTicks.
  std::atomic<int> ticks_{0};
  std::atomic<std::uint64_t> ticked_at_{0};
  Mutex mu_;
  std::function<void()> tell_ GUARDED_BY(mu_);
  std::function<void()> remind_ GUARDED_BY(mu_);
  Mutex alarm_mu_;  // While this lock is held, no other lock may be taken except the executor's.
  Executor* executor_ GUARDED_BY(alarm_mu_) = nullptr;
  std::uint64_t remind_at_ GUARDED_BY(alarm_mu_) = kNoReminder;
};

}  // namespace beachdb
