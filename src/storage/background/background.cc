#include "background/background.h"

#include "background/job_output.h"
#include "background/manual_compaction.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb {

Background::Background(EngineContext& context, Executor& executor, LsmTree& tree,
                       TableCache& tables, LogFiles* logs)
    : jobs_(context, executor, tree, tables, logs,
            {.kick = [this] { Kick(); }, .tables_changed = [this] { NoteShape(); }}) {
  context.read_debt.OnDue([this] { Kick(); });
  context.expiry.OnDue([this](std::uint64_t horizon) {
    space_.NoteHorizon(horizon);
    Kick();
  });
  NoteShape();
}

Background::~Background() { CHECK(jobs_.stop.load()); }

void Background::Kick() {
  MutexLock lock(jobs_.mu);
  flushes_.ScheduleLocked(jobs_.mu);
  compactions_.ScheduleLocked(jobs_.mu);
}

void Background::UseIdleTime() {
  space_.NotePause();
  compactions_.UseIdleTime();
}

Status Background::CompactRange(const std::string_view* from, const std::string_view* to) {
  return CompactManually(jobs_, compactions_, from, to);
}

void Background::NoteReleased(Seqno snapshot) {
  const bool rewritable = space_.NoteReleased(snapshot);
  if (sweeper_.NoteReleased(snapshot) || rewritable) Kick();
}

void Background::NoteShape() {
  EngineContext& engine = jobs_.engine;
  VersionRef version;
  LevelShape shape;
  // Another job may store the backlog of a newer version meanwhile. An older backlog must not
  // remain, because it could stop writes although no compaction is due.
  while (version != jobs_.tree.version()) {
    version = jobs_.tree.version();
    level0_runs_.store(static_cast<int>(version->levels[0].size()), std::memory_order_relaxed);
    shape = ShapeOf(*version, jobs_.limits);
    debt_bytes_.store(shape.debt_bytes, std::memory_order_relaxed);
  }
  jobs_.reserve.Resize(*version);
  const Compression base = CompressionAt(shape.base_level, *version, engine.options);
  engine.read_debt.SetPrices(
      PricesOfMerges(*version, shape.base_level, jobs_.limits, base != Compression::kNone));
  space_.NoteVersion(*version);
  sweeper_.NoteVersion(*version);
}

WriteDelay Background::DelayUnderPressure(double memtables) const {
  WritePressure pressure;
  pressure.memtables = memtables;
  pressure.level0_runs = level0_runs_.load(std::memory_order_relaxed);
  pressure.debt_bytes = debt_bytes_.load(std::memory_order_relaxed);
  flushes_.ReportPressure(pressure);
  runner_.ReportPressure(pressure);
  const WriteLimits limits;
  // Check whether level 0 is slowing reads down (ReadDebt::Presses) only if level 0 has enough
  // tables for the answer to affect the write delay. The check is expensive, because it adds up the
  // counters of all threads.
  pressure.read_pressure =
      pressure.level0_runs > limits.level0_slow_with_readers && jobs_.engine.read_debt.Presses();
  return DelayFor(pressure, limits);
}

Status Background::AwaitProgress() {
  MutexLock lock(jobs_.mu);
  RETURN_IF_ERROR(jobs_.health.CheckWritableLocked(jobs_.mu));
  RETURN_IF_ERROR(jobs_.health.OutcomeLocked(jobs_.mu, HealthTracker::Job::kFlush));
  flushes_.ScheduleLocked(jobs_.mu);
  compactions_.ScheduleLocked(jobs_.mu);
  if (!flushes_.IsRunningLocked(jobs_.mu)) {
    // If only the memtables had stopped the writer, their flush has just ended.
    if (!Delay(0).stop) return OkStatus();
    RETURN_IF_ERROR(compactions_.StuckErrorLocked(jobs_.mu));
    if (!compactions_.IsRunningLocked(jobs_.mu)) return OkStatus();
  }
  jobs_.executor.Wait(jobs_.mu, jobs_.progress);
  return OkStatus();
}

void Background::Stop() {
  jobs_.stop.store(true);
  {
    MutexLock lock(jobs_.mu);
    jobs_.progress.NotifyAll();
    while (flushes_.IsRunningLocked(jobs_.mu) || compactions_.IsRunningLocked(jobs_.mu)) {
      jobs_.executor.Wait(jobs_.mu, jobs_.progress);
    }
  }
  log_preparer_.AwaitStopped();
  space_.AwaitStopped();
  warmer_.AwaitStopped();
  jobs_.health.EmitMessages();  // Log any message that the last task queued as it ended.
}

}  // namespace beachdb
