// Turns a node's replica of a sealed shard into its replicas of the children. The shard's clients
// wait meanwhile, so both children are built at once, and each with deferred syncs.
#pragma once

#include <memory>
#include <vector>

#include "replication/shards/replica.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

struct ChildReplica {
  cluster::ReplicaOptions options;
  // It stays null if the parent's data is not meant for this node (see MakeChildDirectory).
  std::unique_ptr<cluster::Replica> replica = {};
};

// Creates the durable directory of each child, and opens its replica without starting it. The
// caller must remove the directories after an error or a crash. Any thread may call this.
Status BuildChildren(const ShardingContext& context, const service::Shard& parent,
                     std::vector<ChildReplica>& children);

}  // namespace beachdb::sharding
