// Carries out one request of an operator, on any node. It blocks the calling thread, which reads
// the coordinator's map and repeats its messages until it sees their effect.
//
// A request keeps no state of its own. If it is interrupted, the cluster either completes it by
// itself, or stays in a state in which the same request continues.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/balancer.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class ShardAdmin {
 public:
  struct Hooks {
    std::function<std::shared_ptr<const ShardMap>()> map;  // returns null until the root's seal
    std::function<bool()> is_cancelled;
  };

  ShardAdmin(const ShardingContext& context, const cluster::ShardingRequest& request, Hooks hooks)
      : context_(context), request_(request), hooks_(std::move(hooks)) {}

  // Returns what ShardingControl::Administer returns.
  Result<std::string> Run();

 private:
  struct Progress {
    bool is_done = false;
    // If it is not empty, it says why the request does not advance. The request ends if that lasts.
    std::string obstacle = {};
  };

  // Calls `advance` until the request is done or fails. `sequel` tells the operator what happens to
  // an interrupted request.
  Status Await(std::string_view sequel, const std::function<Result<Progress>()>& advance);
  Result<Progress> Follow(const ShardMap& map, const Result<Guidance>& guidance);
  // Waits until the root's settings are ones that `change` leaves as they are.
  Status ChangeSettings(const std::function<Status(cluster::ShardingSettings&)>& change);

  Status CheckBeforeSharding() const;
  Result<std::string> Shard();
  Result<std::string> Split();
  Result<std::string> Move();
  Result<std::string> Balance();
  Result<std::string> Transfer();
  // Changes the leaders of the shards that the request concerns, and returns their numbers.
  Result<std::vector<cluster::ShardNumber>> TransferShards(cluster::NodeId to);
  Result<std::string> Remove();
  Status Drain(cluster::NodeId node);
  Status Ban(cluster::NodeId node);

  const ShardingContext& context_;
  const cluster::ShardingRequest& request_;
  const Hooks hooks_;
  const std::uint64_t began_at_ = context_.Now();
};

}  // namespace beachdb::sharding
