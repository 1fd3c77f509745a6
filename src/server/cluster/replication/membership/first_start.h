// Decides what a data directory becomes when a node first starts in it.
#pragma once

#include <optional>

#include "raft_store/member_directory.h"
#include "replication/cluster_node.h"

namespace beachdb::cluster {

// Completes what an earlier process has begun in the directory: a rejoin, or the withdrawal from a
// cluster that has no data. Returns the identity that the directory has afterwards, if any.
// Returns kCorruption if the directory has been in use, but lacks the file NODE.
Result<std::optional<NodeIdentity>> ResumeDirectory(service::Shard& shard, const Options& engine);

// Returns the identity of the member that owns the data directory. A directory that is not a
// member's starts a new cluster or prepares to join one. forming.h does that for `--cluster auto`.
//
// A wiped first node still has `init` in its configuration, and must not come back as a second,
// empty cluster. It therefore joins if any node of cluster-peers already belongs to a cluster.
// Without cluster-peers, it listens for a second, and fails if a member of a cluster dials it.
Result<NodeIdentity> EstablishIdentity(service::Shard& shard, net::Network& network,
                                       const NodeOptions& options);

// Returns whether the node runs with `init`, is the only member of its cluster, and has no keys.
Result<bool> IsEmptyFirstNode(const NodeContext& context, const AppliedState& applied);

// Decides whether this node must wait for one of its peers before it serves clients, and stores
// that in `identity` and on disk. An empty cluster of one that `init` has started must wait,
// because its peers may merely have been unreachable. It keeps waiting for as long as it is given
// any peers. Without them, it listens for the members of another cluster once more, and fails if
// one dials it.
Status DecideToAwaitPeers(const NodeContext& context, const AppliedState& applied,
                          const NodeOptions& options, NodeIdentity& identity);

// Verifies the open database if an earlier process has found it damaged. It records the damage in
// the shard's health again, or removes the mark from `identity` and from the file NODE.
Status RecheckDamage(service::Shard& shard, NodeIdentity& identity);

}  // namespace beachdb::cluster
