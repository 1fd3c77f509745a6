#include "net/task_pool.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "net/pool_wakes.h"

namespace beachdb::net {

PoolTask::PoolTask(TaskPool& pool, Step step) : pool_(pool), step_(std::move(step)) {
  pool_.Add(*this);
}

void PoolTask::Wake() { pool_.Wake(*this); }

void PoolTask::Stop() { pool_.Remove(*this); }

TaskPool::BlockingScope::BlockingScope(TaskPool& pool) : pool_(pool) {
  Worker* claimed = nullptr;
  {
    MutexLock lock(pool_.mu_);
    ++pool_.threads_blocked_;
    claimed = pool_.ClaimWorker();
  }
  if (claimed != nullptr) claimed->wakeup.NotifyAll();
}

TaskPool::BlockingScope::~BlockingScope() {
  MutexLock lock(pool_.mu_);
  --pool_.threads_blocked_;
}

TaskPool::TaskPool(Network& network, Logger logger, TaskPoolOptions options)
    : network_(network),
      clock_(network.clock()),
      logger_(std::move(logger)),
      options_(std::move(options)),
      workers_(options_.threads) {}

TaskPool::~TaskPool() {
  std::vector<std::unique_ptr<Thread>> threads;  // are joined after the lock is released
  MutexLock lock(mu_);
  CHECK(tasks_.empty() && replaced_.empty());
  stopping_ = true;
  threads.swap(ended_);
  for (Worker& worker : workers_) {
    worker.wakeup.NotifyAll();
    threads.push_back(std::move(worker.thread));
  }
  if (timer_ != nullptr) timer_->Wake();
  threads.push_back(std::move(timer_thread_));
}

Status TaskPool::Start() {
  MutexLock lock(mu_);
  if (timer_thread_ == nullptr) {
    ASSIGN_OR_RETURN(timer_, network_.NewPoller());
    const auto keep_time = [this, &timer = *timer_] { KeepTime(timer); };
    ASSIGN_OR_RETURN(timer_thread_, network_.Start("pool-timer", keep_time));
  }
  for (Worker& worker : workers_) {
    if (worker.thread == nullptr) RETURN_IF_ERROR(StartThread(worker));
  }
  return OkStatus();
}

// ---- the queue ----------------------------------------------------------------------------------

void TaskPool::Add(PoolTask& task) {
  MutexLock lock(mu_);
  tasks_.push_back(&task);
}

void TaskPool::Wake(PoolTask& task) {
  Worker* claimed = nullptr;
  {
    MutexLock lock(mu_);
    if (std::exchange(task.is_woken_, true) || task.is_running_ || task.is_stopped_) return;
    Enqueue(task);
    claimed = ClaimWorker();
  }
  // The thread would otherwise wake up only to wait for the lock.
  if (claimed != nullptr) PoolWakes::Notify(claimed->wakeup);
}

void TaskPool::Remove(PoolTask& task) {
  MutexLock lock(mu_);
  task.is_stopped_ = true;
  std::erase(tasks_, &task);
  std::erase(queue_, &task);
  while (task.is_running_) network_.Wait(mu_, step_ended_);
}

void TaskPool::Enqueue(PoolTask& task) {
  task.is_woken_ = true;
  task.due_at_ = PoolTask::kNever;
  queue_.push_back(&task);
}

bool TaskPool::MayWakeThread() const {
  if (idle_.empty()) return false;
  const std::size_t busy = workers_.size() - idle_.size();
  if (busy - std::min(busy, threads_blocked_) < options_.concurrency) return true;
  const auto is_slow = [this, now = Now()](const Worker& worker) {
    return now - std::min(now, worker.busy_since) >= options_.long_step_nanos;
  };
  return busy - static_cast<std::size_t>(std::ranges::count_if(workers_, is_slow)) <
         options_.concurrency;
}

TaskPool::Worker* TaskPool::ClaimWorker() {
  if (!HasBacklog()) return nullptr;
  if (!MayWakeThread()) {
    SetTimer(Now() + options_.long_step_nanos);
    return nullptr;
  }
  Worker* const worker = idle_.back();
  idle_.pop_back();
  worker->is_idle = false;
  ++threads_waking_;
  return worker;
}

// ---- the workers --------------------------------------------------------------------------------

Status TaskPool::StartThread(Worker& worker) {
  const std::uint64_t number = ++threads_started_;
  const auto work = [this, &worker, number] { Work(worker, number); };
  ASSIGN_OR_RETURN(std::unique_ptr<Thread> thread, network_.Start(options_.name, work));
  if (worker.thread != nullptr) replaced_[worker.thread_number] = std::move(worker.thread);
  worker.thread = std::move(thread);
  worker.thread_number = number;
  worker.busy_since = PoolTask::kNever;
  ++threads_waking_;
  return OkStatus();
}

void TaskPool::Work(Worker& worker, std::uint64_t thread_number) {
  if (options_.prepare_thread) options_.prepare_thread();
  MutexLock lock(mu_);
  --threads_waking_;
  while (worker.thread_number == thread_number) {
    worker.busy_since = PoolTask::kNever;
    idle_.push_back(&worker);
    if (!queue_.empty() && MayWakeThread()) {
      idle_.pop_back();
      RunStep(worker);
      continue;
    }
    if (!queue_.empty()) SetTimer(Now() + options_.long_step_nanos);
    worker.is_idle = true;
    while (worker.is_idle && !stopping_) network_.Wait(mu_, worker.wakeup);
    if (stopping_) return;
    --threads_waking_;
  }
  // This thread has been replaced, and its last task may be due again.
  if (Worker* const claimed = ClaimWorker()) claimed->wakeup.NotifyAll();
  ended_.push_back(std::move(replaced_.extract(thread_number).mapped()));
  timer_->Wake();
}

void TaskPool::RunStep(Worker& worker) {
  PoolTask& task = *queue_.front();
  queue_.pop_front();
  task.is_woken_ = false;
  task.is_running_ = true;
  const std::uint64_t began_at = worker.busy_since = Now();
  std::uint64_t due_at = 0;
  {
    const MutexUnlock unlock(mu_);
    due_at = task.step_();
  }
  task.is_running_ = false;
  if (task.is_stopped_) return step_ended_.NotifyAll();
  // The calling thread is free now, so no other must be woken.
  if (task.is_woken_ || due_at <= began_at) return Enqueue(task);
  task.due_at_ = due_at;
  SetTimer(due_at);
}

// ---- the timer ----------------------------------------------------------------------------------

void TaskPool::SetTimer(std::uint64_t time) {
  if (time >= timer_at_) return;
  timer_at_ = time;
  timer_->Wake();
}

void TaskPool::KeepTime(Poller& timer) {
  constexpr std::uint64_t kSleepNanosMax = 86'400'000'000'000;  // A poller cannot wait for ever.
  for (MutexLock lock(mu_); !stopping_;) {
    const std::uint64_t now = Now();
    if (now >= timer_at_) {
      const std::uint64_t next_task_at = WakeDueTasks(now);
      timer_at_ = std::min(next_task_at, ReplaceSlowThreads(now));
    }
    const std::uint64_t nanos = std::min(timer_at_ - now, kSleepNanosMax);
    std::vector<std::unique_ptr<Thread>> ended = std::exchange(ended_, {});
    const MutexUnlock unlock(mu_);
    if (ended.empty()) timer.AwaitWake(nanos);
    ended.clear();
  }
}

std::uint64_t TaskPool::WakeDueTasks(std::uint64_t now) {
  std::uint64_t next = PoolTask::kNever;
  for (PoolTask* const task : tasks_) {
    if (task->due_at_ <= now) Enqueue(*task);
    next = std::min(next, task->due_at_);
  }
  while (Worker* const claimed = ClaimWorker()) claimed->wakeup.NotifyAll();
  return next;
}

std::uint64_t TaskPool::ReplaceSlowThreads(std::uint64_t now) {
  std::uint64_t oldest_step = now;
  for (Worker& worker : workers_) {
    if (!HasBacklog()) break;
    if (now - std::min(now, worker.busy_since) < options_.long_step_nanos) {
      oldest_step = std::min(oldest_step, worker.busy_since);
      continue;
    }
    if (!idle_.empty()) continue;
    const Status started = StartThread(worker);
    if (!started.ok() && !lacks_threads_) {
      logger_.Warning(std::string("work is waiting for the threads named ") + options_.name +
                      ", which are all busy: " + started.error().message());
    }
    lacks_threads_ = !started.ok();
  }
  return HasBacklog() ? oldest_step + options_.long_step_nanos : PoolTask::kNever;
}

}  // namespace beachdb::net
