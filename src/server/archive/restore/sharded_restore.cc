#include "archive/restore/sharded_restore.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::archive {

Result<PartReport> RestorePartFromArchive(objects::ObjectStore& store, const TimelinePlan& plan,
                                          const PartChoice& choice, const std::string& directory,
                                          const RestoreOptions& options) {
  ShardedState state{
      .layout = *plan.layout, .replicas = plan.replicas, .fingerprint = plan.Fingerprint()};
  // A running cluster can add bases between two parts, so only a backup's sizes serve as weights.
  for (const auto& [shard, one] : plan.shards)
    state.weights[shard] = plan.backup ? one.base.bytes : cluster::SlotsOf(shard).size();
  PartReport report;
  const auto fill = [&](cluster::ShardNumber shard, const std::string& folder) -> Status {
    ASSIGN_OR_RETURN(const RestoreReport done,
                     RestoreFromArchive(store, plan.shards.at(shard), folder, options));
    RestoreReport& total = report.total;
    total.time_ms = std::max(total.time_ms, done.time_ms);
    total.batches += done.batches;
    total.bytes += done.bytes;
    for (const std::string& warning : done.warnings)
      total.warnings.push_back(fmt::format("shard {}: {}", shard, warning));
    return OkStatus();
  };
  ASSIGN_OR_RETURN(report.node, RestorePart(state, choice, directory, options.database, fill));
  return report;
}

}  // namespace beachdb::archive
