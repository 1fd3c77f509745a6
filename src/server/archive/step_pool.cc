#include "archive/step_pool.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::archive {

StepPool::~StepPool() {
  std::vector<std::unique_ptr<net::Thread>> threads;  // are joined after the lock is released
  MutexLock lock(mu_);
  ends_ = true;
  changed_.NotifyAll();
  if (uses_timer_) timer_->Wake();
  threads = std::move(threads_);
}

std::uint64_t StepPool::NewId() {
  MutexLock lock(mu_);
  return ++last_id_;
}

Status StepPool::Add(std::uint64_t id, Step step) {
  {
    MutexLock lock(mu_);
    if (timer_ == nullptr) {
      ASSIGN_OR_RETURN(timer_, network_.NewPoller());
    }
    tasks_.emplace(id, Task{std::move(step)});
    if (uses_timer_) timer_->Wake();
    if (threads_started_ >= std::min(tasks_.size(), threads_max_)) return OkStatus();
    ++threads_started_;
  }
  Result<std::unique_ptr<net::Thread>> thread = network_.Start(name_, [this] { Run(); });
  MutexLock lock(mu_);
  if (!thread.ok()) {
    --threads_started_;
    return thread.error();
  }
  threads_.push_back(*std::move(thread));
  return OkStatus();
}

void StepPool::Wake(std::uint64_t id) {
  const std::uint64_t now = Nanos();
  MutexLock lock(mu_);
  const auto task = tasks_.find(id);
  if (task == tasks_.end()) return;
  task->second.due_nanos = std::min(task->second.due_nanos, now);
  if (uses_timer_) timer_->Wake();
}

void StepPool::Remove(std::uint64_t id) {
  Step step;  // is destroyed after the lock is released
  MutexLock lock(mu_);
  const auto task = tasks_.find(id);
  if (task == tasks_.end()) return;
  task->second.is_removed = true;
  while (task->second.runs) network_.Wait(mu_, changed_);
  step = std::move(task->second.step);
  tasks_.erase(task);
}

StepPool::Task* StepPool::FirstDue() {
  Task* first = nullptr;
  for (auto& [id, task] : tasks_) {
    if (task.runs || task.is_removed) continue;
    if (first == nullptr || task.due_nanos < first->due_nanos) first = &task;
  }
  return first;
}

void StepPool::RunTask(Task& task) {
  task.runs = true;
  task.due_nanos = kNever;
  changed_.NotifyAll();  // Another thread takes over the timer.
  std::uint64_t next_nanos = 0;
  {
    MutexUnlock unlock(mu_);
    next_nanos = task.step();
    // A step that is always due must not keep the others waiting.
    next_nanos = std::max(next_nanos, Nanos());
  }
  task.runs = false;
  task.due_nanos = std::min(task.due_nanos, next_nanos);
  if (task.is_removed) changed_.NotifyAll();
  if (uses_timer_) timer_->Wake();
}

void StepPool::Sleep(std::uint64_t nanos) {
  constexpr std::uint64_t kSleepNanosMax = 3'600'000'000'000;
  net::Poller& timer = *timer_;
  uses_timer_ = true;
  {
    MutexUnlock unlock(mu_);
    timer.AwaitWake(std::min(nanos, kSleepNanosMax));
  }
  uses_timer_ = false;
}

void StepPool::Run() {
  MutexLock lock(mu_);
  while (!ends_) {
    Task* const task = FirstDue();
    const std::uint64_t now = Nanos();
    const std::uint64_t due_nanos = task == nullptr ? kNever : task->due_nanos;
    if (due_nanos <= now) {
      RunTask(*task);
    } else if (uses_timer_) {
      network_.Wait(mu_, changed_);
    } else {
      Sleep(due_nanos - now);
    }
  }
}

}  // namespace beachdb::archive
