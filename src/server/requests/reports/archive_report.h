// Formats the state of the archive for the metrics, INFO, /status, BEACH.STATS and BEACH.CLUSTER
// STATUS. Without the option `archive`, each function adds nothing.
#pragma once

#include <string>
#include <vector>

#include "reports/metric_export.h"
#include "server_base/cluster_control.h"
#include "service/service.h"

namespace beachdb::service {

// Appends the current value of each of the archive's metrics to `all`.
void CollectArchiveMetrics(const Shard& shard, std::vector<ExportedMetric>& all);
// Appends the archive's problem to `messages`, if it has one.
void AddArchiveMessage(const Shard& shard, std::vector<std::string>& messages);
// Adds a problem for each member whose archive is stopped, which makes the cluster unhealthy.
void AddStoppedArchives(const Shard& root, cluster::ClusterStatus& status);

// Returns the fields of INFO's Persistence section that are not numbers, and so are not metrics.
std::string ArchiveInfoLines(const Shard& shard);
// Returns the report `text` with a line about the archive, and one about its problem.
std::string WithArchiveText(const Shard& shard, std::string text);
// Returns the JSON object `json`, which must have a field, with the additional field "archive".
std::string WithArchiveJson(const Shard& shard, std::string json);

}  // namespace beachdb::service
