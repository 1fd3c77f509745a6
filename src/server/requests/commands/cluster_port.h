// Describes a sharded cluster to the clients on redis-cluster-port. Each node is the master of the
// slots that it leads. No node is a replica, because redis-py's scan would then skip keys.
#pragma once

#include <string_view>

#include "protocol/reply.h"
#include "service/service.h"

namespace beachdb::service {

// Replies to the subcommand `slots`, `shards`, `nodes` or `info` of CLUSTER.
Status DescribeShardedCluster(const Service& service, std::string_view subcommand,
                              protocol::Reply& reply);

}  // namespace beachdb::service
