// The side of a new node in joining a cluster. It asks the leader to add this node, and later to
// remove the member that this node replaces. membership_changes.h is the leader's side.
//
// Only the Raft loop uses this class.
#pragma once

#include <string>
#include <utility>

#include "replication/membership_changes.h"
#include "replication/peer_table.h"
#include "replication/raft_group.h"
#include "replication/stored_identity.h"

namespace beachdb::cluster {

class JoinRequests {
 public:
  JoinRequests(const NodeContext& context, StoredIdentity& identity, const RaftGroup& group,
               PeerTable& peers, MembershipChanges& changes)
      : context_(context), identity_(identity), group_(group), peers_(peers), changes_(changes) {}

  // Repeats the request while it is needed. The loop calls this ten times per second.
  void Advance();

  void OnRefusal(std::string reason) { refusal_ = std::move(reason); }
  // Returns why the latest request was refused, or an empty string.
  const std::string& refusal() const { return refusal_; }

 private:
  void AdoptPredecessor();

  const NodeContext& context_;
  StoredIdentity& identity_;
  const RaftGroup& group_;
  PeerTable& peers_;
  MembershipChanges& changes_;
  std::string refusal_;
};

}  // namespace beachdb::cluster
