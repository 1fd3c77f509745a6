// Wraps the system Environment and counts background tasks, so that a test can wait until a
// database has finished its background work.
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
      executor_->Schedule(lane, [this, task = std::move(task)] {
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

  Mutex mu_;
  CondVar idle_;
  int tasks_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
