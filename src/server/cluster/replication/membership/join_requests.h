// The side of a new node in joining a cluster. It asks the leader to add this node, and later to
// remove the member that this node replaces. membership_changes.h is the leader's side.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "peers/transport.h"
#include "replication/membership/membership_changes.h"
#include "replication/membership/stored_identity.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class JoinRequests {
 public:
  JoinRequests(const NodeContext& context, StoredIdentity& identity, const Transport& transport,
               const RaftGroup& group, PeerTable& peers, MembershipChanges& changes,
               const std::vector<std::string>& seeds)
      : context_(context),
        identity_(identity),
        transport_(transport),
        group_(group),
        peers_(peers),
        changes_(changes),
        seeds_(seeds) {}

  // Repeats the request while it is needed. The loop calls this ten times per second.
  void Advance();

  void OnRefusal(std::string reason) { refusal_ = std::move(reason); }
  // Returns why the latest request was refused, or an empty string.
  const std::string& refusal() const { return refusal_; }

 private:
  void AdoptPredecessor();
  // Returns the silent member whose place this node has taken, or nullptr.
  const Member* FindPredecessor() const;
  // Returns whether a silent member at this node's address has lost its directory, as opposed to
  // having moved.
  bool TrustsOwnAddress() const;

  const NodeContext& context_;
  StoredIdentity& identity_;
  const Transport& transport_;
  const RaftGroup& group_;
  PeerTable& peers_;
  MembershipChanges& changes_;
  const std::vector<std::string>& seeds_;
  const std::uint64_t started_at_ = context_.Now();
  std::string refusal_;
};

}  // namespace beachdb::cluster
