// Wraps the system Environment and counts background tasks, so that a test can wait until a
// database has finished its background work. A test can also keep compactions from starting.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "io/environment.h"

namespace beachdb {

// The class is thread-safe. It must outlive the databases that use it.
class IdleWorld final : public Environment {
 public:
  // No compaction starts while this object exists. Closing a database waits for its scheduled
  // compactions, so the object must be destroyed first.
  class CompactionPause {
   public:
    explicit CompactionPause(IdleWorld& world) : world_(world) { world_.SetPaused(true); }
    ~CompactionPause() { world_.SetPaused(false); }
    CompactionPause(const CompactionPause&) = delete;
    CompactionPause& operator=(const CompactionPause&) = delete;

   private:
    IdleWorld& world_;
  };

  FileSystem& file_system() override { return SystemEnvironment().file_system(); }
  Clock& clock() override { return SystemEnvironment().clock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    ASSIGN_OR_RETURN(auto executor, SystemEnvironment().MakeExecutor(compaction_threads));
    return std::unique_ptr<Executor>(std::make_unique<Counting>(std::move(executor), *this));
  }
  std::uint64_t Seed() override { return SystemEnvironment().Seed(); }

  // Blocks until no task is running or scheduled.
  void AwaitIdle() {
    MutexLock lock(mu_);
    while (tasks_ > 0) idle_.Wait(mu_);
  }

 private:
  class Counting final : public Executor {
   public:
    Counting(std::unique_ptr<Executor> executor, IdleWorld& world)
        : executor_(std::move(executor)), world_(world) {}
    void Schedule(Lane lane, std::function<void()> task) override {
      world_.Add(1);
      executor_->Schedule(lane, [this, lane, task = std::move(task)] {
        if (lane == Lane::kCompact) world_.AwaitEndOfPause();
        task();
        world_.Add(-1);
      });
    }
    void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { executor_->Wait(mu, cv); }
    void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor what) override {
      executor_->WaitWhile(word, value, what);
    }
    void WakeAll(std::atomic<std::uint32_t>& word) override { executor_->WakeAll(word); }
    bool Yield() override { return executor_->Yield(); }

   private:
    const std::unique_ptr<Executor> executor_;
    IdleWorld& world_;
  };

  void Add(int tasks) {
    MutexLock lock(mu_);
    tasks_ += tasks;
    if (tasks_ == 0) idle_.NotifyAll();
  }

  void SetPaused(bool paused) {
    MutexLock lock(mu_);
    paused_ = paused;
    resumed_.NotifyAll();
  }

  void AwaitEndOfPause() {
    MutexLock lock(mu_);
    while (paused_) resumed_.Wait(mu_);
  }

  Mutex mu_;
  CondVar idle_;
  CondVar resumed_;
  bool paused_ GUARDED_BY(mu_) = false;
  int tasks_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
