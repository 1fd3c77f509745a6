// Carries out one request of an operator, on any node. It blocks the calling thread, which reads
// the coordinator's map and repeats its messages until it sees their effect.
//
// A request keeps no state of its own. If it is interrupted, the cluster either completes it by
// itself, or stays in a state in which the same request continues.
//
// Thread safety: none.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/balancer.h"
#include "sharding/operator_call.h"
#include "sharding/shard_map.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class ShardAdmin {
 public:
  ShardAdmin(const ShardingContext& context, const cluster::ShardingRequest& request,
             OperatorCall::Hooks hooks)
      : context_(context), request_(request), call_(context, request, std::move(hooks)) {}

  // Returns what ShardingControl::Administer returns.
  Result<std::string> Run();

 private:
  using Progress = OperatorCall::Progress;

  Result<Progress> Follow(const ShardMap& map, const Result<Guidance>& guidance);
  Status CheckBeforeSharding() const;
  Result<std::string> Shard();
  Result<std::string> Split();
  Result<std::string> Move();
  Result<std::string> Balance();
  Result<std::string> Transfer();
  // Changes the leaders of the shards that the request concerns, and returns their numbers.
  Result<std::vector<cluster::ShardNumber>> TransferShards(cluster::NodeId to);

  const ShardingContext& context_;
  const cluster::ShardingRequest& request_;
  const OperatorCall call_;
};

}  // namespace beachdb::sharding
