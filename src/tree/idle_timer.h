// Tells when the database has become idle: nothing was written for a tenth of a second. Reads do
// not count, nor does what else the machine has to do.
//
// A write reads no clock: it resets a count of ticks. An idle database does not tick.
//
// Thread safety: all of it, after Start. Lifetime: outlives the executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutex.h"
#include "io/executor.h"

namespace beachdb {

class IdleTimer {
 public:
  static constexpr std::uint64_t kTickNanos = 50'000'000;
  static constexpr int kTicks = 3;  // the first may come right behind a write

  // The opening counts as a write. `tell` must wait for nothing, and throw nothing.
  void Start(Executor& executor, std::function<void()> tell) {
    executor_ = &executor;
    MutexLock lock(mu_);
    tell_ = std::move(tell);
    ticks_.store(1);
    Wind();
  }
  // Returns when nobody is being told, and nobody will be.
  void Stop() {
    MutexLock lock(mu_);
    tell_ = nullptr;
  }

  void NoteWrite() {
    if (ticks_.load(std::memory_order_relaxed) != 0 && ticks_.exchange(0) == kTicks) Wind();
  }
  bool is_idle() const { return ticks_.load() == kTicks; }

 private:
  [[gnu::cold, gnu::noinline]] void Wind() {
    executor_->SetAlarm(kTickNanos, [this] { Tick(); });
  }
  void Tick() {
    MutexLock lock(mu_);
    if (!tell_) return;
    if (ticks_.fetch_add(1) + 1 < kTicks) return Wind();
    tell_();
  }

  Executor* executor_ = nullptr;
  std::atomic<int> ticks_{0};  // since the last write; below kTicks the alarm is set
  Mutex mu_;
  std::function<void()> tell_ GUARDED_BY(mu_);
};

}  // namespace beachdb
