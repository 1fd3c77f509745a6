// Runs many repeating steps on a few threads. A step never runs on two threads at once. The pool
// starts one thread for each step, up to its limit.
//
// Thread safety: thread-safe. Lifetime: all steps must be removed before the pool is destroyed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::archive {

class StepPool {
 public:
  static constexpr std::uint64_t kNever = UINT64_MAX;
  // Does some work, and returns the monotonic time of its next run.
  using Step = std::function<std::uint64_t()>;

  // `name` is that of the threads.
  StepPool(net::Network& network, const char* name, std::size_t threads_max)
      : network_(network), name_(name), threads_max_(threads_max) {}
  ~StepPool();
  StepPool(const StepPool&) = delete;
  StepPool& operator=(const StepPool&) = delete;

  // Returns an ID that no other step of this pool has had.
  std::uint64_t NewId() EXCLUDES(mu_);
  // Adds a step, which is due at once. It fails only if a thread cannot be started.
  Status Add(std::uint64_t id, Step step) EXCLUDES(mu_);
  // Makes the step due. If it is running, it runs again afterwards. An unknown ID is ignored.
  void Wake(std::uint64_t id) EXCLUDES(mu_);
  // Waits until the step does not run, and destroys it. An unknown ID is ignored.
  void Remove(std::uint64_t id) EXCLUDES(mu_);

 private:
  struct Task {
    Step step;
    std::uint64_t due_nanos = 0;
    bool runs = false;
    bool is_removed = false;
  };

  std::uint64_t Nanos() const { return network_.clock().MonotonicNanos(); }
  void Run() EXCLUDES(mu_);
  // Returns the waiting task that is due first, or null.
  Task* FirstDue() REQUIRES(mu_);
  // These functions release the lock meanwhile.
  void RunTask(Task& task) REQUIRES(mu_);
  void Sleep(std::uint64_t nanos) REQUIRES(mu_);

  net::Network& network_;
  const char* const name_;
  const std::size_t threads_max_;

  Mutex mu_;
  CondVar changed_;
  std::map<std::uint64_t, Task> tasks_ GUARDED_BY(mu_);
  std::uint64_t last_id_ GUARDED_BY(mu_) = 0;
  // One idle thread sleeps on the timer, and the others wait for `changed_`.
  std::unique_ptr<net::Poller> timer_ GUARDED_BY(mu_);
  bool uses_timer_ GUARDED_BY(mu_) = false;
  bool ends_ GUARDED_BY(mu_) = false;
  std::size_t threads_started_ GUARDED_BY(mu_) = 0;
  std::vector<std::unique_ptr<net::Thread>> threads_ GUARDED_BY(mu_);
};

}  // namespace beachdb::archive
