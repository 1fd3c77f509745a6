#include "sstable/background_sync.h"

#include <cstdint>
#include <utility>

#include "base/mutex.h"
#include "base/out_of_memory.h"

namespace beachdb {

struct BackgroundSync::Shared {
  enum class Phase : std::uint8_t { kIdle, kQueued, kRunning, kFinished };

  explicit Shared(File& synced) : file(synced) {}

  void Run() EXCLUDES(mu) {
    MutexLock lock(mu);
    if (phase == Phase::kFinished) return;
    phase = Phase::kRunning;
    Status synced;
    {
      MutexUnlock unlock(mu);
      synced = CatchOutOfMemory("a sync", [this] { return file.Sync(); });
    }
    status = std::move(synced);
    phase = Phase::kIdle;
    sync_ended.NotifyAll();
  }

  void Stop(Executor& executor) REQUIRES(mu) {
    while (phase == Phase::kRunning) executor.Wait(mu, sync_ended);
    phase = Phase::kFinished;
  }

  File& file;  // may be gone once the phase is kFinished
  Mutex mu;
  CondVar sync_ended;
  Phase phase GUARDED_BY(mu) = Phase::kIdle;
  Status status GUARDED_BY(mu);  // the result of the last sync; no sync follows a failed one
};

BackgroundSync::BackgroundSync(File& file, Executor& executor)
    : executor_(executor), shared_(std::make_shared<Shared>(file)) {}

BackgroundSync::~BackgroundSync() {
  MutexLock lock(shared_->mu);
  shared_->Stop(executor_);
}

Status BackgroundSync::Request() {
  {
    MutexLock lock(shared_->mu);
    if (!shared_->status.ok() || shared_->phase != Shared::Phase::kIdle) return shared_->status;
    shared_->phase = Shared::Phase::kQueued;
  }
  executor_.Schedule(Lane::kSync, [shared = shared_] { shared->Run(); });
  return OkStatus();
}

Status BackgroundSync::Finish() {
  MutexLock lock(shared_->mu);
  shared_->Stop(executor_);
  return shared_->status;
}

}  // namespace beachdb
