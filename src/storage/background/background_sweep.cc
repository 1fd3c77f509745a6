// Implements the sweep, a background job that frees the space of range-deleted data. If range
// deletes cover all keys of a table, the sweep drops the table without reading it. Dropping a table
// needs only a manifest edit, so it also works on a full disk.
#include <algorithm>
#include <utility>

#include "background/background.h"
#include "background/range_deleted_tables.h"
#include "base/try.h"

namespace beachdb {

void Background::SweepTask() {
  const Status outcome = health_.Survive([&] { return Sweep(); });
  // Take a reference to the event log now, for use at the end of this task. Once the task releases
  // mu_, Stop may return and this Background object may be destroyed.
  EventLog& events = context_.events;
  {
    MutexLock lock(mu_);
    SurviveLocked([&]() REQUIRES(mu_) { health_.RecordOutcomeLocked(mu_, Job::kSweep, outcome); });
    if (!outcome.ok()) sweep_due_ = true;
    sweeping_ = false;
    --compactions_running_;
    SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
    progress_.NotifyAll();
  }
  events.TellSoon();
}

Status Background::Sweep() {
  RangeDeletedTables found;
  {
    const ReadStateRef state = tree_.TakeCurrent();
    found = FindRangeDeleted(*state, context_.snapshots.Live());
    LookAgainLater(*state, *tree_.TakeCurrent());
    sweep_awaits_.store(found.held_by, std::memory_order_relaxed);
  }
  for (int level = 0; level < kLevels; ++level) {
    CompactionPlan plan;
    plan.input_level = plan.output_level = level;
    plan.work = PlanWork::kDrop;
    plan.reason = "deleted ranges";
    {
      MutexLock lock(mu_);
      const VersionRef version = tree_.version();
      for (const RangeDeletedTable& table : found.gone) {
        // Skip tables that a compaction is using. This job runs again when that compaction ends.
        if (table.level == level && !busy_.contains(table.file->number) &&
            version->Holds(level, *table.file)) {
          plan.inputs.push_back(table.file);
        }
      }
      if (plan.inputs.empty()) continue;
      MarkBusyLocked(plan);
    }
    const Status outcome = RunPlan(plan);
    MutexLock lock(mu_);
    ClearBusyLocked(plan);
    RETURN_IF_ERROR(outcome);
  }
  MutexLock lock(mu_);
  range_deleted_ = std::move(found.range_deleted);
  return OkStatus();
}

// Returns a plan that rewrites one table without its range-deleted data and keeps the output in the
// same level. Returns nullopt if no table is ready for such a rewrite.
std::optional<CompactionPlan> Background::PickRangeDeletedLocked(
    const Version& version, const std::set<std::uint64_t>& busy) {
  const auto is_busy = [&](const FileRef& file) { return busy.contains(file->number); };
  while (!range_deleted_.empty()) {
    RangeDeletedTable table = std::move(range_deleted_.back());
    range_deleted_.pop_back();
    if (is_busy(table.file) || !version.Holds(table.level, *table.file)) continue;
    // Skip a level 0 table if any table of level 0 is being compacted. A rewrite removes its input
    // table from level 0, and only one job at a time may remove tables from that level.
    const std::vector<FileRef>& runs = version.levels[0];
    if (table.level == 0 && std::any_of(runs.begin(), runs.end(), is_busy)) continue;
    CompactionPlan plan;
    plan.input_level = plan.output_level = table.level;
    plan.inputs = {std::move(table.file)};
    plan.deleted = std::move(table.deleted);
    plan.reason = "deleted ranges";
    return plan;
  }
  return std::nullopt;
}

void Background::NoteReleased(Seqno snapshot) {
  if (snapshot < survey_awaits_.load(std::memory_order_relaxed)) NoteSpaceChanged();
  const Seqno awaited = sweep_awaits_.load(std::memory_order_relaxed);
  const Seqno rewritable = rewritable_at_.load(std::memory_order_relaxed);
  const bool sweep = awaited != 0 && snapshot <= awaited;
  const bool settled = rewritable != kMaxSeqno && rewritable <= context_.snapshots.OldestReadable();
  if (!sweep && !settled) return;
  // Reset rewritable_at_, so that releasing further snapshots does not schedule compactions again
  // for the same table. NoteDeadTables recomputes the value when the set of tables changes.
  rewritable_at_.store(kMaxSeqno, std::memory_order_relaxed);
  {
    MutexLock lock(mu_);
    sweep_due_ = sweep_due_ || sweep;
  }
  Kick();
}

}  // namespace beachdb
