#include "background/log_preparer.h"

#include <cstdint>
#include <utility>

#include "base/out_of_memory.h"
#include "base/try.h"

namespace beachdb {
namespace {

// The minimum time between two edits that record the durable seqno. Each costs a sync.
constexpr std::uint64_t kRecordIntervalNanos = 500'000'000;

}  // namespace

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
  Record(jobs_.logs->prepared_number(), 0);
  jobs_.health.RecordLogPreparation(std::move(prepared));
  jobs_.health.EmitMessages();
  MutexLock lock(mu_);
  --tasks_;
  behind_.store(false, std::memory_order_relaxed);
  ended_.NotifyAll();
}

void LogPreparer::RecordDurable(Seqno seqno) {
  if (jobs_.logs == nullptr) return;
  // Without memory, the next call tries again.
  static_cast<void>(CatchOutOfMemory("the recording of the WAL", [&] {
    if (!MayRecord() || !jobs_.tree.HasUnrecordedLogs(seqno)) return OkStatus();
    MutexLock lock(mu_);
    if (jobs_.stop.load()) return OkStatus();
    const std::uint64_t now = jobs_.engine.clock.MonotonicNanos();
    if (is_recording_ || now < record_at_) {
      // No further write may follow, so the timer must call this function again.
      jobs_.engine.idle.RemindIn(IdleTimer::kReminderNanos);
      return OkStatus();
    }
    jobs_.executor.Schedule(Lane::kLog, [this, seqno] { RecordTask(seqno); });
    is_recording_ = true;
    record_at_ = now + kRecordIntervalNanos;
    return OkStatus();
  }));
}

void LogPreparer::RecordTask(Seqno durable_seqno) {
  Record(0, durable_seqno);
  jobs_.health.EmitMessages();
  MutexLock lock(mu_);
  is_recording_ = false;
  ended_.NotifyAll();
}

// A full disk is no error here. Its remaining space is left to the flushes, which soon move the
// writes into tables, and a writer that needs a permission for its WAL file writes that itself.
void LogPreparer::Record(std::uint64_t prepared, Seqno durable_seqno) {
  const Status recorded = jobs_.health.Survive([&] {
    if (!MayRecord()) return OkStatus();
    jobs_.engine.expiry.Observe();
    return jobs_.tree.RecordLogs(prepared, durable_seqno);
  });
  if (!recorded.ok() && MayBeInstalled(recorded.error())) jobs_.health.Poison(recorded.error());
}

void LogPreparer::AwaitStopped() {
  MutexLock lock(mu_);
  while (tasks_ > 0 || is_recording_) jobs_.executor.Wait(mu_, ended_);
}

}  // namespace beachdb
