// Lists the metrics without labels that only a node of a cluster has.
#pragma once

#include <vector>

#include "reports/metric_export.h"
#include "server_base/cluster_control.h"

namespace beachdb::service {

// Appends the current value of each of these metrics to `all`. `sharding` is null unless the
// cluster is sharded.
void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all);

}  // namespace beachdb::service
