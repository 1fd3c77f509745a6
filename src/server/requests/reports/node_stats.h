// Combines the statistics of all engines and Raft groups of a node. A node that is not sharded has
// only one of each, and gets its statistics unchanged.
#pragma once

#include <memory>
#include <vector>

#include "beachdb/stats.h"
#include "server_base/cluster_control.h"
#include "service/service.h"

namespace beachdb::service {

// Returns the node's own shard or the root, followed by the replicas that serve reads.
std::vector<std::shared_ptr<Shard>> ShardsOfNode(const Service& service);

// In a sharded cluster, only the fields that the metrics and the inspector show cover all replicas.
struct NodeStats {
  Stats engine;
  ValueStats values;
};
NodeStats StatsOfNode(Service& service);

// Returns the status of the cluster for an operator. A sharded root has no keys, so the status has
// the time of the shard that differs most from the system clocks.
// REQUIRES: the server is a node of a cluster.
cluster::ClusterStatus ClusterStatusOf(const Service& service);

// Returns the status of the cluster, with the counters and the log sizes of all local replicas.
// REQUIRES: the server is a node of a cluster.
cluster::ClusterStatus ClusterStatusOfNode(Service& service);

}  // namespace beachdb::service
