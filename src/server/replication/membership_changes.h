// The leader's decisions about the members and about its own role. It adds and promotes new nodes,
// checks and carries out removals and transfers, and records changed addresses.
//
// The class keeps no requests. It makes at most one change at a time and ignores a request that
// arrives meanwhile, so the sender repeats the request until it sees the effect.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <string>

#include "replication/peer_table.h"
#include "replication/raft_group.h"

namespace beachdb::cluster {

class MembershipChanges {
 public:
  MembershipChanges(const NodeContext& context, RaftGroup& group, PeerTable& peers)
      : context_(context), group_(group), peers_(peers) {}

  void OnJoin(NodeId from, const JoinRequest& request);
  // Returns an error with the reason if the request is refused.
  Status OnRequest(const ChangeRequest& request);

  // Promotes a learner that has caught up, records a changed address, or hands the leadership over
  // if this node is unfit for it. The loop calls this ten times per second.
  void Advance();

  // Returns the voter that should lead instead of this node, or 0 if no voter is fit to.
  NodeId Successor() const;

 private:
  // Returns why the member should not be the leader, or nullptr if it may be.
  const char* WhyUnfit(NodeId node) const;
  Status Remove(NodeId node, bool force);
  Status Transfer(NodeId to);

  const NodeContext& context_;
  RaftGroup& group_;
  PeerTable& peers_;
  std::uint64_t earlier_commit_ = UINT64_MAX;  // the commit index at the previous Advance
  std::uint64_t next_transfer_at_ = 0;
};

}  // namespace beachdb::cluster
