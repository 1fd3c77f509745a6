// Lists the metrics without labels that only a node of a cluster has.
#pragma once

#include <vector>

#include "server_base/cluster_control.h"
#include "service/status/metric_export.h"

namespace beachdb::service {

// Appends the current value of each of these metrics to `all`. `sharding` is null unless the
// cluster is sharded.
void CollectClusterMetrics(const cluster::ClusterStatus& status,
                           const cluster::ShardingStatus* sharding,
                           std::vector<ExportedMetric>& all);

}  // namespace beachdb::service
