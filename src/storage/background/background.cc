#include "background/background.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "background/job_output.h"
#include "base/check.h"
#include "base/failpoint.h"
#include "base/out_of_memory.h"
#include "base/try.h"
#include "format/file_names.h"
#include "tree/sizes.h"

namespace beachdb {
namespace {

// The number of extra flush attempts that a caller waits for if a flush fails on a full disk while
// compactions are running. Those compactions may be using the space that the flush needs. The extra
// attempts take about a second in total, after which the caller returns the error. The caller does
// not wait for the compactions to finish, because they may take much longer or may not have started
// yet.
constexpr std::uint64_t kAttemptsDuringCompaction = 10;
// The flush rate that is assumed until a flush has been timed, in bytes per second.
constexpr std::uint64_t kFlushRateGuess = 64u << 20;

}  // namespace

Background::Background(EngineContext& context, Executor& executor, LsmTree& tree,
                       TableCache& tables, LogFiles* logs)
    : context_(context),
      executor_(executor),
      tree_(tree),
      tables_(tables),
      logs_(logs),
      limits_(CompactionLimitsOf(context.options)),
      reserve_(context, executor, logs,
               [this] {
                 health_.RequestRetry();
                 Kick();
               }),
      picker_(limits_) {
  context_.read_debt.OnDue([this] { Kick(); });
  context_.expiry.OnDue([this](std::uint64_t now) {
    now_.store(now);
    Kick();
  });
  NoteShape();
}

Background::~Background() { CHECK(stop_.load()); }

// ---- scheduling ---------------------------------------------------------------------------------

void Background::Kick() {
  MutexLock lock(mu_);
  ScheduleFlushLocked();
  ScheduleCompactionsLocked();
}

void Background::PrepareLog(std::shared_ptr<LogWriter> current) {
  if (logs_ == nullptr) return;
  MutexLock lock(mu_);
  if (stop_.load() || log_preparations_ > 1) return;
  executor_.Schedule(Lane::kLog, [this, current = std::move(current)] {
    // Failing to create the next WAL file in advance is harmless. If the file is not ready, the
    // writer that needs the file creates it and reports any error.
    Status prepared = CatchOutOfMemory("the preparation of a log", [&]() -> Status {
      const SpaceGate::Inside inside = reserve_.EnterJob();
      const SpaceGate::Inside growing = reserve_.EnterLogGrowth();
      // If the reserve has been freed, the disk is nearly full. The remaining free space is then
      // needed for flushes, including the flushes during crash recovery.
      if (!context_.reserve.held()) return OkStatus();
      const auto hold = [this](std::uint64_t bytes) { return context_.reserve.Hold(bytes); };
      if (current != nullptr) RETURN_IF_ERROR(current->PrewriteAhead(hold));
      return logs_->Prepare();
    });
    health_.RecordLogPreparation(std::move(prepared));
    health_.EmitMessages();
    MutexLock ended(mu_);
    --log_preparations_;
    progress_.NotifyAll();
  });
  ++log_preparations_;
}

void Background::ReportEvent(Event event, std::uint64_t started_nanos) {
  event.micros = (context_.clock.MonotonicNanos() - started_nanos) / 1000;
  context_.events.Note(std::move(event));
  context_.events.TellSoon();
}

// ---- helpers of all jobs ------------------------------------------------------------------------

Status Background::NotInstalled(const Error& error, const std::vector<std::uint64_t>& made) {
  if (MayBeInstalled(error)) {
    health_.Poison(error);
    return error;
  }
  RemoveUninstalled(made);
  return error;
}

void Background::RemoveUninstalled(const std::vector<std::uint64_t>& made) {
  for (const std::uint64_t number : made) {
    const std::string path = JoinPath(context_.directory, TableName(number));
    // FAILPOINT: publish_discard
    const Status removed = Step("publish_discard", [&] { return context_.fs.RemoveFile(path); });
    if (!removed.ok()) context_.logger.Warning("removing " + path + ": " + removed.ToString());
  }
}

// The updated average is three quarters of the old average plus one quarter of the new measurement.
void Background::Smooth(std::atomic<std::uint64_t>& rate, std::uint64_t bytes,
                        std::uint64_t nanos) {
  if (bytes == 0 || nanos == 0) return;
  const auto now =
      static_cast<std::uint64_t>(static_cast<double>(bytes) * 1e9 / static_cast<double>(nanos));
  const std::uint64_t before = rate.load(std::memory_order_relaxed);
  rate.store(before == 0 ? now : (before * 3 + now) / 4, std::memory_order_relaxed);
}

// ---- write stalls -------------------------------------------------------------------------------

void Background::NoteShape() {
  const VersionRef version = tree_.version();
  level0_runs_.store(static_cast<int>(version->levels[0].size()), std::memory_order_relaxed);
  const LevelShape shape = ShapeOf(*version, limits_);
  debt_bytes_.store(shape.debt_bytes, std::memory_order_relaxed);
  reserve_.Resize(*version);
  const Compression base = CompressionAt(shape.base_level, *version, context_.options);
  context_.read_debt.SetPrices(
      PricesOfMerges(*version, shape.base_level, limits_, base != Compression::kNone));
  NoteDeadTables(*version);
}

void Background::NoteDeadTables(const Version& version) {
  NoteExpiries(version, context_.expiry.Horizon());
  NoteSpaceChanged();
  bool has_ranges = false;
  const Seqno oldest = context_.snapshots.OldestReadable();
  Seqno rewritable = kMaxSeqno;
  for (const auto& files : version.levels) {
    for (const FileRef& file : files) {
      has_ranges = has_ranges || file->range_tombstones > 0;
      if (file->largest_seqno > oldest && IsMostlyDead(*file)) {
        rewritable = std::min(rewritable, file->largest_seqno);
      }
    }
  }
  rewritable_at_.store(rewritable, std::memory_order_relaxed);
  MutexLock lock(mu_);
  sweep_due_ = sweep_due_ || has_ranges;
  refused_.clear();
}

std::uint64_t Background::NoteExpiries(const Version& version, std::uint64_t horizon) {
  now_.store(horizon);
  std::uint64_t due = ExpiryClock::kNever;
  for (const auto& files : version.levels) {
    for (const FileRef& file : files) {
      if (const std::uint64_t next = NextEnding(*file, horizon); next > 0)
        due = std::min(due, next);
    }
  }
  context_.expiry.WakeAt(due);
  return due;
}

WriteDelay Background::DelayUnderPressure(double memtables) const {
  WritePressure pressure;
  pressure.memtables = memtables;
  pressure.level0_runs = level0_runs_.load(std::memory_order_relaxed);
  pressure.debt_bytes = debt_bytes_.load(std::memory_order_relaxed);
  pressure.level0_merged =
      level0_merge_runs_.load(std::memory_order_relaxed) * level0_merge_.part();
  if (flush_.running()) {  // No flush counts as running during the pause after a failed flush.
    const std::uint64_t rate = flush_rate_.load(std::memory_order_relaxed);
    pressure.flushed = flush_.part();
    pressure.flush_nanos = 1e9 * static_cast<double>(MemTableBytes(context_.options)) /
                           static_cast<double>(rate > 0 ? rate : kFlushRateGuess);
  }
  pressure.compact_bytes_per_second = compact_rate_.load(std::memory_order_relaxed);
  const WriteLimits limits;
  // Check whether level 0 is slowing reads down (ReadDebt::Presses) only if level 0 has enough
  // tables for the answer to affect the write delay. The check is expensive, because it adds up the
  // counters of all threads.
  pressure.read_pressure =
      pressure.level0_runs > limits.level0_slow_with_readers && context_.read_debt.Presses();
  return DelayFor(pressure, limits);
}

// ---- waiting and stopping -----------------------------------------------------------------------

template <typename Condition>
Status Background::AwaitFlushWork(RetryPolicy retry, Condition reached) {
  MutexLock lock(mu_);
  ScheduleFlushLocked();
  const std::uint64_t last_attempt = flushes_begun_;
  while (!reached()) {
    RETURN_IF_ERROR(health_.CheckWritableLocked(mu_));
    const std::uint64_t enough =
        last_attempt + (compactions_paused_ ? kAttemptsDuringCompaction : 0);
    if (retry == RetryPolicy::kLastAttempt || flushes_ended_ > enough) {
      RETURN_IF_ERROR(health_.OutcomeLocked(mu_, Job::kFlush));
    } else if (!compactions_paused_ || compactions_running_ == 0) {
      health_.RequestRetry(Job::kFlush);
    }
    if (stop_.load()) return Error(Code::kShutDown, "the database is closing");
    executor_.Wait(mu_, progress_);
  }
  return OkStatus();
}

Status Background::AwaitWaitingBelow(std::size_t count, RetryPolicy retry) {
  return AwaitFlushWork(retry, [this, count] { return tree_.waiting() < count; });
}

Status Background::AwaitFlushed(std::uint64_t count, RetryPolicy retry) {
  return AwaitFlushWork(retry, [this, count]() REQUIRES(mu_) { return flushed_ >= count; });
}

Status Background::AwaitProgress() {
  MutexLock lock(mu_);
  RETURN_IF_ERROR(health_.CheckWritableLocked(mu_));
  RETURN_IF_ERROR(health_.OutcomeLocked(mu_, Job::kFlush));
  RETURN_IF_ERROR(health_.OutcomeLocked(mu_, Job::kCompaction));
  ScheduleFlushLocked();
  ScheduleCompactionsLocked();
  if (compactions_running_ > 0 || flush_scheduled_) executor_.Wait(mu_, progress_);
  return OkStatus();
}

void Background::Stop() {
  stop_.store(true);
  {
    MutexLock lock(mu_);
    progress_.NotifyAll();
    while (compactions_running_ > 0 || flush_scheduled_ || log_preparations_ > 0 || fetching_ ||
           checking_space_) {
      executor_.Wait(mu_, progress_);
    }
  }
  health_.EmitMessages();  // Log any message that the last task queued as it ended.
}

}  // namespace beachdb
