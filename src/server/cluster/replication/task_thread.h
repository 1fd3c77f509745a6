// Runs slow tasks one after another, on a thread of its own or on those of a pool.
// Thread safety: thread-safe after Start.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "base/try.h"
#include "net/network.h"
#include "net/task_pool.h"

namespace beachdb::cluster {

class TaskThread {
 public:
  // The tasks run in `pool` unless it is null.
  explicit TaskThread(net::Network& network, net::TaskPool* pool = nullptr) : network_(network) {
    if (pool != nullptr) in_pool_.emplace(*pool, [this] { return Step(); });
  }
  TaskThread(const TaskThread&) = delete;
  TaskThread& operator=(const TaskThread&) = delete;

  // Waits for the running task, and drops the others.
  ~TaskThread() {
    {
      MutexLock lock(mu_);
      stopping_ = true;
    }
    changed_.NotifyAll();
    thread_.reset();
    if (in_pool_) in_pool_->Stop();
  }

  // Starts the thread. With a pool, the call does nothing and is not needed.
  Status Start(const char* name) {
    if (in_pool_) return OkStatus();
    ASSIGN_OR_RETURN(thread_, network_.Start(name, [this] { Run(); }));
    return OkStatus();
  }

  void Post(std::function<void()> task) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    tasks_.push_back(std::move(task));
    in_pool_ ? in_pool_->Wake() : changed_.NotifyAll();
  }

  bool idle() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return tasks_.empty() && !running_;
  }

 private:
  void Run() EXCLUDES(mu_) {
    for (MutexLock lock(mu_); !stopping_;)
      tasks_.empty() ? network_.Wait(mu_, changed_) : RunFirst();
  }

  std::uint64_t Step() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (!tasks_.empty()) RunFirst();
    return tasks_.empty() ? net::PoolTask::kNever : net::PoolTask::kAtOnce;
  }

  void RunFirst() REQUIRES(mu_) {
    std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    running_ = true;
    {
      const MutexUnlock unlock(mu_);
      std::exchange(task, nullptr)();  // The task's captures are also destroyed without the lock.
    }
    running_ = false;
  }

  net::Network& network_;
  mutable Mutex mu_;
  CondVar changed_;
  std::deque<std::function<void()>> tasks_ GUARDED_BY(mu_);
  bool running_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
  std::unique_ptr<net::Thread> thread_;
  std::optional<net::PoolTask> in_pool_;
};

}  // namespace beachdb::cluster
