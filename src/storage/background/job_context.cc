#include "background/job_context.h"

#include <string>
#include <utility>

#include "base/failpoint.h"
#include "format/file_names.h"
#include "tree/sizes.h"

namespace beachdb {

JobContext::JobContext(EngineContext& context, Executor& threads, LsmTree& lsm_tree,
                       TableCache& table_cache, LogFiles* log_files, JobSignals callbacks)
    : engine(context),
      executor(threads),
      tree(lsm_tree),
      tables(table_cache),
      logs(log_files),
      limits(CompactionLimitsOf(context.options)),
      signals(std::move(callbacks)),
      reserve(context, threads, log_files, [this] {
        health.RequestRetry();
        signals.kick();
      }) {}

Status JobContext::NotInstalled(const Error& error, const std::vector<std::uint64_t>& made) {
  if (MayBeInstalled(error)) {
    health.Poison(error);
    return error;
  }
  for (const std::uint64_t number : made) {
    const std::string path = JoinPath(engine.directory, TableName(number));
    // FAILPOINT: publish_discard
    const Status removed = Step("publish_discard", [&] { return engine.fs.RemoveFile(path); });
    if (!removed.ok()) engine.logger.Warning("removing " + path + ": " + removed.ToString());
  }
  return error;
}

void JobContext::Report(Event event, std::uint64_t started_nanos) const {
  event.micros = (engine.clock.MonotonicNanos() - started_nanos) / 1000;
  engine.events.Note(std::move(event));
  engine.events.TellSoon();
}

}  // namespace beachdb
