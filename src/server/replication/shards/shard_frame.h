// The envelope in which the nodes of a sharded cluster exchange messages over the root's links.
#pragma once

#include <cstdint>
#include <string_view>

#include "server_base/slots.h"

namespace beachdb::cluster {

struct ShardFrame {
  enum class To : std::uint8_t {
    kNode,      // `bytes` is a NodeMessage (see sharding/node_messages.h), and `shard` is 0.
    kReplica,   // `bytes` is a PeerMessage for the shard's replica.
    kObserver,  // `bytes` is a PeerMessage for the shard's observer.
  };

  To to = To::kNode;
  ShardNumber shard = 0;
  // In a message from one replica to another, the generations of the receiver and the sender.
  // Otherwise both are 0.
  std::uint64_t generation = 0;
  std::uint64_t sender_generation = 0;
  std::string_view bytes = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.to, self.shard, self.generation, self.sender_generation, self.bytes);
  }
};

}  // namespace beachdb::cluster
