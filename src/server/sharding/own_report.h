// Builds the report that a node sends to all nodes.
#pragma once

#include <set>

#include "server_base/shard_status.h"
#include "sharding/replica_keeper.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

// `observed_seals` is Observers::seals.
cluster::ShardsReport MakeOwnReport(const ShardingContext& context, const Holdings& holdings,
                                    const ShardMap& map,
                                    const std::set<cluster::ShardNumber>& observed_seals);

}  // namespace beachdb::sharding
