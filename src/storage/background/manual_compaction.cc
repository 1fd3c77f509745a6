#include "background/manual_compaction.h"

#include <cstdint>
#include <set>
#include <string>

#include "base/try.h"
#include "compaction/value_gc_job.h"
#include "compaction/value_gc_picker.h"

namespace beachdb {
namespace {

// The compaction must finish even if writes keep arriving. It therefore ignores level 0 tables that
// are newer than the call, and goes through each deeper level only once, in key order.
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

Status CompactManually(JobContext& jobs, CompactionScheduler& scheduler,
                       const std::string_view* from, const std::string_view* to) {
  RETURN_IF_ERROR(CompactLevels(jobs, scheduler, from, to));
  RETURN_IF_ERROR(RunValueGcInRange(jobs, scheduler, from, to));
  jobs.signals.kick();
  return OkStatus();
}

}  // namespace beachdb
