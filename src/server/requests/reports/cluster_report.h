// Formats one node's view of the cluster for BEACH.CLUSTER STATUS, INFO and /status. Text that
// comes from other nodes is escaped.
#pragma once

#include <string>

#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"

namespace beachdb::service {

// Returns a summary line, a table of the members, and the problems with their remedies. In this
// function and the next, `sharding` is null unless the cluster is sharded.
std::string ClusterStatusText(const cluster::ClusterStatus& status,
                              const cluster::ShardingStatus* sharding);
// Returns a JSON object with all fields of the status. IDs and hashes are hexadecimal strings. An
// unknown leader, and the cluster of a node that has not joined one, are null.
std::string ClusterStatusJson(const cluster::ClusterStatus& status,
                              const cluster::ShardingStatus* sharding);
// Returns the fields of INFO's Replication section that are not numbers, and so are not metrics.
std::string ClusterInfoLines(const cluster::ClusterStatus& status);

}  // namespace beachdb::service
