// Forms or joins a cluster with `--cluster auto`, on a node that belongs to none yet. Decision 46
// explains the design. A node with cluster-peers counts only the linked nodes that it has reached
// through them. It repeats these steps in the lobby:
//
//   1. If a linked node belongs to a cluster, this node joins that cluster or waits for its leader.
//   2. The node's view is the set of itself and all linked nodes. It has a view only if every
//      address of cluster-peers answers, and at least cluster-size nodes wait with that same size.
//   3. When all nodes of the view announce the same view, and may start without data, each of them
//      stores its ID and announces that it is ready.
//   4. The founder, which is the node with keys or else the one with the lowest ID, creates a
//      cluster in which all nodes of the view are voters. forming_watch.h continues from there.
//
// Invariants:
//   1. A node without a view creates nothing, so an unreachable node prevents a new cluster.
//   2. Every first voter has stored its ID, so no crash costs the new cluster a voter.
//   3. A node writes no file before it is ready or joins, so a refused directory stays as it was.
#pragma once

#include <cstdint>

#include "raft_store/member_directory.h"
#include "replication/cluster_node.h"
#include "replication/health/node_status.h"

namespace beachdb::cluster {

// The contents of a directory that belongs to no cluster.
enum class Holding : std::uint8_t {
  kNothing,
  kId,    // the file NODE with the ID of the context, and no data
  kKeys,  // a standalone database with keys
};

// Blocks until the directory is that of a member, and returns its identity. Returns kShutDown if
// the node stops first, and kInvalidArgument if the directory's keys cannot become the cluster's.
Result<NodeIdentity> FormOrJoin(const NodeContext& context, NodeStatus& status,
                                const NodeOptions& options, Holding holding);

}  // namespace beachdb::cluster
