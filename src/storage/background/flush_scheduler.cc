#include "background/flush_scheduler.h"

#include <utility>
#include <vector>

#include "background/job_output.h"
#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "recovery/recovery.h"
#include "tree/sizes.h"

namespace beachdb {
namespace {

constexpr HealthTracker::Job kFlushJob = HealthTracker::Job::kFlush;

// The number of extra flush attempts that a caller waits for if a flush fails on a full disk while
// compactions are running. Those compactions may be using the space that the flush needs. The extra
// attempts take about a second in total, after which the caller returns the error. The caller does
// not wait for the compactions to finish, because they may take much longer or may not have started
// yet.
constexpr std::uint64_t kAttemptsDuringCompaction = 10;
// The flush rate that is assumed until a flush has been timed, in bytes per second.
constexpr std::uint64_t kFlushRateGuess = 64u << 20;

}  // namespace

void FlushScheduler::ScheduleLocked(const Mutex& mu) {
  jobs_.AssertHeld(mu);
  if (running_ || !jobs_.MayStartJobs() || jobs_.tree.waiting() == 0) return;
  jobs_.executor.Schedule(Lane::kFlush, [this] { FlushTask(); });
  // Set the flag only after Schedule has succeeded. If Schedule threw with the flag set, closing
  // the database would wait forever for a task that does not exist.
  running_ = true;
}

bool FlushScheduler::IsRunningLocked(const Mutex& mu) const {
  jobs_.AssertHeld(mu);
  return running_;
}

void FlushScheduler::ReportPressure(WritePressure& pressure) const {
  if (!progress_.running()) return;  // No flush counts as running during the pause after a failure.
  const std::uint64_t rate = throughput_.bytes_per_second();
  pressure.flushed = progress_.part();
  pressure.flush_nanos = 1e9 * static_cast<double>(MemTableBytes(jobs_.engine.options)) /
                         static_cast<double>(rate > 0 ? rate : kFlushRateGuess);
}

// ---- waiting ------------------------------------------------------------------------------------

template <typename Condition>
Status FlushScheduler::Await(RetryPolicy retry, Condition reached) {
  MutexLock lock(jobs_.mu);
  ScheduleLocked(jobs_.mu);
  const std::uint64_t last_attempt = attempts_begun_;
  while (!reached(flushed_)) {
    RETURN_IF_ERROR(jobs_.health.CheckWritableLocked(jobs_.mu));
    const bool paused = compactions_.IsPausedLocked(jobs_.mu);
    const std::uint64_t enough = last_attempt + (paused ? kAttemptsDuringCompaction : 0);
    if (retry == RetryPolicy::kLastAttempt || attempts_ended_ > enough) {
      RETURN_IF_ERROR(jobs_.health.OutcomeLocked(jobs_.mu, kFlushJob));
    } else if (!paused || !compactions_.IsRunningLocked(jobs_.mu)) {
      jobs_.health.RequestRetry(kFlushJob);
    }
    if (jobs_.stop.load()) return Error(Code::kShutDown, "the database is closing");
    jobs_.executor.Wait(jobs_.mu, jobs_.progress);
  }
  return OkStatus();
}

Status FlushScheduler::AwaitWaitingBelow(std::size_t count, RetryPolicy retry) {
  return Await(retry, [&](std::uint64_t /*flushed*/) { return jobs_.tree.waiting() < count; });
}

Status FlushScheduler::AwaitFlushed(std::uint64_t count, RetryPolicy retry) {
  return Await(retry, [count](std::uint64_t flushed) { return flushed >= count; });
}

// ---- flushing -----------------------------------------------------------------------------------

void FlushScheduler::FlushTask() {
  for (;;) {
    static_cast<void>(jobs_.health.Survive([&] { return FlushAll(); }));
    jobs_.engine.events.TellSoon();
    MutexLock lock(jobs_.mu);
    // With the lock held, check once more whether a memtable is waiting to be flushed. A writer may
    // have queued a memtable after FlushAll returned. That writer saw running_ set and did not
    // schedule a new task, so this task must do the flush.
    if (jobs_.tree.waiting() > 0 && jobs_.MayStartJobs()) continue;
    running_ = false;
    jobs_.progress.NotifyAll();
    return;
  }
}

Status FlushScheduler::FlushAll() {
  for (;;) {
    const MemTableRun run = jobs_.tree.OldestWaiting();
    if (run.table == nullptr || !jobs_.MayStartJobs()) return OkStatus();
    bool alone = false;
    {
      MutexLock lock(jobs_.mu);
      ++attempts_begun_;
      jobs_.health.ResetRetryRequest(kFlushJob);
      alone = compactions_.IsPausedLocked(jobs_.mu) && !compactions_.IsRunningLocked(jobs_.mu);
    }
    const Status outcome = FlushOldestUsingReserve(run);
    progress_.End();
    {
      MutexLock lock(jobs_.mu);
      ++attempts_ended_;
      flushed_ = jobs_.tree.flushed();
      if (!alone && !outcome.ok() && outcome.error().code() == Code::kNoSpace) {
        compactions_.PauseLocked(jobs_.mu);
      } else {
        compactions_.ResumeLocked(jobs_.mu);
      }
      jobs_.health.RecordOutcomeLocked(jobs_.mu, kFlushJob, outcome);
      if (!outcome.ok()) jobs_.health.PauseBeforeRetryLocked(jobs_.mu, kFlushJob);
      compactions_.ScheduleLocked(jobs_.mu);
      jobs_.progress.NotifyAll();
    }
    jobs_.health.EmitMessages();
  }
}

Status FlushScheduler::FlushOldestUsingReserve(const MemTableRun& run) {
  const SpaceGate::Inside inside = jobs_.reserve.EnterJob();
  Status flushed = jobs_.reserve.RetryUsingReserve([&] { return FlushOldest(run); });
  if (flushed.ok()) jobs_.reserve.RefillAfterFlush();
  return flushed;
}

Status FlushScheduler::FlushOldest(const MemTableRun& run) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  if (run.table->empty()) return Install(run, {}, 0, started);
  const NewOrigins::Claim claim = value_gc_.ClaimOrigins();
  const std::uint64_t bytes = run.table->BytesUsed();
  const std::uint64_t job = jobs_.next_job.fetch_add(1);
  progress_.Begin(run.table->entries());
  const RunningJobs::Entry listed(
      jobs_.running, {.job = job, .reason = run.reason, .input_bytes = bytes}, progress_, started);
  ASSIGN_OR_RETURN(JobResult written, WriteTables(run, job));
  throughput_.Add(bytes, jobs_.engine.clock.MonotonicNanos() - started);
  return Install(run, std::move(written), job, started);
}

Result<JobResult> FlushScheduler::WriteTables(const MemTableRun& run, std::uint64_t job) {
  EngineContext& engine = jobs_.engine;
  // Every write in the memtable must already be visible to readers (invariant 1 in background.h).
  CHECK(run.last_seqno <= engine.snapshots.visible());
  const std::uint64_t bytes = run.table->BytesUsed();
  auto entries = run.table->NewIterator();
  std::vector<RangeTombstone> ranges;
  run.table->AppendRanges(ranges);
  // If the memtable holds values with a TTL, allow compactions to start removing expired values. Do
  // not allow this for a memtable that was recovered from the WAL. The application may not have
  // installed its own clock yet, so values could be removed too early.
  const bool recovered = jobs_.logs != nullptr && run.log == nullptr;
  if (run.table->has_expiring() && !recovered) engine.expiry.NoteWritten();
  const TableOptions table{.block_size = engine.options.block_size,
                           .filter_bits_per_key = engine.options.filter_bits_per_key,
                           .compression = Compression::kNone};
  OutputContext output = warmer_.PrepareFlush(bytes);
  // Look for large values in advance only if the entries are large on average, and therefore few.
  if (4 * bytes >= run.table->entries() * output.separation.value_bytes_min &&
      HasManyLargeValues(output.separation, entries)) {
    output.separation.inline_bytes = 0;
  }
  output.progress = &progress_;
  return RunFlush(output, table, entries, ranges, engine.snapshots.Live(), job, run.logs);
}

Status FlushScheduler::Install(const MemTableRun& run, JobResult written, std::uint64_t job,
                               std::uint64_t started_nanos) {
  EngineContext& engine = jobs_.engine;
  LsmTree& tree = jobs_.tree;
  auto& level = engine.counters.levels[0];
  level.bytes_written += written.bytes_written;
  level.bytes_in += written.bytes_written;
  level.entries_dropped += written.entries_dropped;
  engine.counters.values.bytes_separated += ValueTotals::Of(written.value_tables).file_bytes;
  const std::vector<std::uint64_t> made = NumbersOf(written);
  const std::vector<TableRef> warmed = warmer_.WarmUp(written);
  Event event = EventOf(EventKind::kFlush, written, made);
  event.job = job;
  event.output_level = 0;
  event.inputs = run.logs;
  event.detail = run.reason;
  if (run.log != nullptr) {
    using Disk = RetainedLogs::Disk;
    engine.retained_logs.Seal(*run.log, engine.reserve.held() ? Disk::kHasSpace : Disk::kFull);
  }
  engine.expiry.Observe();
  CrashPoint("flush_after_file_sync");                 // FAILPOINT: flush_after_file_sync
  Status installed = ErrorPoint("sst_publish_error");  // FAILPOINT: sst_publish_error
  if (installed.ok())
    installed = tree.InstallFlush(std::move(written.outputs), std::move(written.value_tables));
  if (!installed.ok()) return jobs_.NotInstalled(installed.error(), made);
  CrashPoint("flush_after_publish");  // FAILPOINT: flush_after_publish
  engine.counters.flushes.fetch_add(1);
  engine.reserve.ReleaseTables(tree.flushed(), ReserveKept(engine.options));
  jobs_.signals.tables_changed();
  if (job != 0) jobs_.Report(std::move(event), started_nanos);
  if (run.log == nullptr) {
    RemoveReplayedLogs(engine, run.logs, tree.manifest_state().log_number);
  } else if (!engine.retained_logs.Keep(run.log->number(), run.log.get())) {
    jobs_.logs->TakeBack(*run.log);
  }
  return OkStatus();
}

}  // namespace beachdb
