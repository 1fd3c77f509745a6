// Decides whether a node can be stopped without an outage. GET /ready?to=stop returns the result.
#pragma once

#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"

namespace beachdb::service {

// Returns whether each Raft group in which this node votes has a quorum of other voters that work
// and have caught up. A group that is meant to have one or two voters never has that, so it only
// needs to be complete. `sharding` is null unless the cluster is sharded.
bool IsSafeToStop(const cluster::ClusterStatus& root, const cluster::ShardingStatus* sharding);

}  // namespace beachdb::service
