// Sends NodeMessages over the shared links. The caller flushes the links afterwards.
#pragma once

#include <string_view>

#include "replication/shards/shared_links.h"
#include "sharding/node_messages.h"
#include "sharding/shard_map.h"

namespace beachdb::sharding {

// A message for a node without a link is dropped. The senders of all messages repeat them.
inline void SendToNode(cluster::SharedLinks& links, cluster::NodeId to, std::string_view encoded) {
  links.Send(to, cluster::SharedLinks::Priority::kUrgent,
             {.to = cluster::ShardFrame::To::kNode, .bytes = encoded});
}

inline void SendToLeader(cluster::SharedLinks& links, const ShardMap& map,
                         const cluster::ShardStep& step) {
  const ShardMap::Shard* const shard = map.FindShard(step.shard);
  if (shard != nullptr && shard->leader != 0)
    SendToNode(links, shard->leader, EncodeNodeMessage(step));
}

}  // namespace beachdb::sharding
