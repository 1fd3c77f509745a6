// Schedules and runs collections, which remove dead values from the value tables.
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "background/background.h"
#include "background/job_output.h"
#include "background/version_finder.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/value_gc_job.h"

namespace beachdb {

std::optional<CompactionPlan> Background::PickValueGcLocked(std::set<std::uint64_t> busy,
                                                            bool lacks_space) {
  const NewOrigins::Settled settled = origins_.TakeSettled();
  if (settled.version->values.empty()) return std::nullopt;
  ValueGcRules rules{.table_size = limits_.table_size, .settled_origin = settled.origin};
  const Activity activity = CurrentActivity();
  if (activity == Activity::kPaused) rules.tolerance = Tolerance::kTwoSevenths;
  if (activity == Activity::kResting) rules.tolerance = Tolerance::kSixteenth;
  if (lacks_space) rules.tolerance = Tolerance::kLacksSpace;
  busy.insert(uncollected_.begin(), uncollected_.end());
  return PickValueGc(*settled.version, busy, rules);
}

Status Background::Collect(const CompactionPlan& plan) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const std::uint64_t job = next_job_.fetch_add(1);
  JobProgress progress;
  progress.Begin(InputEntries(plan));
  const RunningJobs::Entry listed(jobs_, JobOf(plan, job), progress, started);
  OutputContext output = OutputOf(context_, tree_, stop_, &context_.blocks);
  output.progress = &progress;
  ChooseValueWrites(output.separation);
  output.separation.compression = plan.value_compression.value_or(output.separation.compression);

  // References are only ever dropped, so a value that is dead in this state stays dead. Snapshots
  // need no attention, because compactions keep the references that a snapshot can see.
  const auto copy_live_values = [&] {
    const ReadStateRef state = tree_.TakeCurrent();
    VersionFinder finder(state);
    const auto is_referenced = [&](std::string_view key, Seqno seqno) -> Result<bool> {
      if (stop_.load()) return Error(Code::kShutDown, "the database is closing");
      return finder.HasReference(key, seqno);
    };
    return RunValueGc(output, state->version->ValueTablesOf(plan.inputs), Opener(), is_referenced,
                      job);
  };
  ASSIGN_OR_RETURN(JobResult collected, copy_live_values());
  const std::vector<std::uint64_t> made = NumbersOf(collected);
  const std::vector<TableRef> warmed = WarmUp(collected);
  Event event = EventOf(EventKind::kCollection, collected, made);
  event.job = job;
  Describe(plan, event);
  EngineCounters::Values& counters = context_.counters.values;
  counters.collections += 1;
  counters.bytes_read += event.bytes_read;
  counters.bytes_copied += event.bytes_written;
  CrashPoint("collection_after_file_sync");  // FAILPOINT: collection_after_file_sync
  // FAILPOINT: collection_publish_error
  Status installed = ErrorPoint("collection_publish_error");
  if (installed.ok())
    installed = tree_.InstallValueGc(plan.inputs, std::move(collected.value_tables));
  if (!installed.ok()) return PlanNotInstalled(plan, installed.error(), made);
  CrashPoint("collection_after_publish");  // FAILPOINT: collection_after_publish
  Smooth(compact_rate_, event.bytes_read, context_.clock.MonotonicNanos() - started);
  ReportEvent(std::move(event), started);
  return OkStatus();
}

// Goes once through the value tables that exist now, so that it ends even while writes continue.
Status Background::CollectRange(const std::string_view* from, const std::string_view* to) {
  ValueGcRange range{.from = from, .to = to, .compression = context_.options.bottom_compression};
  range.last_origin = tree_.version()->LastOrigin();
  for (;;) {
    std::uint64_t reached = 0;
    ASSIGN_OR_RETURN(const auto plan, RunStep([&]() REQUIRES(mu_) {
                       const VersionRef version = tree_.version();
                       RangeStep step = PickValueGcInRange(*version, busy_, range);
                       if (step.plan)
                         reached = version->ValueTablesOf(step.plan->inputs).back().last_origin;
                       return step;
                     }));
    if (!plan) return OkStatus();
    range.first_origin = reached + 1;
  }
}

}  // namespace beachdb
