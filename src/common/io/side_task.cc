#include "io/side_task.h"

#include <cstdint>
#include <utility>

#include "base/mutex.h"
#include "base/out_of_memory.h"

namespace beachdb {

struct SideTask::Shared {
  enum class Phase : std::uint8_t { kQueued, kRunning, kEnded };

  explicit Shared(std::function<Status()> function) : work(std::move(function)) {}

  void RunIfQueued() EXCLUDES(mu) {
    MutexLock lock(mu);
    if (phase != Phase::kQueued) return;
    phase = Phase::kRunning;
    Status result;
    {
      MutexUnlock unlock(mu);
      result = CatchOutOfMemory("a background job", std::cref(work));
    }
    status = std::move(result);
    phase = Phase::kEnded;
    ended.NotifyAll();
  }

  void Stop(Executor& executor) REQUIRES(mu) {
    while (phase == Phase::kRunning) executor.Wait(mu, ended);
    phase = Phase::kEnded;
  }

  const std::function<Status()> work;
  Mutex mu;
  CondVar ended;
  Phase phase GUARDED_BY(mu) = Phase::kQueued;
  Status status GUARDED_BY(mu);
};

SideTask::SideTask(Executor& executor, Lane lane, std::function<Status()> work)
    : executor_(executor), shared_(std::make_shared<Shared>(std::move(work))) {
  executor_.Schedule(lane, [shared = shared_] { shared->RunIfQueued(); });
}

SideTask::~SideTask() {
  MutexLock lock(shared_->mu);
  shared_->Stop(executor_);
}

Status SideTask::Finish() {
  shared_->RunIfQueued();
  MutexLock lock(shared_->mu);
  shared_->Stop(executor_);
  return shared_->status;
}

}  // namespace beachdb
