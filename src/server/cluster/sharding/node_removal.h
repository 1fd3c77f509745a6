// Carries out an operator's request to remove or replace a node, or to cancel that. A request only
// lists the node as draining or banned in the root's settings, and waits for the result. The root's
// leader does the rest (see root_duties.h).
//
// Thread safety: none.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "server_base/shard_status.h"
#include "sharding/operator_call.h"
#include "sharding/sharding_context.h"

namespace beachdb::sharding {

class NodeRemoval {
 public:
  NodeRemoval(const ShardingContext& context, const cluster::ShardingRequest& request,
              const OperatorCall& call)
      : context_(context), request_(request), call_(call) {}

  // Each function returns what ShardingControl::Administer returns.
  Result<std::string> Remove() const;
  Result<std::string> Replace() const;
  Result<std::string> Cancel() const;

 private:
  using Progress = OperatorCall::Progress;

  // Refuses the request with `consequence` if any member that this node hears still hears `node`.
  Status ConfirmLoss(cluster::NodeId node, const std::string& consequence) const;
  // Waits until other nodes can take all replicas of the lost node.
  Status AwaitSuccessor(cluster::NodeId node) const;
  Status Drain(cluster::NodeId node) const;
  Status Ban(cluster::NodeId node) const;
  // Waits until the root has removed the node. Fails if the removal is cancelled.
  Status AwaitRemoval(cluster::NodeId node) const;
  // Waits until each shard has its full number of voters among the root's members.
  Status AwaitRepairs() const;

  const ShardingContext& context_;
  const cluster::ShardingRequest& request_;
  const OperatorCall& call_;
};

}  // namespace beachdb::sharding
