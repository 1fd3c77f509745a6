// Lets a server of fake_cluster.h see shards that the test describes. No routing takes place.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server_base/shard_status.h"

namespace beachdb::server_test {

// Returns the view of node 1. Three nodes hold the shards 3, 4 and 5. Node 1 leads shard 3, and
// node 2 leads the other two.
inline cluster::ShardingStatus HealthySharding() {
  cluster::ShardingStatus status{.self = 1, .settings = {}, .is_balanced = true};
  status.settings.layout.kinds[0] = cluster::Layout::kHashed;
  const std::vector<cluster::ShardMember> members = {{1, 1, true}, {2, 1, true}, {3, 1, true}};
  status.shards = {{.number = 4, .leader = 2, .term = 1, .members = members},
                   {.number = 5, .leader = 2, .term = 1, .members = members},
                   {.number = 3, .leader = 1, .term = 2, .members = members}};
  for (cluster::ShardingStatus::Shard& shard : status.shards) shard.master = shard.leader;
  for (const cluster::ShardMember& member : members) {
    const std::string host = "node" + std::to_string(member.node);
    cluster::ShardsReport report{.layout = {}, .cluster_address = host + ":7379"};
    for (const cluster::ShardingStatus::Shard& shard : status.shards) {
      report.replicas.push_back({.shard = shard.number,
                                 .generation = 1,
                                 .state = cluster::ReplicaReport::State::kHeld,
                                 .condition = cluster::Condition::kFit,
                                 .bytes = 2048,
                                 .keys = 10,
                                 .is_purged = true});
    }
    status.nodes.push_back({member.node, {host + ":16379", host + ":6379"}, true, 0, report});
  }
  return status;
}

struct FakeSharding final : cluster::ShardingControl {
  std::shared_ptr<const cluster::ShardingStatus> status() const override {
    return is_sharded ? std::make_shared<cluster::ShardingStatus>(view) : nullptr;
  }
  Result<std::string> Administer(const cluster::ShardingRequest& request) override {
    requests.push_back(request);
    return std::string("Done.");
  }

  bool is_sharded = true;
  cluster::ShardingStatus view = HealthySharding();
  std::vector<cluster::ShardingRequest> requests;
};

}  // namespace beachdb::server_test
