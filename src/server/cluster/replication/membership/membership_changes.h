// The leader's decisions about the members and about its own role. It adds and promotes new nodes,
// checks and carries out removals and transfers, and records changed addresses.
//
// The class keeps no requests. It makes at most one change at a time and ignores a request that
// arrives meanwhile, so the sender repeats the request until it sees the effect.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <optional>

#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "server_base/leader_choice.h"

namespace beachdb::cluster {

class MembershipChanges {
 public:
  MembershipChanges(const NodeContext& context, RaftGroup& group, PeerTable& peers)
      : context_(context), group_(group), peers_(peers) {}

  void OnJoin(NodeId from, const JoinRequest& request);
  // The next three functions return an error with the reason if the request is refused.
  Status OnRequest(const ChangeRequest& request);
  // These two require that this node leads.
  Status Remove(NodeId node, bool force);
  Status OnTransferRequest(NodeId to);  // `to` is 0 for the best successor.

  // Promotes a learner that has caught up, records a changed address, raises the cluster version,
  // or hands the leadership to a voter with a better verdict or better links. The loop calls this
  // ten times per second.
  void Advance();

 private:
  // Removes the member whose place a new node has taken. A sharded cluster only begins to drain it.
  Status RemovePredecessor(NodeId node);
  // Returns the condition that the node has reported. A silent node counts as having no leader.
  Condition ConditionOf(NodeId node) const;
  // Returns the links between all nodes, because each needs a link to the leader of every shard.
  LinkTable Links() const;
  LeaderRank RankOf(const LinkTable& links, NodeId node) const;
  // Returns the other voter with the best rank and the longest log, or 0 if none may take over.
  NodeId Successor(const LinkTable& links) const;
  // Returns the newest version that all members know. It is 0 while one of them is silent, because
  // that member may come back with an older release. A shard takes the version of the root.
  std::uint32_t CommonVersion() const;
  // Starts a transfer, and returns true, if this node leads, and another voter has a better verdict
  // or has had better links for about two seconds.
  bool HandOverIfOutranked();
  void TransferTo(NodeId to);

  const NodeContext& context_;
  RaftGroup& group_;
  PeerTable& peers_;
  std::uint64_t earlier_commit_ = UINT64_MAX;  // the commit index at the previous Advance
  std::uint64_t next_transfer_at_ = 0;
  std::optional<std::uint64_t> outranked_since_;
};

}  // namespace beachdb::cluster
