// Provides the Environment in which a corrupted image is opened. It has a single thread, a clock
// that advances only by sleeping, and a fixed seed. Opening a database therefore starts no threads,
// and the same image always behaves the same way.
//
// A background task runs only when a caller waits. If a caller waits and no task is left, the wait
// would never end, so the test aborts. Timers run only in OneThreadWorld::Rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/mutex.h"
#include "io/environment.h"

namespace beachdb {

class OneThreadExecutor final : public Executor {
 public:
  ~OneThreadExecutor() override {
    while (!tasks_.empty()) RunOne();
  }
  void Schedule(Lane /*lane*/, std::function<void()> task) override {
    tasks_.push_back(std::move(task));
  }
  void Wait(Mutex& mu, CondVar& /*cv*/) override REQUIRES(mu) {
    MutexUnlock unlock(mu);
    RunOne();
  }
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor) override {
    while (word.load() == value) RunOne();
  }
  void WakeAll(std::atomic<std::uint32_t>& /*word*/) override {}
  bool Yield() override { return true; }
  void SetAlarm(std::uint64_t /*nanos*/, const std::function<void()>& ring) override {
    alarm_ = ring;
  }

  // Runs the alarm if one is set, and then all tasks.
  void Ring() {
    if (alarm_) std::exchange(alarm_, nullptr)();
    while (!tasks_.empty()) RunOne();
  }

 private:
  void RunOne() {
    CHECK(!tasks_.empty());  // with no task left, the caller would wait forever
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }

  std::deque<std::function<void()>> tasks_;
  std::function<void()> alarm_;
};

class OneThreadWorld final : public Environment {
 public:
  explicit OneThreadWorld(FileSystem& fs, std::uint64_t seed = 1) : fs_(fs), seed_(seed) {}

  FileSystem& file_system() override { return fs_; }
  Clock& clock() override { return clock_; }
  Result<std::unique_ptr<Executor>> MakeExecutor(int /*compaction_threads*/) override {
    auto executor = std::make_unique<OneThreadExecutor>();
    newest_ = executor.get();
    return std::unique_ptr<Executor>(std::move(executor));
  }
  std::uint64_t Seed() override { return seed_++; }

  // Lets two seconds pass for the database that was opened last, which must still be open.
  void Rest() {
    for (int tick = 0; tick < 4; ++tick) {
      clock_.SleepNanos(500'000'000);
      newest_->Ring();
    }
  }

 private:
  class StillClock final : public Clock {
   public:
    std::uint64_t MonotonicNanos() override { return now_; }
    std::uint64_t WallMicros() override { return 1'700'000'000'000'000; }
    void SleepNanos(std::uint64_t nanos) override { now_ += nanos; }

   private:
    std::uint64_t now_ = 1;
  };

  FileSystem& fs_;
  StillClock clock_;
  std::uint64_t seed_;
  OneThreadExecutor* newest_ = nullptr;
};

}  // namespace beachdb
