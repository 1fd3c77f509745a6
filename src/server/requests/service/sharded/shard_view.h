// Tells the router where this node sends the commands of each slot. A view is immutable, and a node
// publishes a new one when a shard splits, changes its leader, or gains or loses its local replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::service {

struct Shard;

struct ShardRoute {
  cluster::ShardNumber number = 0;
  cluster::SlotRange slots;
  // Takes the commands that no local replica can serve. It has no database.
  std::shared_ptr<Shard> observer;
  // The local replica, or null if this node has none that is a voter.
  std::shared_ptr<Shard> replica = {};
  // The local replica if clients may read it, or null if it lacks valid data or lags its leader.
  std::shared_ptr<Shard> readable = {};
  cluster::NodeId leader = 0;      // 0 if this node knows none
  std::uint64_t leader_since = 0;  // in monotonic nanoseconds
  cluster::NodeId master = 0;      // on redis-cluster-port; 0 if it is unknown
  bool is_lost = false;  // This node has reached no leader for seconds, and refuses the slots.
};

struct ShardView {
  const ShardRoute& RouteOf(cluster::Slot slot) const {
    return *std::ranges::partition_point(
        shards, [slot](const ShardRoute& route) { return route.slots.last < slot; });
  }

  cluster::Layout layout;
  std::vector<ShardRoute> shards = {};  // They cover each slot once, in ascending order.
  // It is false if this node serves no slots, or fewer than another node, which clients should use.
  bool is_ready = false;
};

}  // namespace beachdb::service
