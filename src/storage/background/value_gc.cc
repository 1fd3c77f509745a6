#include "background/value_gc.h"

#include <string_view>
#include <utility>
#include <vector>

#include "background/job_output.h"
#include "background/version_finder.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "compaction/value_gc_job.h"
#include "compaction/value_gc_picker.h"

namespace beachdb {

std::optional<CompactionPlan> ValueGc::Pick(const std::set<std::uint64_t>& busy, Activity activity,
                                            bool lacks_space) const {
  const NewOrigins::Settled settled = origins_.TakeSettled();
  if (settled.version->values.empty()) return std::nullopt;
  ValueGcRules rules{.table_size = jobs_.limits.table_size, .settled_origin = settled.origin};
  if (activity == Activity::kPaused) rules.tolerance = Tolerance::kTwoSevenths;
  if (activity == Activity::kResting) rules.tolerance = Tolerance::kSixteenth;
  if (lacks_space) rules.tolerance = Tolerance::kLacksSpace;
  return PickValueGc(*settled.version, busy, rules);
}

Result<std::uint64_t> ValueGc::Run(const CompactionPlan& plan) {
  const std::uint64_t started = jobs_.engine.clock.MonotonicNanos();
  const std::uint64_t job = jobs_.next_job.fetch_add(1);
  JobProgress progress;
  progress.Begin(InputEntries(plan));
  const RunningJobs::Entry listed(jobs_.running, JobOf(plan, job), progress, started);
  OutputContext output = warmer_.PrepareValueGc();
  output.progress = &progress;
  output.separation.compression = plan.value_compression.value_or(output.separation.compression);

  // References are only ever dropped, so a value that is dead in this state stays dead. Snapshots
  // need no attention, because compactions keep the references that a snapshot can see.
  const auto copy_live_values = [&] {
    const ReadStateRef state = jobs_.tree.TakeCurrent();
    VersionFinder finder(state);
    const auto is_referenced = [&](std::string_view key, Seqno seqno) -> Result<bool> {
      if (jobs_.stop.load()) return Error(Code::kShutDown, "the database is closing");
      return finder.HasReference(key, seqno);
    };
    return RunValueGc(output, state->version->ValueTablesOf(plan.inputs), jobs_.Opener(),
                      is_referenced, job, jobs_.engine.logger);
  };
  ASSIGN_OR_RETURN(JobResult copied, copy_live_values());
  const std::vector<std::uint64_t> made = NumbersOf(copied);
  const std::vector<TableRef> warmed = warmer_.WarmUp(copied);
  Event event = EventOf(EventKind::kCollection, copied, made);
  event.job = job;
  Describe(plan, event);
  EngineCounters::Values& counters = jobs_.engine.counters.values;
  counters.gc_runs += 1;
  counters.bytes_read += event.bytes_read;
  counters.bytes_copied += event.bytes_written;
  CrashPoint("collection_after_file_sync");  // FAILPOINT: collection_after_file_sync
  // FAILPOINT: collection_publish_error
  Status installed = ErrorPoint("collection_publish_error");
  if (installed.ok())
    installed = jobs_.tree.InstallValueGc(plan.inputs, std::move(copied.value_tables));
  if (!installed.ok()) return jobs_.NotInstalled(installed.error(), made).error();
  CrashPoint("collection_after_publish");  // FAILPOINT: collection_after_publish
  jobs_.Report(std::move(event), started);
  return copied.bytes_read;
}

}  // namespace beachdb
