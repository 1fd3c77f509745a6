// The work of the root's leader: it empties the retired root, runs the balancer, and removes
// drained and banned nodes. All of it follows from the map and the root's settings, so the next
// leader continues where this one stops.
//
// Only the coordinator's thread uses this class, with a refreshed map.
#pragma once

#include <cstdint>

#include "sharding/balancer.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

BalancerOptions BalancerOptionsOf(const service::Settings& settings);

class RootDuties {
 public:
  RootDuties(const ShardingContext& context, const ShardMap& map) : context_(context), map_(map) {}

  // Does the work that is due, if this node leads the root. Call it ten times per second.
  void Advance();

 private:
  void RemoveLeavingNodes();

  const ShardingContext& context_;
  const ShardMap& map_;
  Balancer balancer_;
  std::uint64_t round_at_ = 0;  // is 0 while another node leads
};

}  // namespace beachdb::sharding
