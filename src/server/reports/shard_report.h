// Formats one node's view of the shards for BEACH.CLUSTER STATUS, /status and the inspector. Text
// that comes from other nodes is escaped.
#pragma once

#include <string>

#include "server_base/shard_status.h"

namespace beachdb::service {

// Returns a summary line, tables of the nodes and the shards, and a line for each move and split.
std::string ShardingStatusText(const cluster::ShardingStatus& status);
// Returns the JSON object `sharding` of docs/reference/cluster-clients.md.
std::string ShardingStatusJson(const cluster::ShardingStatus& status);

}  // namespace beachdb::service
