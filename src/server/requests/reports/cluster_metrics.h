// Lists the metrics that only a node of a cluster has.
#pragma once

#include <utility>
#include <vector>

#include "reports/metric_export.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"

namespace beachdb::service {

// Appends the current value of each metric without labels to `all`. `sharding` is null unless the
// cluster is sharded.
void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all);

// A metric with the label "shard".
struct ShardMetric {
  const char* prometheus_name;
  const char* help;
  std::vector<std::pair<cluster::ShardNumber, double>> samples = {};
};
std::vector<ShardMetric> CollectShardMetrics(const cluster::ShardingStatus& status);

}  // namespace beachdb::service
