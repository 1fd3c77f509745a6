// The envelope in which the nodes of a sharded cluster exchange messages over the root's links.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "peers/channel.h"
#include "peers/peer_identity.h"
#include "server_base/ids.h"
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

// Describes an event that the shared links (see shared_links.h) pass to their users.
struct LinkEvent {
  enum class What : std::uint8_t {
    kLinkUp,  // replaces any earlier link to the node, whose messages may have been lost
    kLinkDown,
    kFrame,
    kChannel,  // Only a replica gets this event.
  };

  What what = What::kFrame;
  NodeId node = 0;
  PeerIdentity peer = {};  // for kLinkUp

  // A kFrame has these fields of its ShardFrame.
  ShardFrame::To to = ShardFrame::To::kNode;
  ShardNumber shard = 0;
  std::uint64_t generation = 0;
  std::uint64_t sender_generation = 0;
  std::string bytes = {};

  std::unique_ptr<Channel> channel = {};  // for kChannel
};

}  // namespace beachdb::cluster
