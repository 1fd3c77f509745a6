#include "background/background.h"

#include <set>
#include <string>

#include "background/job_output.h"
#include "base/check.h"
#include "base/try.h"
#include "compaction/value_gc_job.h"
#include "compaction/value_gc_picker.h"

namespace beachdb {
namespace {

// A manual compaction must finish even if writes keep arriving. It therefore ignores level 0 tables
// that are newer than the call, and goes through each deeper level only once, in key order.
Status CompactLevels(JobContext& jobs, CompactionScheduler& scheduler, const std::string_view* from,
                     const std::string_view* to) {
  const Seqno newest = jobs.engine.snapshots.visible();
  const std::uint64_t now = jobs.engine.expiry.Horizon();
  for (int level = 0; level < kLevels; ++level) {
    std::string reached;
    std::string_view next;
    const std::string_view* begin = from;
    for (;;) {
      const RangeToCompact range{level, begin, to, newest, now};
      const auto pick = [&](CompactionPicker& picker, const std::set<std::uint64_t>& busy) {
        return picker.PickRange(*jobs.tree.version(), range, busy,
                                jobs.engine.snapshots.OldestReadable());
      };
      ASSIGN_OR_RETURN(const auto plan, scheduler.RunStep(pick));
      if (!plan) break;
      if (level == 0 || plan->work == PlanWork::kExamine) continue;
      reached = KeySuccessor(plan->inputs.back()->largest);
      if (reached.empty()) break;
      next = reached;
      begin = &next;
    }
  }
  return OkStatus();
}

// Goes once through the value tables that exist now, so that it ends even while writes continue.
Status RunValueGcInRange(JobContext& jobs, CompactionScheduler& scheduler,
                         const std::string_view* from, const std::string_view* to) {
  ValueGcRange range{.from = from, .to = to, .compression = jobs.engine.options.bottom_compression};
  range.last_origin = jobs.tree.version()->LastOrigin();
  {
    const ReadStateRef state = jobs.tree.TakeCurrent();  // keeps the files from being removed
    RETURN_IF_ERROR(MeasureValueTables(*state->version, jobs.Opener(), range));
  }
  for (;;) {
    std::uint64_t reached = 0;
    const auto pick = [&](CompactionPicker& /*picker*/, const std::set<std::uint64_t>& busy) {
      const VersionRef version = jobs.tree.version();
      RangeStep step = PickValueGcInRange(*version, busy, range);
      if (step.plan) reached = version->ValueTablesOf(step.plan->inputs).back().last_origin;
      return step;
    };
    ASSIGN_OR_RETURN(const auto plan, scheduler.RunStep(pick));
    if (!plan) return OkStatus();
    range.first_origin = reached + 1;
  }
}

}  // namespace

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
  // The manual compaction runs on the calling thread, one step at a time.
  RETURN_IF_ERROR(CompactLevels(jobs_, compactions_, from, to));
  RETURN_IF_ERROR(RunValueGcInRange(jobs_, compactions_, from, to));
  jobs_.signals.kick();
  return OkStatus();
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
