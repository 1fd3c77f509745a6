// A thread that runs slow tasks one after another. Thread safety: thread-safe after Start.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "base/try.h"
#include "net/network.h"

namespace beachdb::cluster {

class TaskThread {
 public:
  explicit TaskThread(net::Network& network) : network_(network) {}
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
  }

  Status Start(const char* name) {
    ASSIGN_OR_RETURN(thread_, network_.Start(name, [this] { Run(); }));
    return OkStatus();
  }

  void Post(std::function<void()> task) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    tasks_.push_back(std::move(task));
    changed_.NotifyAll();
  }

  bool idle() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return tasks_.empty() && !running_;
  }

 private:
  void Run() EXCLUDES(mu_) {
    for (MutexLock lock(mu_); !stopping_; running_ = false) {
      if (tasks_.empty()) {
        network_.Wait(mu_, changed_);
        continue;
      }
      std::function<void()> task = std::move(tasks_.front());
      tasks_.pop_front();
      running_ = true;
      const MutexUnlock unlock(mu_);
      std::exchange(task, nullptr)();  // The task's captures are also destroyed without the lock.
    }
  }

  net::Network& network_;
  mutable Mutex mu_;
  CondVar changed_;
  std::deque<std::function<void()>> tasks_ GUARDED_BY(mu_);
  bool running_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::cluster
