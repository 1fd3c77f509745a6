// Implements the scheduling of flushes, and the installation of their tables.
//
// The flush thread installs the memtables one by one, oldest first. A flush of large values first
// keeps a processor busy and then waits for the disk. To use both at once, another thread may write
// the tables of the next memtable meanwhile. Such an overlapping flush changes nothing that readers
// or recovery see. Its tables are removed if the flush before it fails, which may need their space.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "background/background.h"
#include "background/job_output.h"
#include "base/check.h"
#include "base/failpoint.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "recovery/recovery.h"
#include "tree/sizes.h"

namespace beachdb {
namespace {

bool LacksSpace(const Status& status) {
  return !status.ok() && status.error().code() == Code::kNoSpace;
}

// Returns true if the entries of `table` take at least `bytes` on average.
bool HasEntriesOf(std::size_t bytes, const MemTable& table) {
  return !table.empty() && table.BytesUsed() >= table.entries() * bytes;
}

}  // namespace

void Background::ScheduleFlushLocked() {
  if (stop_.load() || poisoned() || tree_.waiting() == 0) return;
  if (flush_scheduled_) return ScheduleOverlappingFlushLocked();
  executor_.Schedule(Lane::kFlush, [this] { FlushTask(); });
  // Set the flag only after Schedule has succeeded. If Schedule threw with the flag set, Stop would
  // wait forever for a task that does not exist.
  flush_scheduled_ = true;
}

void Background::ScheduleOverlappingFlushLocked() {
  if (!overlapping_memtable_.has_value()) return;
  const std::uint64_t memtable = *overlapping_memtable_;
  const MemTableRun run = tree_.Waiting(memtable);
  if (run.table == nullptr) return;
  overlapping_memtable_.reset();
  if (!HasEntriesOf(LargeValueBytes(context_.options), *run.table)) return;
  auto overlapping = std::make_unique<OverlappingFlush>();
  overlapping->memtable = memtable;
  const auto write = [this, memtable, &attempt = overlapping->attempt] {
    // Do not wait at the gate, because the flush thread may wait for this task from inside it.
    const SpaceGate::Inside inside = reserve_.TryEnterJob();
    if (!inside.entered() || !context_.reserve.held()) return OkStatus();
    attempt = NewAttempt(memtable);
    return WriteTables(*attempt);
  };
  overlapping->task.emplace(executor_, Lane::kLoad, write);
  overlapping_ = std::move(overlapping);
}

bool Background::DiscardOverlappingFlush() {
  std::unique_ptr<OverlappingFlush> overlapping;
  {
    MutexLock lock(mu_);
    overlapping_memtable_.reset();
    overlapping = std::move(overlapping_);
  }
  if (overlapping == nullptr) return false;
  // The result of the task does not matter, because its memtable will be written again.
  overlapping->task.reset();
  if (overlapping->attempt == nullptr) return false;
  RARE_BRANCH("overlapping_flush_discarded");
  if (const auto& written = overlapping->attempt->written) RemoveUninstalled(NumbersOf(*written));
  return true;
}

void Background::FlushTask() {
  for (;;) {
    static_cast<void>(health_.Survive([&] { return FlushAll(); }));
    static_cast<void>(health_.Survive([&] {
      DiscardOverlappingFlush();
      return OkStatus();
    }));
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
    const MemTableRun run = tree_.Waiting(tree_.flushed());
    if (run.table == nullptr || stop_.load() || poisoned()) return OkStatus();
    const bool overlap = HasEntriesOf(LargeValueBytes(context_.options), *run.table);
    flushes_overlap_.store(overlap, std::memory_order_relaxed);
    bool alone = false;
    std::unique_ptr<OverlappingFlush> overlapping;
    {
      MutexLock lock(mu_);
      ++flushes_begun_;
      health_.ResetRetryRequest(Job::kFlush);
      alone = compactions_paused_ && compactions_running_ == 0;
      overlapping = std::move(overlapping_);
      if (overlap && health_.OutcomeLocked(mu_, Job::kFlush).ok()) {
        overlapping_memtable_ = tree_.flushed() + 1;
        ScheduleOverlappingFlushLocked();
      }
    }
    const Status outcome = FlushOldestUsingReserve(std::move(overlapping));
    {
      MutexLock lock(mu_);
      ++flushes_ended_;
      overlapping_memtable_.reset();
      flushed_ = tree_.flushed();
      compactions_paused_ = !alone && LacksSpace(outcome);
      health_.RecordOutcomeLocked(mu_, Job::kFlush, outcome);
      ScheduleCompactionsLocked();
      progress_.NotifyAll();
    }
    health_.EmitMessages();
  }
}

Status Background::FlushOldestUsingReserve(std::unique_ptr<OverlappingFlush> overlapping) {
  const SpaceGate::Inside inside = reserve_.EnterJob();
  Status flushed = reserve_.RetryUsingReserve([&] {
    const bool began_early = overlapping != nullptr;
    Status status = FlushOldest(std::exchange(overlapping, nullptr));
    if (status.ok()) return status;
    const bool overlapped = DiscardOverlappingFlush() || began_early;
    // The disk counts as full only if it has no space for one flush at a time.
    return overlapped && LacksSpace(status) ? FlushOldest(nullptr) : status;
  });
  if (flushed.ok()) reserve_.RefillAfterFlush();
  return flushed;
}

Status Background::FlushOldest(std::unique_ptr<OverlappingFlush> overlapping) {
  if (overlapping != nullptr) {
    CHECK(overlapping->memtable == tree_.flushed());
    const Status written = overlapping->task->Finish();
    if (written.ok() && overlapping->attempt != nullptr) return Install(*overlapping->attempt);
    if (LacksSpace(written) || (!written.ok() && stop_.load())) return written;
    // The error may be older than this attempt, whose result a caller of Flush expects.
    if (!written.ok())
      context_.logger.Warning("flush failed and will be tried again: " + written.ToString());
    RARE_BRANCH("overlapping_flush_repeated");
    overlapping.reset();
  }
  const std::unique_ptr<FlushAttempt> attempt = NewAttempt(tree_.flushed());
  RETURN_IF_ERROR(WriteTables(*attempt));
  return Install(*attempt);
}

std::unique_ptr<FlushAttempt> Background::NewAttempt(std::uint64_t memtable) {
  return std::make_unique<FlushAttempt>(origins_, tree_.Waiting(memtable),
                                        flush_progress_[memtable % flush_progress_.size()]);
}

Status Background::WriteTables(FlushAttempt& flush) {
  const MemTableRun& run = flush.run;
  flush.started_nanos = context_.clock.MonotonicNanos();
  if (run.table->empty()) {
    flush.written.emplace();
    return OkStatus();
  }
  // Every write in the memtable must already be visible to readers (invariant 1 in background.h).
  CHECK(run.last_seqno <= context_.snapshots.visible());
  const std::uint64_t bytes = run.table->BytesUsed();
  auto entries = run.table->NewIterator();
  std::vector<RangeTombstone> ranges;
  run.table->AppendRanges(ranges);
  // If the memtable holds values with a TTL, allow compactions to start removing expired values. Do
  // not allow this for a memtable that was recovered from the WAL. The application may not have
  // installed its own clock yet, so values could be removed too early.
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
  if (HasEntriesOf(output.separation.value_bytes_min / 4, *run.table) &&
      HasManyLargeValues(output.separation, entries)) {
    output.separation.inline_bytes = 0;
  }
  output.progress = &flush.progress;
  flush.progress.Begin(run.table->entries());
  flush.job = next_job_.fetch_add(1);
  flush.listed.emplace(jobs_,
                       JobStats{.job = flush.job, .reason = run.reason, .input_bytes = bytes},
                       flush.progress, flush.started_nanos);
  ASSIGN_OR_RETURN(flush.written, RunFlush(output, table, entries, ranges,
                                           context_.snapshots.Live(), flush.job, run.logs));
  Smooth(flush_rate_, bytes, context_.clock.MonotonicNanos() - flush.started_nanos);
  return OkStatus();
}

Status Background::Install(FlushAttempt& flush) {
  const MemTableRun& run = flush.run;
  JobResult& written = flush.written.value();
  auto& level = context_.counters.levels[0];
  level.bytes_written += written.bytes_written;
  level.bytes_in += written.bytes_written;
  level.entries_dropped += written.entries_dropped;
  context_.counters.values.bytes_separated += ValueTotals::Of(written.value_tables).file_bytes;
  const std::vector<std::uint64_t> made = NumbersOf(written);
  const std::vector<TableRef> warmed = WarmUp(written);
  Event event = EventOf(EventKind::kFlush, written, made);
  event.job = flush.job;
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
  if (flush.job != 0) ReportEvent(std::move(event), flush.started_nanos);
  if (run.log != nullptr) {
    if (!context_.retained_logs.Keep(run.log->number(), run.log.get())) logs_->TakeBack(*run.log);
  } else {
    RemoveReplayedLogs(context_, run.logs, tree_.manifest_state().log_number);
  }
  return OkStatus();
}

}  // namespace beachdb
