#include "background/compaction_scheduler.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/value_gc_picker.h"

namespace beachdb {
namespace {

std::set<std::uint64_t> UnionOf(std::set<std::uint64_t> tables,
                                const std::set<std::uint64_t>& more) {
  tables.insert(more.begin(), more.end());
  return tables;
}

bool HasAnyOf(const std::set<std::uint64_t>& tables, const std::vector<FileRef>& files) {
  return std::any_of(files.begin(), files.end(),
                     [&](const FileRef& file) { return tables.contains(file->number); });
}

}  // namespace

// ---- busy tables -------------------------------------------------------------------------------

void BusyTables::Add(const CompactionPlan& plan) {
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) CHECK(numbers_.insert(file->number).second);
  }
  writing_.push_back(ExtentOf(plan));
}

void BusyTables::Remove(const CompactionPlan& plan) {
  const std::uint64_t first = plan.inputs.front()->number;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) numbers_.erase(file->number);
  }
  std::erase_if(writing_, [&](const Extent& extent) { return extent.first_input == first; });
}

bool BusyTables::IsAwaited(const CompactionPlan& plan) const {
  if (awaited_.empty()) return false;
  const Extent extent = ExtentOf(plan);
  return std::any_of(awaited_.begin(), awaited_.end(), [&](const Extent& awaited) {
    return awaited.first_input != 0 && awaited.input_level <= extent.output_level &&
           extent.input_level <= awaited.output_level && awaited.smallest <= extent.largest &&
           extent.smallest <= awaited.largest;
  });
}

int BusyTables::LevelFor(const Version& version, const FileMetadata& table) const {
  const std::string_view smallest = table.smallest;
  const std::string_view largest = table.largest;
  int level = 0;
  for (int deeper = 0; deeper < kLevels; ++deeper) {
    if (!version.Overlapping(deeper, &smallest, &largest).empty()) break;
    const bool contested =
        std::any_of(writing_.begin(), writing_.end(), [&](const Extent& writing) {
          return writing.output_level == deeper && writing.smallest <= table.largest &&
                 table.smallest <= writing.largest;
        });
    if (!contested) level = deeper;
  }
  return level;
}

BusyTables::Extent BusyTables::ExtentOf(const CompactionPlan& plan) {
  Extent extent{.first_input = plan.inputs.front()->number,
                .input_level = plan.input_level,
                .output_level = plan.output_level,
                .smallest = plan.inputs.front()->smallest,
                .largest = plan.inputs.front()->largest};
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) {
      extent.smallest = std::min(extent.smallest, file->smallest);
      extent.largest = std::max(extent.largest, file->largest);
    }
  }
  return extent;
}

// ---- state --------------------------------------------------------------------------------------

bool CompactionScheduler::IsRunningLocked(const Mutex& mu) const {
  jobs_.AssertHeld(mu);
  return running_ > 0;
}

Status CompactionScheduler::StuckErrorLocked(const Mutex& mu) const {
  jobs_.AssertHeld(mu);
  if (running_ > retrying_) return OkStatus();
  return jobs_.health.OutcomeLocked(mu, HealthTracker::Job::kCompaction);
}

void CompactionScheduler::PauseLocked(const Mutex& mu) {
  jobs_.AssertHeld(mu);
  paused_ = true;
}

void CompactionScheduler::ResumeLocked(const Mutex& mu) {
  jobs_.AssertHeld(mu);
  paused_ = false;
}

bool CompactionScheduler::IsPausedLocked(const Mutex& mu) const {
  jobs_.AssertHeld(mu);
  return paused_;
}

void CompactionScheduler::UseIdleTime() {
  MutexLock lock(jobs_.mu);
  idle_compactions_ = true;
  SurviveLocked([&]() REQUIRES(jobs_.mu) { ScheduleLocked(jobs_.mu); });
}

bool CompactionScheduler::HasIdleCompaction() {
  MutexLock lock(jobs_.mu);
  return jobs_.engine.reserve.held() && picker_.PickIdle(*jobs_.tree.version(), {}).has_value();
}

FailedTables::Time CompactionScheduler::Now() const {
  return {.now_nanos = jobs_.engine.clock.MonotonicNanos(),
          .idle_nanos = jobs_.engine.idle.IdleNanos()};
}

// ---- choosing -----------------------------------------------------------------------------------

void CompactionScheduler::ScheduleLocked(const Mutex& mu) {
  jobs_.AssertHeld(mu);
  if (installing_ > 0 || suspensions_ > 0 || paused_ || !jobs_.MayStartJobs()) return;
  while (running_ < jobs_.engine.options.compaction_threads) {
    if (sweeper_.search_due() && !sweeping_) {
      jobs_.executor.Schedule(Lane::kCompact, [this] { SweepTask(); });
      sweeping_ = true;
      ++running_;
      continue;
    }
    const FailedTables::Time now = Now();
    const Plan plan = PickInTurnLocked(now);
    if (!plan) return NoteNothingDueLocked(now);
    if (busy_.IsAwaited(*plan)) return;
    StartLocked(*plan);
  }
}

CompactionScheduler::Plan CompactionScheduler::PickInTurnLocked(FailedTables::Time now) {
  const Tables set_aside = failed_.SetAside(now);
  if (Plan plan = PickLocked(set_aside, failed_.Yielding())) return plan;
  return failed_.StartRound() ? PickLocked(set_aside, {}) : std::nullopt;
}

CompactionScheduler::Plan CompactionScheduler::PickLocked(const Tables& set_aside,
                                                          const Tables& yielding) {
  EngineContext& engine = jobs_.engine;
  const VersionRef version = jobs_.tree.version();
  const Tables busy = UnionOf(busy_.numbers(), set_aside);
  const Tables avoided = UnionOf(busy, yielding);
  if (Plan drop = sweeper_.PickDrop(avoided)) return drop;
  Plan plan = picker_.Pick(*version, avoided, engine.snapshots.OldestReadable(),
                           engine.read_debt.Asks(), space_.horizon());
  if (!set_aside.empty() && !(plan && plan->input_level == 0)) {
    Plan above = picker_.PickAbove(*version, set_aside, busy_.numbers());
    if (above && !HasAnyOf(yielding, above->inputs)) return above;
  }
  // On a full disk, prefer the jobs that free space to a merge, which would probably fail.
  const bool lacks_space = lacked_space_ || !engine.reserve.held();
  Plan value_gc = value_gc_.Pick(avoided, space_.CurrentActivity(), lacks_space);
  if (value_gc && value_gc->score == kNoLiveValuesScore) return value_gc;
  const bool may_wait = !plan || (lacks_space && plan->work == PlanWork::kMerge);
  // Dead values are uncovered before a garbage collection runs, so that it copies fewer of them.
  if (may_wait) {
    // A rewrite in level 0 would wait as long as a table of that level is set aside, and no new
    // survey runs while a rewrite waits. Passing the whole level as busy cancels those rewrites.
    Tables unavailable = busy;
    if (HasAnyOf(set_aside, version->levels[0])) {
      for (const FileRef& run : version->levels[0]) unavailable.insert(run->number);
    }
    if (Plan sparse = space_.PickRewrite(unavailable)) return sparse;
  }
  if (value_gc && (may_wait || (plan->work == PlanWork::kMerge &&
                                value_gc->score > std::max(plan->score, 1.0)))) {
    Plan range_deleted = sweeper_.PickRewrite(busy);
    return range_deleted ? range_deleted : value_gc;
  }
  if (plan && plan->input_level == 0) return plan;
  if (Plan range_deleted = sweeper_.PickRewrite(busy)) return range_deleted;
  if (plan || !idle_compactions_ || !engine.idle.is_idle() || !engine.reserve.held()) return plan;
  return jobs_.tree.waiting() == 0 ? picker_.PickIdle(*version, avoided) : std::nullopt;
}

void CompactionScheduler::NoteNothingDueLocked(FailedTables::Time now) {
  const std::optional<std::uint64_t> retry_nanos = failed_.NanosUntilRetry(now);
  if (retry_nanos) space_.PollIn(*retry_nanos);
  if (running_ > 0) return;
  if (!retry_nanos) {
    // The work of any failed compaction has been done by another job, or is no longer needed.
    failed_.Clear();
    lacked_space_ = false;
    jobs_.health.RecordOutcomeLocked(jobs_.mu, HealthTracker::Job::kCompaction, OkStatus());
  }
  if (jobs_.engine.idle.is_idle()) warmer_.ScheduleFetch();
}

// ---- automatic compactions ----------------------------------------------------------------------

void CompactionScheduler::StartLocked(const CompactionPlan& plan) {
  const bool is_retry = failed_.IsRetry(plan);
  try {
    busy_.Add(plan);
    jobs_.executor.Schedule(Lane::kCompact,
                            [this, plan, is_retry] { CompactTask(plan, is_retry); });
  } catch (const std::bad_alloc&) {
    busy_.Remove(plan);  // No task exists that would ever release the tables.
    throw;
  }
  ++running_;
  if (is_retry) ++retrying_;
}

void CompactionScheduler::CompactTask(const CompactionPlan& plan, bool is_retry) {
  const Status outcome = runner_.Run(plan);
  {
    MutexLock lock(jobs_.mu);
    if (is_retry) --retrying_;
    SurviveLocked([&]() REQUIRES(jobs_.mu) { RecordLocked(plan, outcome); });
  }
  jobs_.health.EmitMessages();
  MutexLock lock(jobs_.mu);
  FinishLocked();
}

void CompactionScheduler::SweepTask() {
  // This fails only if the database has become read-only, which the next write reports.
  static_cast<void>(jobs_.health.Survive([this] {
    sweeper_.Search();
    while (DropSweptTables()) {
    }
    return OkStatus();
  }));
  jobs_.health.EmitMessages();
  MutexLock lock(jobs_.mu);
  sweeping_ = false;
  FinishLocked();
}

bool CompactionScheduler::DropSweptTables() {
  Plan plan;
  {
    MutexLock lock(jobs_.mu);
    const Tables busy = UnionOf(busy_.numbers(), failed_.SetAside(Now()));
    plan = sweeper_.PickDrop(busy);
    if (!plan) return false;
    busy_.Add(*plan);
  }
  const Status outcome = runner_.Run(*plan);
  MutexLock lock(jobs_.mu);
  RecordLocked(*plan, outcome);
  return outcome.ok();
}

void CompactionScheduler::RecordLocked(const CompactionPlan& plan, const Status& outcome) {
  constexpr HealthTracker::Job kJob = HealthTracker::Job::kCompaction;
  busy_.Remove(plan);
  lacked_space_ = !outcome.ok() && outcome.error().code() == Code::kNoSpace;
  if (outcome.ok()) {
    failed_.NoteSuccess(plan);
    if (!failed_.HasLastingFailure()) jobs_.health.RecordOutcomeLocked(jobs_.mu, kJob, outcome);
    return;
  }
  idle_compactions_ = false;
  if (plan.drop_obsolete) space_.NoteRewriteFailed(outcome.error());
  const bool set_aside = failed_.NoteFailure(plan, outcome.error(), Now());
  jobs_.health.RecordOutcomeLocked(jobs_.mu, kJob, outcome);
  if (set_aside) return;
  ++retrying_;
  jobs_.health.PauseBeforeRetryLocked(jobs_.mu, kJob);
  --retrying_;
}

void CompactionScheduler::FinishLocked() {
  --running_;
  SurviveLocked([&]() REQUIRES(jobs_.mu) { ScheduleLocked(jobs_.mu); });
  jobs_.progress.NotifyAll();
}

// ---- manual compactions -------------------------------------------------------------------------

Result<std::optional<CompactionPlan>> CompactionScheduler::RunStep(const StepPicker& pick) {
  Plan plan;
  // If memory runs out here, some tables may stay marked as busy, so no job may wait for them.
  RETURN_IF_ERROR(jobs_.health.Survive([&]() -> Status {
    ASSIGN_OR_RETURN(plan, AwaitStep(pick));
    return OkStatus();
  }));
  if (!plan) return plan;
  const Status outcome = runner_.Run(*plan);
  MutexLock lock(jobs_.mu);
  busy_.Remove(*plan);
  if (outcome.ok()) failed_.NoteSuccess(*plan);
  // Automatic compactions that were waiting for these tables may start before the next step.
  FinishLocked();
  RETURN_IF_ERROR(outcome);
  return plan;
}

Result<CompactionScheduler::Plan> CompactionScheduler::AwaitStep(const StepPicker& pick) {
  MutexLock lock(jobs_.mu);
  const auto waiter = busy_.AddWaiter();
  auto step = AwaitStepLocked(pick, waiter);
  busy_.RemoveWaiter(waiter);
  return step;
}

Result<CompactionScheduler::Plan> CompactionScheduler::AwaitStepLocked(const StepPicker& pick,
                                                                       BusyTables::Waiter waiter) {
  for (;;) {
    RETURN_IF_ERROR(jobs_.health.CheckWritableLocked(jobs_.mu));
    if (jobs_.stop.load()) return Error(Code::kShutDown, "the database is closing");
    RangeStep step = pick(picker_, busy_.numbers());
    if (!step.plan) return Plan();
    if (!step.busy && installing_ == 0) {
      busy_.Add(*step.plan);
      ++running_;
      return std::move(step.plan);
    }
    BusyTables::Await(waiter, *step.plan);
    jobs_.executor.Wait(jobs_.mu, jobs_.progress);
  }
}

// ---- compactions for deletions on a full disk ---------------------------------------------------

void CompactionScheduler::BeginSuspension() {
  MutexLock lock(jobs_.mu);
  ++suspensions_;
  // A job that pauses after its failure counts as running, so end that pause.
  if (retrying_ > 0) jobs_.health.RequestRetry(HealthTracker::Job::kCompaction);
  while (running_ > 0) jobs_.executor.Wait(jobs_.mu, jobs_.progress);
}

void CompactionScheduler::EndSuspension() {
  MutexLock lock(jobs_.mu);
  --suspensions_;
  SurviveLocked([&]() REQUIRES(jobs_.mu) { ScheduleLocked(jobs_.mu); });
}

Status CompactionScheduler::RunAlone(const CompactionPlan& plan) {
  const auto pick = [&](CompactionPicker& /*picker*/, const Tables& busy) -> RangeStep {
    const VersionRef version = jobs_.tree.version();
    const auto exists = [&](const FileRef& file) {
      return version->Holds(plan.input_level, *file);
    };
    if (!std::all_of(plan.inputs.begin(), plan.inputs.end(), exists)) return {};
    return {.plan = plan, .busy = !busy.empty()};
  };
  RETURN_IF_ERROR(RunStep(pick));
  return OkStatus();
}

// ---- ingestion ----------------------------------------------------------------------------------

Status CompactionScheduler::InstallTables(const std::vector<FileMetadata>& tables,
                                          Seqno last_seqno) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  VersionEdit edit;
  edit.last_seqno = last_seqno;
  // The empty list tells recovery that these seqnos come from no WAL file.
  edit.flushed_logs = FlushedLogs{jobs_.tree.manifest_state().log_number, {}};
  Event event{.kind = EventKind::kIngest, .output_level = 0};
  {
    MutexLock lock(jobs_.mu);
    // Keep new compactions from starting until the tables are installed. The compaction picker
    // cannot see the tables yet, so it could choose an output range that overlaps them.
    ++installing_;
    const VersionRef version = jobs_.tree.version();
    for (const FileMetadata& table : tables) {
      const int level = busy_.LevelFor(*version, table);
      edit.added.push_back({level, table});
      event.output_level = std::max(event.output_level, level);
      event.outputs.push_back(table.number);
      event.bytes_written += table.size;
      event.entries += table.entries;
    }
  }
  Status installed = ErrorPoint("ingest_publish_error");  // FAILPOINT: ingest_publish_error
  if (installed.ok()) installed = jobs_.tree.InstallEdit(std::move(edit));
  {
    MutexLock lock(jobs_.mu);
    --installing_;
    jobs_.progress.NotifyAll();
  }
  if (!installed.ok() && MayBeInstalled(installed.error())) jobs_.health.Poison(installed.error());
  jobs_.signals.kick();
  if (!installed.ok()) return installed;
  CrashPoint("ingest_after_publish");  // FAILPOINT: ingest_after_publish
  jobs_.signals.tables_changed();
  jobs_.Report(std::move(event), started);
  return OkStatus();
}

}  // namespace beachdb
