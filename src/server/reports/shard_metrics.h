// Lists the metrics that only a node of a sharded cluster has.
#pragma once

#include <utility>
#include <vector>

#include "reports/metric_export.h"
#include "server_base/shard_status.h"

namespace beachdb::service {

// Appends the current value of each metric without labels to `all`.
void CollectShardingMetrics(const cluster::ShardingStatus& status,
                            std::vector<ExportedMetric>& all);

// A metric with the label "shard".
struct ShardMetric {
  const char* prometheus_name;
  const char* help;
  std::vector<std::pair<cluster::ShardNumber, double>> samples = {};
};
std::vector<ShardMetric> CollectShardMetrics(const cluster::ShardingStatus& status);

}  // namespace beachdb::service
