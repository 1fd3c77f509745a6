#include "background/log_preparer.h"

#include <cstdint>
#include <utility>

#include "base/out_of_memory.h"
#include "base/try.h"

namespace beachdb {

void LogPreparer::Schedule(std::shared_ptr<LogWriter> current) {
  if (jobs_.logs == nullptr) return;
  MutexLock lock(mu_);
  if (jobs_.stop.load()) return;
  const bool needs_file = current == nullptr;
  if (tasks_ < 2) {
    jobs_.executor.Schedule(Lane::kLog,
                            [this, current = std::move(current)] { PrepareTask(current.get()); });
    ++tasks_;
  }
  if (needs_file) behind_.store(true, std::memory_order_relaxed);
}

// A failure is harmless. If the next file is not ready, the writer that needs the file creates it
// and reports any error.
void LogPreparer::PrepareTask(LogWriter* current) {
  SpaceReserve& reserve = jobs_.engine.reserve;
  Status prepared = CatchOutOfMemory("the preparation of a log", [&]() -> Status {
    const SpaceGate::Inside inside = jobs_.reserve.EnterJob();
    const SpaceGate::Inside growing = jobs_.reserve.EnterLogGrowth();
    // If the reserve has been freed, the disk is nearly full. The remaining free space is then
    // needed for flushes, including the flushes during crash recovery.
    if (!reserve.held()) return OkStatus();
    const auto hold = [&reserve](std::uint64_t bytes) { return reserve.Hold(bytes); };
    if (current != nullptr) RETURN_IF_ERROR(current->PrewriteAhead(hold));
    return jobs_.logs->Prepare();
  });
  jobs_.health.RecordLogPreparation(std::move(prepared));
  jobs_.health.EmitMessages();
  MutexLock lock(mu_);
  --tasks_;
  behind_.store(false, std::memory_order_relaxed);
  ended_.NotifyAll();
}

void LogPreparer::AwaitStopped() {
  MutexLock lock(mu_);
  while (tasks_ > 0) jobs_.executor.Wait(mu_, ended_);
}

}  // namespace beachdb
