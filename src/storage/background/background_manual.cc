// Runs the manual compactions of Db::CompactRange, one step at a time.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "background/background.h"
#include "base/try.h"

namespace beachdb {

Status Background::CompactRange(const std::string_view* from, const std::string_view* to) {
  // CompactRange must finish even if writes keep arriving. It therefore ignores level 0 tables that
  // are newer than the seqno `newest`, and goes through each deeper level only once, in key order.
  const Seqno newest = context_.snapshots.visible();
  const std::uint64_t now = context_.expiry.Horizon();
  for (int level = 0; level < kLevels; ++level) {
    std::string reached;
    std::string_view next;
    const std::string_view* begin = from;
    for (;;) {
      const RangeToCompact range{level, begin, to, newest, now};
      ASSIGN_OR_RETURN(const auto plan, RunStep([&]() REQUIRES(mu_) {
                         return picker_.PickRange(*tree_.version(), range, busy_,
                                                  context_.snapshots.OldestReadable());
                       }));
      if (!plan) break;
      if (level == 0 || plan->work == PlanWork::kExamine) continue;
      reached = KeySuccessor(plan->inputs.back()->largest);
      if (reached.empty()) break;
      next = reached;
      begin = &next;
    }
  }
  RETURN_IF_ERROR(CollectRange(from, to));
  Kick();
  return OkStatus();
}

Result<std::optional<CompactionPlan>> Background::RunStep(const StepPicker& pick) {
  std::optional<CompactionPlan> plan;
  // If memory runs out here, some tables may stay marked as busy, so no job may wait for them.
  RETURN_IF_ERROR(health_.Survive([&]() -> Status {
    ASSIGN_OR_RETURN(plan, AwaitStep(pick));
    return OkStatus();
  }));
  if (!plan) return plan;
  const Status outcome = health_.Survive([&] { return RunPlan(*plan); });
  MutexLock lock(mu_);
  ClearBusyLocked(*plan);
  --compactions_running_;
  // Give automatic compactions that were waiting for these tables a chance to start before the
  // manual compaction continues.
  SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
  progress_.NotifyAll();
  RETURN_IF_ERROR(outcome);
  return plan;
}

Result<std::optional<CompactionPlan>> Background::AwaitStep(const StepPicker& pick) {
  MutexLock lock(mu_);
  const auto awaited = awaited_.insert(awaited_.end(), Extent{});
  auto step = AwaitStepLocked(pick, *awaited);
  awaited_.erase(awaited);
  return step;
}

Result<std::optional<CompactionPlan>> Background::AwaitStepLocked(const StepPicker& pick,
                                                                  Extent& awaited) {
  for (;;) {
    RETURN_IF_ERROR(health_.CheckWritableLocked(mu_));
    if (stop_.load()) return Error(Code::kShutDown, "the database is closing");
    RangeStep step = pick();
    if (!step.plan) return std::optional<CompactionPlan>();
    if (!step.busy && installing_ == 0) {
      MarkBusyLocked(*step.plan);
      ++compactions_running_;
      return std::move(step.plan);
    }
    awaited = ExtentOf(*step.plan);
    executor_.Wait(mu_, progress_);
  }
}

// Returns true if `plan` overlaps the levels and keys that a manual compaction is waiting for.
bool Background::IsAwaitedLocked(const CompactionPlan& plan) const {
  if (awaited_.empty()) [[likely]]
    return false;
  const Extent extent = ExtentOf(plan);
  return std::any_of(awaited_.begin(), awaited_.end(), [&](const Extent& awaited) {
    return awaited.first_input != 0 && awaited.input_level <= extent.output_level &&
           extent.input_level <= awaited.output_level && awaited.smallest <= extent.largest &&
           extent.smallest <= awaited.largest;
  });
}

}  // namespace beachdb
