// Runs any number of tasks on a fixed number of threads. A task is a step function that runs when
// it is woken or its time has come, and never on two threads at once. Tasks that are due take
// turns, one step at a time. A pool without due tasks uses no CPU time.
//
// A step may block. If it takes long while other tasks wait, a new thread takes its thread's place,
// and the old thread ends with the step. One more thread keeps the timers and does that.
//
// Thread safety: thread-safe. Successive steps of a task may run on different threads, so a task
// must keep nothing between them that belongs to a thread. Lifetime: a pool outlives its tasks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::net {

class TaskPool;

class PoolTask {
 public:
  static constexpr std::uint64_t kAtOnce = 0, kNever = UINT64_MAX;
  // Does some work, and returns the monotonic time at which the next step is due.
  using Step = std::function<std::uint64_t()>;

  // The task sleeps until it is woken.
  PoolTask(TaskPool& pool, Step step);
  PoolTask(const PoolTask&) = delete;
  PoolTask& operator=(const PoolTask&) = delete;
  ~PoolTask() { Stop(); }

  // Makes a step begin after this call. If one is running, another follows it.
  void Wake();
  // Waits for the running step, after which no other begins. The step itself must not call this.
  void Stop();

 private:
  friend class TaskPool;

  TaskPool& pool_;
  const Step step_;
  // The pool's mutex guards the following fields.
  std::uint64_t due_at_ = kNever;  // is kNever unless the task sleeps
  bool is_woken_ = false;          // The task is in the queue, or enters it after its step.
  bool is_running_ = false;
  bool is_stopped_ = false;
};

struct TaskPoolOptions {
  const char* name = "";  // of the threads
  std::size_t threads = 1;
  // A step that has run for this time keeps no other task waiting any longer.
  std::uint64_t long_step_nanos = 10'000'000;
  std::function<void()> prepare_thread = {};  // runs first on each thread, and may be empty
  // At most this many steps run at once, not counting those that are long or in a BlockingScope.
  // With a low limit, one thread runs many short steps in a row, which saves a wake-up for each.
  std::size_t concurrency = SIZE_MAX;
};

class TaskPool {
 public:
  // A step holds this object while it waits for the disk, so that other steps can run meanwhile.
  class BlockingScope {
   public:
    explicit BlockingScope(TaskPool& pool);
    BlockingScope(const BlockingScope&) = delete;
    BlockingScope& operator=(const BlockingScope&) = delete;
    ~BlockingScope();

   private:
    TaskPool& pool_;
  };

  TaskPool(Network& network, Logger logger, TaskPoolOptions options);
  TaskPool(const TaskPool&) = delete;
  TaskPool& operator=(const TaskPool&) = delete;
  ~TaskPool();

  // Starts the threads that do not run yet. It must succeed before any task is woken.
  Status Start() EXCLUDES(mu_);

 private:
  friend class PoolTask;

  // The place of one thread in the pool.
  struct Worker {
    std::unique_ptr<Thread> thread;
    std::uint64_t thread_number = 0;
    std::uint64_t busy_since = PoolTask::kNever;
    bool is_idle = false;
    CondVar wakeup;
  };

  void Add(PoolTask& task) EXCLUDES(mu_);
  void Wake(PoolTask& task) EXCLUDES(mu_);
  void Remove(PoolTask& task) EXCLUDES(mu_);

  std::uint64_t Now() const { return clock_.MonotonicNanos(); }
  void Enqueue(PoolTask& task) REQUIRES(mu_);
  // Returns whether a task is queued for which no thread is on its way.
  bool HasBacklog() const REQUIRES(mu_) { return queue_.size() > threads_waking_; }
  // Returns whether the limit of concurrency lets one of the idle threads work.
  bool MayWakeThread() const REQUIRES(mu_);
  // Finds a thread for the backlog, and returns its worker if the caller must notify it.
  Worker* ClaimWorker() REQUIRES(mu_);

  // Gives the worker a new thread.
  Status StartThread(Worker& worker) REQUIRES(mu_);
  void Work(Worker& worker, std::uint64_t thread_number) EXCLUDES(mu_);
  // Runs a step of the first queued task, and releases the lock meanwhile.
  void RunStep(Worker& worker) REQUIRES(mu_);

  void SetTimer(std::uint64_t time) REQUIRES(mu_);
  void KeepTime(Poller& timer) EXCLUDES(mu_);
  // These functions return the time at which they must be called again.
  std::uint64_t WakeDueTasks(std::uint64_t now) REQUIRES(mu_);
  std::uint64_t ReplaceSlowThreads(std::uint64_t now) REQUIRES(mu_);

  Network& network_;
  Clock& clock_;
  const Logger logger_;
  const TaskPoolOptions options_;

  Mutex mu_;
  CondVar step_ended_;  // is notified only for a stopped task
  std::vector<PoolTask*> tasks_ GUARDED_BY(mu_);
  std::deque<PoolTask*> queue_ GUARDED_BY(mu_);
  std::vector<Worker> workers_ GUARDED_BY(mu_);
  std::vector<Worker*> idle_ GUARDED_BY(mu_);  // The last one has the warmest CPU caches.
  std::size_t threads_waking_ GUARDED_BY(mu_) = 0;
  std::size_t threads_blocked_ GUARDED_BY(mu_) = 0;
  std::uint64_t threads_started_ GUARDED_BY(mu_) = 0;
  std::map<std::uint64_t, std::unique_ptr<Thread>> replaced_ GUARDED_BY(mu_);  // by number
  std::vector<std::unique_ptr<Thread>> ended_ GUARDED_BY(mu_);  // are yet to be joined
  bool lacks_threads_ GUARDED_BY(mu_) = false;
  bool stopping_ GUARDED_BY(mu_) = false;
  // A task that moves its time back leaves the timer alone, which may therefore ring early.
  std::uint64_t timer_at_ GUARDED_BY(mu_) = PoolTask::kNever;
  std::unique_ptr<Poller> timer_ GUARDED_BY(mu_);
  std::unique_ptr<Thread> timer_thread_ GUARDED_BY(mu_);
};

}  // namespace beachdb::net
