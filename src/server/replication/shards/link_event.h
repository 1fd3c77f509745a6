// Describes an event that the shared links (see shared_links.h) pass to their users.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "peers/channel.h"
#include "peers/peer_identity.h"
#include "replication/shards/shard_frame.h"
#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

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
