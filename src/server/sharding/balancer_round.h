// One round of the balancer's rules (see balancer.h).
//
// The rules come to rest, because each optional step improves the first of these that it changes:
// the number of shards, the number of zones of a shard, the number of cramped nodes, the sum of the
// squared loads of the nodes, and the sum of their squared numbers of leaderships.
#pragma once

#include <map>
#include <vector>

#include "server_base/shard_status.h"
#include "sharding/balancer_survey.h"

namespace beachdb::sharding {

// For each move in progress, the node that gives up its replica.
using MoveSources = std::map<cluster::ShardNumber, cluster::NodeId>;

// Returns the steps to start. `started` are the steps that the map does not show yet. The moves
// that the round begins are added to `sources`.
std::vector<cluster::ShardStep> RunBalancerRound(const Survey& survey,
                                                 const std::vector<cluster::ShardStep>& started,
                                                 MoveSources& sources);

}  // namespace beachdb::sharding
