// Schedules and runs compactions.
#include <algorithm>
#include <iterator>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "background/background.h"
#include "background/job_output.h"
#include "background/version_finder.h"
#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/compaction_job.h"

namespace beachdb {

// ---- scheduling ---------------------------------------------------------------------------------

void Background::ScheduleCompactionsLocked() {
  if (installing_ > 0 || compactions_paused_ || stop_.load() || poisoned()) return;
  while (compactions_running_ < context_.options.compaction_threads) {
    if (sweep_due_ && !sweeping_) {
      executor_.Schedule(Lane::kCompact, [this] { SweepTask(); });
      sweep_due_ = false;
      sweeping_ = true;
      ++compactions_running_;
      continue;
    }
    const std::optional<CompactionPlan> plan = PickLocked();
    if (!plan && compactions_running_ == 0 && refused_.empty() && uncollected_.empty()) {
      // Clear the error of any earlier failed compaction. Nothing is left to compact, so that
      // compaction's work has since been done by another job or is no longer needed.
      health_.RecordOutcomeLocked(mu_, Job::kCompaction, OkStatus());
      if (context_.idle.is_idle()) ScheduleFetchLocked();
    }
    if (!plan || IsAwaitedLocked(*plan)) return;
    SchedulePlanLocked(*plan);
  }
}

void Background::SchedulePlanLocked(const CompactionPlan& plan) {
  try {
    MarkBusyLocked(plan);
    executor_.Schedule(Lane::kCompact, [this, plan] { CompactTask(plan); });
  } catch (const std::bad_alloc&) {
    ClearBusyLocked(plan);  // No task exists that would ever release the tables.
    throw;
  }
  ++compactions_running_;
}

std::set<std::uint64_t> Background::UnavailableTablesLocked() const {
  std::set<std::uint64_t> tables = busy_;
  tables.insert(refused_.begin(), refused_.end());
  return tables;
}

bool Background::LacksSpaceLocked() {
  return !health_.OutcomeLocked(mu_, Job::kCompaction).ok() || !context_.reserve.held();
}

std::optional<CompactionPlan> Background::PickLocked() {
  const VersionRef version = tree_.version();
  const std::set<std::uint64_t> busy = UnavailableTablesLocked();
  std::optional<CompactionPlan> plan = picker_.Pick(
      *version, busy, context_.snapshots.OldestReadable(), context_.read_debt.Asks(), now_.load());
  // If the disk is full or the last compaction failed, prefer compactions that free disk space.
  // Otherwise the picker could keep choosing a compaction that fails for lack of space.
  const bool lacks_space = LacksSpaceLocked();
  std::optional<CompactionPlan> collection = PickValueGcLocked(busy, lacks_space);
  if (collection && collection->score == kNoLiveValuesScore) return collection;
  const bool may_wait = !plan || (lacks_space && plan->work == PlanWork::kMerge);
  // Dead values are uncovered before they are collected, so that fewer of them are copied.
  if (may_wait) {
    if (std::optional<CompactionPlan> sparse = PickSparseLocked(*version, busy)) return sparse;
  }
  if (collection && (may_wait || (plan->work == PlanWork::kMerge &&
                                  collection->score > std::max(plan->score, 1.0)))) {
    std::optional<CompactionPlan> range_deleted = PickRangeDeletedLocked(*version, busy);
    return range_deleted ? range_deleted : collection;
  }
  if (plan && plan->input_level == 0) return plan;
  if (std::optional<CompactionPlan> range_deleted = PickRangeDeletedLocked(*version, busy))
    return range_deleted;
  if (plan || !idle_compactions_ || !context_.idle.is_idle() || !context_.reserve.held())
    return plan;
  return tree_.waiting() == 0 ? picker_.PickIdle(*version, busy) : std::nullopt;
}

void Background::MarkBusyLocked(const CompactionPlan& plan) {
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) CHECK(busy_.insert(file->number).second);
  }
  writing_.push_back(ExtentOf(plan));
  if (plan.EmptiesLevel0()) {
    level0_merge_runs_.store(static_cast<int>(plan.inputs.size()), std::memory_order_relaxed);
    level0_merge_.Begin(InputEntries(plan));
  }
}

void Background::ClearBusyLocked(const CompactionPlan& plan) {
  if (plan.EmptiesLevel0()) level0_merge_.End();
  const std::uint64_t first = plan.inputs.front()->number;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) busy_.erase(file->number);
  }
  std::erase_if(writing_, [&](const Extent& extent) { return extent.first_input == first; });
}

Background::Extent Background::ExtentOf(const CompactionPlan& plan) {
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

// ---- running ------------------------------------------------------------------------------------

void Background::CompactTask(const CompactionPlan& plan) {
  const Status outcome = health_.Survive([&] { return RunPlan(plan); });
  {
    MutexLock lock(mu_);
    ClearBusyLocked(plan);
    SurviveLocked([&]() REQUIRES(mu_) {
      if (!outcome.ok()) NoteFailedLocked(plan, outcome.error());
      health_.RecordOutcomeLocked(mu_, Job::kCompaction, outcome);
    });
  }
  health_.EmitMessages();
  MutexLock lock(mu_);
  --compactions_running_;
  SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
  progress_.NotifyAll();
}

Status Background::RunPlan(const CompactionPlan& plan) {
  const SpaceGate::Inside inside = reserve_.EnterJob();
  const std::uint64_t started = context_.clock.MonotonicNanos();
  switch (plan.work) {
    case PlanWork::kMerge: {
      const auto merge = [&] { return RunMerge(plan); };
      // If the plan rewrites a table to drop its obsolete entries, the compaction will free disk
      // space when it finishes. Such a compaction may therefore use the reserved emergency space
      // when the disk is full.
      RETURN_IF_ERROR(plan.drop_obsolete ? reserve_.RetryUsingReserve(merge) : merge());
      break;
    }
    case PlanWork::kMove:
      RETURN_IF_ERROR(MoveFiles(plan));
      break;
    case PlanWork::kDrop:
      RETURN_IF_ERROR(DropFiles(plan));
      break;
    case PlanWork::kExamine:
      RETURN_IF_ERROR(ExamineFile(plan));
      break;
    case PlanWork::kValueGc: {
      const auto collect = [&] { return Collect(plan); };
      RETURN_IF_ERROR(plan.frees_values ? reserve_.RetryUsingReserve(collect) : collect());
      break;
    }
  }
  if (plan.output_level == 0) {
    const std::size_t gone = plan.inputs.size() - (plan.work == PlanWork::kDrop ? 0 : 1);
    if (gone > 0) context_.read_debt.Forgive(gone, tree_.version()->levels[0].size());
  } else {
    if (plan.work == PlanWork::kMerge) {
      Smooth(compact_rate_, WeightOf(plan.inputs), context_.clock.MonotonicNanos() - started);
    }
    if (plan.input_level == 0) context_.read_debt.Forgive();
  }
  NoteShape();
  return OkStatus();
}

Status Background::MoveFiles(const CompactionPlan& plan) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  VersionEdit edit;
  for (const FileRef& file : plan.inputs) {
    edit.removed.push_back({plan.input_level, file->number});
    edit.added.push_back({plan.output_level, *file});
  }
  if (Status installed = tree_.InstallEdit(std::move(edit)); !installed.ok()) {
    return PlanNotInstalled(plan, installed.error(), {});
  }
  auto& level = context_.counters.levels[static_cast<std::size_t>(plan.output_level)];
  level.trivial_moves.fetch_add(1);
  level.bytes_in.fetch_add(SizeOf(plan.inputs));
  Event event{.kind = EventKind::kMove};
  Describe(plan, event);
  event.outputs = event.inputs;
  ReportEvent(std::move(event), started);
  return OkStatus();
}

// Removes the plan's input tables from the tree. A table is read only to count its references. The
// event log records the removal as a compaction with no output tables.
Status Background::DropFiles(const CompactionPlan& plan) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  Event event{.kind = EventKind::kCompaction, .job = next_job_.fetch_add(1)};
  Describe(plan, event);
  VersionEdit edit;
  for (const FileRef& file : plan.inputs) {
    edit.removed.push_back({plan.input_level, file->number});
    event.entries += file->entries;
    event.tombstones_dropped += file->tombstones;
  }
  event.shadowed = event.entries - event.tombstones_dropped;
  RETURN_IF_ERROR(CountReferences(plan.inputs, Opener(), edit.dropped_references));
  if (Status installed = tree_.InstallEdit(std::move(edit)); !installed.ok()) {
    return PlanNotInstalled(plan, installed.error(), {});
  }
  auto& level = context_.counters.levels[static_cast<std::size_t>(plan.input_level)];
  level.entries_dropped.fetch_add(event.entries);
  ReportEvent(std::move(event), started);
  return OkStatus();
}

// Scans a table for its expiry times, and records a summary of them in the manifest. This is needed
// for tables from older releases, which have no such summary. The table file does not change.
Status Background::ExamineFile(const CompactionPlan& plan) {
  FileMetadata file = *plan.inputs.front();
  // Start with an empty summary of expiry times. If the table cannot be read, the empty summary is
  // stored, so that the table is not examined again. The next read of the table will report the
  // error.
  file.endings.emplace();
  if (const auto table = tables_.SlotOf(plan.inputs.front())->Open(); table.ok()) {
    if (const auto endings = (*table)->FindEndings(); endings.ok()) file.endings = *endings;
  }
  VersionEdit edit;
  edit.removed.push_back({plan.input_level, file.number});
  edit.added.push_back({plan.input_level, std::move(file)});
  const Status installed = tree_.InstallEdit(std::move(edit));
  return installed.ok() ? installed : PlanNotInstalled(plan, installed.error(), {});
}

Status Background::RunMerge(const CompactionPlan& plan) {
  const Options& options = context_.options;
  const VersionRef version = tree_.version();
  const TableOptions table{.block_size = options.block_size,
                           .filter_bits_per_key = options.filter_bits_per_key,
                           .compression = CompressionAt(plan.output_level, *version, options)};
  OutputContext output =
      OutputOf(context_, tree_, stop_, BlockLookups() > 0 ? &context_.blocks : nullptr);
  if (IsReadSoon(plan.output_level, SizeOf(plan.inputs))) output.io = IoMode::kBuffered;
  ChooseValueWrites(output.separation);
  const NewOrigins::Claim claim(origins_);
  JobProgress progress;
  progress.Begin(InputEntries(plan));
  output.progress = plan.EmptiesLevel0() ? &level0_merge_ : &progress;
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const std::uint64_t job = next_job_.fetch_add(1);
  const RunningJobs::Entry listed(jobs_, JobOf(plan, job), *output.progress, started);
  std::optional<VersionFinder> finder;
  ObsoleteTest is_obsolete;
  if (plan.drop_obsolete) {
    ReadStateRef state = tree_.TakeCurrent();
    finder.emplace(std::move(state), context_.snapshots.Readable(), plan.input_level,
                   plan.inputs.front());
    is_obsolete = [&](std::string_view key, std::uint64_t trailer) -> Result<bool> {
      if (stop_.load()) return Error(Code::kShutDown, "the database is closing");
      return finder->IsObsolete(key, trailer);
    };
  }
  ASSIGN_OR_RETURN(
      CompactionResult merged,
      RunCompaction(output, table, plan, *version, Opener(), context_.snapshots.Readable(), limits_,
                    job, context_.expiry.Horizon(), is_obsolete));
  auto& level = context_.counters.levels[static_cast<std::size_t>(plan.output_level)];
  level.compactions.fetch_add(1);
  if (plan.output_level != plan.input_level) level.bytes_in.fetch_add(SizeOf(plan.inputs));
  level.bytes_read.fetch_add(merged.job.bytes_read);
  level.bytes_written.fetch_add(merged.job.bytes_written);
  level.entries_dropped.fetch_add(merged.job.entries_dropped);
  context_.counters.values.bytes_separated += ValueTotals::Of(merged.job.value_tables).file_bytes;
  const std::vector<std::uint64_t> made = NumbersOf(merged.job);
  const std::vector<TableRef> warmed = WarmUp(merged.job);
  const std::vector<TableRef> range_deleted = MarkRangesPurged(plan, merged.job.outputs);
  Event event = EventOf(EventKind::kCompaction, merged.job, made);
  event.job = job;
  Describe(plan, event);
  CrashPoint("compaction_after_file_sync");  // FAILPOINT: compaction_after_file_sync
  // FAILPOINT: compaction_publish_error
  Status installed = ErrorPoint("compaction_publish_error");
  if (installed.ok()) installed = tree_.InstallEdit(std::move(merged.edit));
  if (!installed.ok()) return PlanNotInstalled(plan, installed.error(), made);
  CrashPoint("compaction_after_publish");  // FAILPOINT: compaction_after_publish
  ReportEvent(std::move(event), started);
  return OkStatus();
}

// Marks the new tables as already free of the keys that the plan's range deletes cover. The range
// deletes still overlap the key ranges of the new tables. Without the mark, the search for
// range-deleted data could therefore select those tables for the same rewrite again and again.
std::vector<TableRef> Background::MarkRangesPurged(const CompactionPlan& plan,
                                                   const std::vector<FileMetadata>& outputs) {
  std::vector<TableRef> slots;
  Seqno purged_seqno = 0;
  for (const DeletedRange& range : plan.deleted) purged_seqno = std::max(purged_seqno, range.seqno);
  if (purged_seqno == 0) return slots;
  for (const FileMetadata& output : outputs) {
    slots.push_back(tables_.SlotOf(std::make_shared<const FileMetadata>(output)));
    slots.back()->range_delete_stats().purged_seqno.store(purged_seqno, std::memory_order_relaxed);
  }
  return slots;
}

// If the manifest rejected the edit for a reason other than a full disk, a retry would redo the
// whole compaction only to be rejected again. The input tables are therefore added to refused_,
// which keeps them from being picked until the set of tables has changed.
Status Background::PlanNotInstalled(const CompactionPlan& plan, const Error& error,
                                    const std::vector<std::uint64_t>& made) {
  if (!MayBeInstalled(error) && error.code() != Code::kNoSpace) {
    MutexLock lock(mu_);
    for (const FileRef& file : plan.inputs) refused_.insert(file->number);
  }
  return NotInstalled(error, made);
}

}  // namespace beachdb
