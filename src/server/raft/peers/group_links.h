// The part of a node's links that a Raft group uses. transport.h states the guarantees. The
// transport implements it for the root, and replication/shards/replica_loop.h for a shard.
//
// Thread safety: only the group's Raft loop calls the functions, and none of them blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "peers/peer_identity.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

class GroupLinks {
 public:
  // A large message travels in pieces, and urgent messages overtake the remaining pieces.
  enum class Priority : std::uint8_t { kUrgent, kBulk };

  virtual ~GroupLinks() = default;

  bool IsLinked(NodeId peer) const { return IdentityOf(peer) != nullptr; }
  // Returns the identity of a linked peer, or nullptr if there is no link. The pointer is valid
  // until the next change of a link.
  virtual const PeerIdentity* IdentityOf(NodeId peer) const = 0;
  // Returns why the latest attempt to link to `address` has failed, or an empty string.
  virtual std::string ErrorOf(const std::string& address) const = 0;
  // Returns the size of the group's messages to `peer` that the socket has not taken yet.
  virtual std::size_t Queued(NodeId peer) const = 0;

  // Queues a message. Returns false, and drops the message, if there is no link.
  virtual bool Send(NodeId to, Priority priority, std::string message) = 0;
  // Starts to write the queued messages.
  virtual void Flush() = 0;
};

}  // namespace beachdb::cluster
