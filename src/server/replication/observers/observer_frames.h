// Sends the messages of a shard's replica to the shard's observers. Thread safety: thread-safe.
#pragma once

#include <utility>
#include <vector>

#include "replication/node_context.h"
#include "replication/shards/shared_links.h"

namespace beachdb::cluster {

// Sends the messages in their order, flushes the links, and clears `messages`.
// REQUIRES: `context` is that of a shard's replica.
inline void SendToObservers(const NodeContext& context, std::vector<OutgoingMessage>& messages) {
  for (OutgoingMessage& message : messages) {
    const ShardFrame frame{
        .to = ShardFrame::To::kObserver, .shard = context.shard.number, .bytes = message.bytes};
    context.links->Send(message.to, SharedLinks::Priority::kBulk, frame, std::move(message.charge));
  }
  messages.clear();
  context.links->Flush();
}

}  // namespace beachdb::cluster
