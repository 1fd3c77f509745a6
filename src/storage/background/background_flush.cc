// Implements the scheduling of flushes, and the installation of their tables.
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "background/background.h"
#include "background/job_output.h"
#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "recovery/recovery.h"
#include "tree/sizes.h"

namespace beachdb {

void Background::ScheduleFlushLocked() {
  if (flush_scheduled_ || stop_.load() || poisoned() || tree_.waiting() == 0) return;
  executor_.Schedule(Lane::kFlush, [this] { FlushTask(); });
  // Set the flag only after Schedule has succeeded. If Schedule threw with the flag set, Stop would
  // wait forever for a task that does not exist.
  flush_scheduled_ = true;
}

void Background::FlushTask() {
  for (;;) {
    static_cast<void>(health_.Survive([&] { return FlushAll(); }));
    context_.events.TellSoon();
    MutexLock lock(mu_);
    // With the lock held, check once more whether a memtable is waiting to be flushed. A writer may
    // have queued a memtable after FlushAll returned. That writer saw flush_scheduled_ set and did
    // not schedule a new task, so this task must do the flush.
    if (tree_.waiting() > 0 && !stop_.load() && !poisoned()) continue;
    flush_scheduled_ = false;
    progress_.NotifyAll();
    return;
  }
}

Status Background::FlushAll() {
  for (;;) {
    const MemTableRun run = tree_.OldestWaiting();
    if (run.table == nullptr || stop_.load() || poisoned()) return OkStatus();
    bool alone = false;
    {
      MutexLock lock(mu_);
      ++flushes_begun_;
      health_.ResetRetryRequest(Job::kFlush);
      alone = compactions_paused_ && compactions_running_ == 0;
    }
    const Status outcome = FlushOldestUsingReserve(run);
    flush_.End();
    {
      MutexLock lock(mu_);
      ++flushes_ended_;
      flushed_ = tree_.flushed();
      compactions_paused_ = !alone && !outcome.ok() && outcome.error().code() == Code::kNoSpace;
      health_.RecordOutcomeLocked(mu_, Job::kFlush, outcome);
      ScheduleCompactionsLocked();
      progress_.NotifyAll();
    }
    health_.EmitMessages();
  }
}

Status Background::FlushOldestUsingReserve(const MemTableRun& run) {
  const SpaceGate::Inside inside = reserve_.EnterJob();
  Status flushed = reserve_.RetryUsingReserve([&] { return FlushOldest(run); });
  if (flushed.ok()) reserve_.RefillAfterFlush();
  return flushed;
}

Status Background::FlushOldest(const MemTableRun& run) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const NewOrigins::Claim claim(origins_);
  JobResult written;
  std::uint64_t job = 0;
  std::optional<RunningJobs::Entry> listed;
  if (!run.table->empty()) {
    // Every write in the memtable must already be visible to readers (invariant 1 in background.h).
    CHECK(run.last_seqno <= context_.snapshots.visible());
    const std::uint64_t bytes = run.table->BytesUsed();
    auto entries = run.table->NewIterator();
    std::vector<RangeTombstone> ranges;
    run.table->AppendRanges(ranges);
    // If the memtable holds values with a TTL, allow compactions to start removing expired values.
    // Do not allow this for a memtable that was recovered from the WAL. The application may not
    // have installed its own clock yet, so values could be removed too early.
    const bool recovered = logs_ != nullptr && run.log == nullptr;
    if (run.table->has_expiring() && !recovered) context_.expiry.Use();
    const TableOptions table{.block_size = context_.options.block_size,
                             .filter_bits_per_key = context_.options.filter_bits_per_key,
                             .compression = Compression::kNone};
    OutputContext output = OutputOf(
        context_, tree_, stop_,
        ReadsSinceFlush() >= bytes / context_.options.block_size ? &context_.blocks : nullptr);
    lookups_before_flush_ = lookups_at_flush_.exchange(BlockLookups());
    if (IsReadSoon(0, bytes)) output.io = IoMode::kBuffered;
    ChooseValueWrites(output.separation);
    // Look for large values in advance only if the entries are large on average, and therefore few.
    if (4 * bytes >= run.table->entries() * output.separation.value_bytes_min &&
        HasManyLargeValues(output.separation, entries)) {
      output.separation.inline_bytes = 0;
    }
    output.progress = &flush_;
    flush_.Begin(run.table->entries());
    job = next_job_.fetch_add(1);
    listed.emplace(jobs_, JobStats{.job = job, .reason = run.reason, .input_bytes = bytes}, flush_,
                   started);
    ASSIGN_OR_RETURN(written, RunFlush(output, table, entries, ranges, context_.snapshots.Live(),
                                       job, run.logs));
    Smooth(flush_rate_, bytes, context_.clock.MonotonicNanos() - started);
  }
  auto& level = context_.counters.levels[0];
  level.bytes_written += written.bytes_written;
  level.bytes_in += written.bytes_written;
  level.entries_dropped += written.entries_dropped;
  context_.counters.values.bytes_separated += ValueTotals::Of(written.value_tables).file_bytes;
  const std::vector<std::uint64_t> made = NumbersOf(written);
  const std::vector<TableRef> warmed = WarmUp(written);
  Event event = EventOf(EventKind::kFlush, written, made);
  event.job = job;
  event.output_level = 0;
  event.inputs = run.logs;
  event.detail = run.reason;
  if (run.log != nullptr) {
    using Disk = RetainedLogs::Disk;
    context_.retained_logs.Seal(*run.log, context_.reserve.held() ? Disk::kHasSpace : Disk::kFull);
  }
  CrashPoint("flush_after_file_sync");                 // FAILPOINT: flush_after_file_sync
  Status installed = ErrorPoint("sst_publish_error");  // FAILPOINT: sst_publish_error
  if (installed.ok())
    installed = tree_.InstallFlush(std::move(written.outputs), std::move(written.value_tables));
  if (!installed.ok()) return NotInstalled(installed.error(), made);
  CrashPoint("flush_after_publish");  // FAILPOINT: flush_after_publish
  context_.counters.flushes.fetch_add(1);
  context_.reserve.ReleaseTables(tree_.flushed(), ReserveKept(context_.options));
  NoteShape();
  if (job != 0) ReportEvent(std::move(event), started);
  if (run.log != nullptr) {
    if (!context_.retained_logs.Keep(run.log->number(), run.log.get())) logs_->TakeBack(*run.log);
  } else {
    RemoveReplayedLogs(context_, run.logs, tree_.manifest_state().log_number);
  }
  return OkStatus();
}

}  // namespace beachdb
