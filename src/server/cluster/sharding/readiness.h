// Decides whether a load balancer should send clients to a sharded node. Each node tells the others
// how many slots it serves. A node is ready if it serves any, and hears of no node that serves
// more.
//
// Invariant: the number does not depend on the readiness of other nodes. The node with the highest
// number is therefore ready, and no single shard can make all nodes unready.
//
// Thread safety: none. Only the coordinator's thread uses this class.
#pragma once

#include <cstdint>
#include <map>

#include "sharding/node_messages.h"
#include "sharding/observers.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class Readiness {
 public:
  Readiness(const ShardingContext& context, const ShardMap& map) : context_(context), map_(map) {}

  // Makes the node ready for the time that an election may take.
  void Extend();
  void OnNotice(cluster::NodeId from, ServingNotice notice);
  // Applies the rules, and sends this node's notice if it is due. Call this ten times per second.
  void Update(const Observers& observers);
  bool is_ready() const { return is_ready_; }

 private:
  struct Notice {
    std::uint64_t slots = 0;
    std::uint64_t at = 0;
  };

  std::uint64_t OwnSlots(const cluster::ClusterStatus& root, const Observers& observers) const;
  std::uint64_t SlotsServedBy(const cluster::MemberStatus& other) const;
  void Announce(const cluster::ClusterStatus& root, std::uint64_t slots);

  const ShardingContext& context_;
  const ShardMap& map_;
  std::map<cluster::NodeId, Notice> heard_;
  Notice sent_;
  std::uint64_t ready_until_ = 0;
  bool is_ready_ = false;
};

}  // namespace beachdb::sharding
