// Condenses the reports on a shard's replicas into the facts that operators see.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "server_base/shard_status.h"

namespace beachdb::service {

struct Service;

// Returns null unless the server is a node of a sharded cluster.
std::shared_ptr<const cluster::ShardingStatus> ShardingStatusOf(const Service& service);

// The pointers refer to the status, which must outlive them.
struct ReplicaFacts {
  cluster::ShardMember member;
  const cluster::ReplicaReport* report = nullptr;  // null if that generation has not reported
  std::string_view state = {};  // one of the words in docs/reference/cluster-clients.md
};

struct ShardFacts {
  // Returns null if the node is not a member.
  const ReplicaFacts* On(cluster::NodeId node) const;

  const cluster::ShardingStatus::Shard* shard = nullptr;
  std::vector<ReplicaFacts> replicas = {};
  std::string_view state = {};  // one of the words in docs/reference/cluster-clients.md
  std::size_t voters = 0;
  std::size_t working_voters = 0;  // They are live, and have valid data.
  bool is_degraded = false;        // The shard has fewer working voters than it should have.
  bool is_changing = false;        // It is splitting, moving or purging.
  // The next three fields are those of the leader, or else of the largest replica.
  std::span<const cluster::DatabaseReport> databases = {};
  std::uint64_t bytes = 0;
  std::uint64_t keys = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t commands_per_second = 0;  // on all replicas together
};

// Returns the facts of each shard, in the order of the status. They omit the root.
std::vector<ShardFacts> FactsOfShards(const cluster::ShardingStatus& status);
// Returns null if the node is not a member of the cluster.
const cluster::ShardingStatus::Node* FindShardedNode(const cluster::ShardingStatus& status,
                                                     cluster::NodeId id);

// Describes the share that one node holds of the shards that are not sealed.
struct NodeShare {
  std::uint64_t replicas = 0;
  std::uint64_t leaderships = 0;
  std::uint64_t bytes = 0;
  std::uint64_t commands_per_second = 0;
};
NodeShare ShareOf(const std::vector<ShardFacts>& shards, cluster::NodeId node);

}  // namespace beachdb::service
