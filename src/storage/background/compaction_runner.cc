#include "background/compaction_runner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "background/job_output.h"
#include "background/version_finder.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/compaction_job.h"

namespace beachdb {

void CompactionRunner::ReportPressure(WritePressure& pressure) const {
  pressure.level0_merged =
      level0_merge_runs_.load(std::memory_order_relaxed) * level0_merge_.part();
  pressure.compact_bytes_per_second = throughput_.bytes_per_second();
}

Status CompactionRunner::Run(const CompactionPlan& plan) {
  if (plan.EmptiesLevel0()) {
    level0_merge_runs_.store(static_cast<int>(plan.inputs.size()), std::memory_order_relaxed);
    level0_merge_.Begin(InputEntries(plan));
  }
  Status outcome = jobs_.health.Survive([&]() -> Status {
    const SpaceGate::Inside inside = jobs_.reserve.EnterJob();
    RETURN_IF_ERROR(RunWork(plan));
    ReadDebt& read_debt = jobs_.engine.read_debt;
    if (plan.EmptiesLevel0()) {
      read_debt.Forgive();
    } else if (plan.output_level == 0) {
      const std::size_t gone = plan.inputs.size() - (plan.work == PlanWork::kDrop ? 0 : 1);
      if (gone > 0) read_debt.Forgive(gone, jobs_.tree.version()->levels[0].size());
    }
    jobs_.signals.tables_changed();
    return OkStatus();
  });
  if (plan.EmptiesLevel0()) level0_merge_.End();
  return outcome;
}

// A job whose purpose is to free disk space may use the reserve when the disk is full.
Status CompactionRunner::RunWork(const CompactionPlan& plan) {
  switch (plan.work) {
    case PlanWork::kMerge: {
      const auto merge = [&] { return Merge(plan); };
      const bool frees_space = plan.drop_obsolete || !plan.deleted.empty();
      return frees_space ? jobs_.reserve.RetryUsingReserve(merge)
                         : jobs_.reserve.RetryUsingSurplus(merge);
    }
    case PlanWork::kMove:
      return MoveFiles(plan);
    case PlanWork::kDrop:
      return DropFiles(plan);
    case PlanWork::kExamine:
      return ExamineFile(plan);
    case PlanWork::kValueGc: {
      const auto collect = [&] { return CollectGarbage(plan); };
      return plan.frees_values ? jobs_.reserve.RetryUsingReserve(collect)
                               : jobs_.reserve.RetryUsingSurplus(collect);
    }
  }
  __builtin_unreachable();
}

Status CompactionRunner::CollectGarbage(const CompactionPlan& plan) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  ASSIGN_OR_RETURN(const std::uint64_t bytes_read, value_gc_.Run(plan));
  throughput_.Add(bytes_read, jobs_.engine.clock.MonotonicNanos() - started);
  return OkStatus();
}

Status CompactionRunner::MoveFiles(const CompactionPlan& plan) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  VersionEdit edit;
  for (const FileRef& file : plan.inputs) {
    edit.removed.push_back({plan.input_level, file->number});
    edit.added.push_back({plan.output_level, *file});
  }
  if (Status installed = jobs_.tree.InstallEdit(std::move(edit)); !installed.ok()) {
    return jobs_.NotInstalled(installed.error(), {});
  }
  auto& level = jobs_.engine.counters.levels[static_cast<std::size_t>(plan.output_level)];
  level.trivial_moves.fetch_add(1);
  level.bytes_in.fetch_add(SizeOf(plan.inputs));
  Event event{.kind = EventKind::kMove};
  Describe(plan, event);
  event.outputs = event.inputs;
  jobs_.Report(std::move(event), started);
  return OkStatus();
}

// Removes the plan's input tables from the tree. A table is read only to count its references. The
// event log records the removal as a compaction with no output tables.
Status CompactionRunner::DropFiles(const CompactionPlan& plan) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  Event event{.kind = EventKind::kCompaction, .job = jobs_.next_job.fetch_add(1)};
  Describe(plan, event);
  VersionEdit edit;
  for (const FileRef& file : plan.inputs) {
    edit.removed.push_back({plan.input_level, file->number});
    event.entries += file->entries;
    event.tombstones_dropped += file->tombstones;
  }
  event.shadowed = event.entries - event.tombstones_dropped;
  const VersionRef version = jobs_.tree.version();
  RETURN_IF_ERROR(CountReferences(plan.inputs, *version, jobs_.Opener(), edit.dropped_references));
  if (Status installed = jobs_.tree.InstallEdit(std::move(edit)); !installed.ok()) {
    return jobs_.NotInstalled(installed.error(), {});
  }
  auto& level = jobs_.engine.counters.levels[static_cast<std::size_t>(plan.input_level)];
  level.entries_dropped.fetch_add(event.entries);
  jobs_.Report(std::move(event), started);
  return OkStatus();
}

// Scans a table for its expiry times, and records a summary of them in the manifest. This is needed
// for tables from older releases, which have no such summary. The table file does not change.
Status CompactionRunner::ExamineFile(const CompactionPlan& plan) {
  FileMetadata file = *plan.inputs.front();
  // Start with an empty summary of expiry times. If the table cannot be read, the empty summary is
  // stored, so that the table is not examined again. The next read of the table will report the
  // error.
  file.endings.emplace();
  if (const auto table = jobs_.tables.SlotOf(plan.inputs.front())->Open(); table.ok()) {
    if (const auto endings = (*table)->FindEndings(); endings.ok()) file.endings = *endings;
  }
  VersionEdit edit;
  edit.removed.push_back({plan.input_level, file.number});
  edit.added.push_back({plan.input_level, std::move(file)});
  const Status installed = jobs_.tree.InstallEdit(std::move(edit));
  return installed.ok() ? installed : jobs_.NotInstalled(installed.error(), {});
}

Status CompactionRunner::Merge(const CompactionPlan& plan) {
  const Options& options = jobs_.engine.options;
  const VersionRef version = jobs_.tree.version();
  const TableOptions table{.block_size = options.block_size,
                           .filter_bits_per_key = options.filter_bits_per_key,
                           .compression = CompressionAt(plan.output_level, *version, options)};
  OutputContext output = warmer_.PrepareMerge(plan);
  const NewOrigins::Claim claim = value_gc_.ClaimOrigins();
  JobProgress progress;
  progress.Begin(InputEntries(plan));
  output.progress = plan.EmptiesLevel0() ? &level0_merge_ : &progress;
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  const std::uint64_t job = jobs_.next_job.fetch_add(1);
  const RunningJobs::Entry listed(jobs_.running, JobOf(plan, job), *output.progress, started);
  std::optional<VersionFinder> finder;
  ObsoleteTest is_obsolete;
  if (plan.drop_obsolete) {
    ReadStateRef state = jobs_.tree.TakeCurrent();
    finder.emplace(std::move(state), jobs_.engine.snapshots.Readable(), plan.input_level,
                   plan.inputs.front());
    is_obsolete = [&](std::string_view key, std::uint64_t trailer) -> Result<bool> {
      if (jobs_.stop.load()) return Error(Code::kShutDown, "the database is closing");
      return finder->IsObsolete(key, trailer);
    };
  }
  ASSIGN_OR_RETURN(CompactionResult merged,
                   RunCompaction(output, table, plan, *version, jobs_.Opener(),
                                 jobs_.engine.snapshots.Readable(), jobs_.limits, job,
                                 jobs_.engine.expiry.Horizon(), is_obsolete));
  auto& level = jobs_.engine.counters.levels[static_cast<std::size_t>(plan.output_level)];
  level.compactions.fetch_add(1);
  if (plan.output_level != plan.input_level) level.bytes_in.fetch_add(SizeOf(plan.inputs));
  level.bytes_read.fetch_add(merged.job.bytes_read);
  level.bytes_written.fetch_add(merged.job.bytes_written);
  level.entries_dropped.fetch_add(merged.job.entries_dropped);
  jobs_.engine.counters.values.bytes_separated +=
      ValueTotals::Of(merged.job.value_tables).file_bytes;
  const std::vector<std::uint64_t> made = NumbersOf(merged.job);
  const std::vector<TableRef> warmed = warmer_.WarmUp(merged.job);
  const std::vector<TableRef> range_deleted = MarkRangesPurged(plan, merged.job.outputs);
  Event event = EventOf(EventKind::kCompaction, merged.job, made);
  event.job = job;
  Describe(plan, event);
  CrashPoint("compaction_after_file_sync");  // FAILPOINT: compaction_after_file_sync
  // FAILPOINT: compaction_publish_error
  Status installed = ErrorPoint("compaction_publish_error");
  if (installed.ok()) installed = jobs_.tree.InstallEdit(std::move(merged.edit));
  if (!installed.ok()) return jobs_.NotInstalled(installed.error(), made);
  CrashPoint("compaction_after_publish");  // FAILPOINT: compaction_after_publish
  if (plan.output_level > 0) {
    throughput_.Add(WeightOf(plan.inputs), jobs_.engine.clock.MonotonicNanos() - started);
  }
  jobs_.Report(std::move(event), started);
  return OkStatus();
}

// Marks the new tables as already free of the keys that the plan's range deletes cover. The range
// deletes still overlap the key ranges of the new tables. Without the mark, the search for
// range-deleted data could therefore select those tables for the same rewrite again and again.
std::vector<TableRef> CompactionRunner::MarkRangesPurged(const CompactionPlan& plan,
                                                         const std::vector<FileMetadata>& outputs) {
  std::vector<TableRef> slots;
  Seqno purged_seqno = 0;
  for (const DeletedRange& range : plan.deleted) purged_seqno = std::max(purged_seqno, range.seqno);
  if (purged_seqno == 0) return slots;
  for (const FileMetadata& output : outputs) {
    slots.push_back(jobs_.tables.SlotOf(std::make_shared<const FileMetadata>(output)));
    slots.back()->range_delete_stats().purged_seqno.store(purged_seqno, std::memory_order_relaxed);
  }
  return slots;
}

}  // namespace beachdb
