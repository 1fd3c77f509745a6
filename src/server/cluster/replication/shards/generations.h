// Tells the successive replicas that one node has of a shard apart (see Member::generation). The
// consensus core knows only node IDs, so these rules keep it from confusing two generations:
//
//   1. A sender is outdated if this replica's members show its removal, or if a later generation
//      of its node has been heard. Its messages are dropped.
//   2. A sender whose generation is above this replica's revision is accepted, because a lagging
//      replica must answer a leader or a candidate that it does not know yet.
//   3. A message of a leader or a candidate goes only to the generation in its own members,
//      and only that generation's votes and acknowledgements count. A later one may have an empty
//      log, and would otherwise help an outdated list of members to a majority.
//   4. Any other message goes to the latest generation that is known.
//
// The receiver drops a message for another generation than its own (see shared_links.h).
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "server_base/ids.h"
#include "server_base/membership.h"

namespace beachdb::cluster {

// In all functions, `members` are the replica's own, and `message` is an encoded PeerMessage.
class Generations {
 public:
  bool Accepts(const Membership& members, NodeId from, std::uint64_t generation,
               std::string_view message) const;
  // Returns the generation to which the message must go, or 0 if it must not be sent.
  std::uint64_t AddresseeOf(const Membership& members, NodeId to, std::string_view message) const;

  // Returns the latest generation of the node that NoteHeard has got, or 0.
  std::uint64_t HeardOf(NodeId node) const;
  // REQUIRES: Accepts has returned true for the generation.
  void NoteHeard(NodeId node, std::uint64_t generation) { heard_[node] = generation; }

 private:
  std::map<NodeId, std::uint64_t> heard_;
};

}  // namespace beachdb::cluster
