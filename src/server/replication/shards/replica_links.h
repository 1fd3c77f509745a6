// The links of a shard's replica. They wrap each message in a ShardFrame that names the generations
// of both ends, and pass it to the root's links.
//
// Only the replica's Raft loop uses this class.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "peers/group_links.h"
#include "replication/node_context.h"
#include "replication/shards/generations.h"
#include "replication/shards/shared_links.h"

namespace beachdb::cluster {

class ReplicaLinks final : public GroupLinks {
 public:
  ReplicaLinks(const NodeContext& context, const Generations& generations)
      : context_(context), generations_(generations) {}

  // Call this before the first Send. `members` must always be the replica's current members.
  void SetMembers(const Membership& members) { members_ = &members; }
  void NoteLinkUp(const PeerIdentity& peer) { peers_[peer.node] = peer; }
  void NoteLinkDown(NodeId node) { peers_.erase(node); }

  const PeerIdentity* IdentityOf(NodeId peer) const override {
    const auto found = peers_.find(peer);
    return found != peers_.end() ? &found->second : nullptr;
  }
  // Only the root dials, so its status has the errors.
  std::string ErrorOf(const std::string& /*address*/) const override { return {}; }
  std::size_t Queued(NodeId peer) const override {
    return context_.links->Queued(peer, context_.shard.number);
  }

  bool Send(NodeId to, Priority priority, std::string message) override {
    const ShardFrame frame{ShardFrame::To::kReplica, context_.shard.number,
                           generations_.AddresseeOf(*members_, to, message), context_.generation,
                           message};
    return frame.generation != 0 && IsLinked(to) && context_.links->Send(to, priority, frame);
  }
  void Flush() override { context_.links->Flush(); }

 private:
  const NodeContext& context_;
  const Generations& generations_;
  const Membership* members_ = nullptr;
  std::map<NodeId, PeerIdentity> peers_;  // the linked nodes, without this one
};

}  // namespace beachdb::cluster
