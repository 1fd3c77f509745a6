// Drives an operator's requests on the node that has received them. A request is repeated to
// whichever node leads, until this node sees its effect, so it survives a change of leader.
//
// Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "replication/membership/membership_changes.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

// Returns the one member that an operator has named by an address or by a prefix of its ID.
Result<NodeId> ResolveMember(const Membership& members, const std::string& name);

class AdminCalls {
 public:
  AdminCalls(const NodeContext& context, GroupLinks& links, RaftGroup& group, PeerTable& peers,
             MembershipChanges& changes)
      : context_(context), links_(links), group_(group), peers_(peers), changes_(changes) {}

  void Begin(AdminCall call);
  void OnRefusal(const ChangeRefusal& refusal);
  bool empty() const { return open_.empty(); }

  // Finishes the requests that are done, and repeats the others. `removed` says that the leader has
  // told this node that it is no longer a member.
  void Advance(bool removed);

  // Returns the peer addresses of the nodes that are being invited.
  std::vector<std::string> Invitations() const;

 private:
  struct Open {
    AdminCall call;
    std::uint64_t number = 0;
    NodeId node = 0;  // the member that the request names
    std::uint64_t deadline = 0;
    // The state when the request began.
    std::uint64_t began_at = 0;
    NodeId leader = 0;
    std::uint64_t last_index = 0;
    Leadership asked;  // the leader that was asked most recently
  };
  // The result of a request, or nullopt while it goes on.
  using Outcome = std::optional<Result<std::string>>;

  // Returns the node that a request to replace `name` concerns. An address names only a silent
  // member, and an ID may also name a former member.
  Result<NodeId> ResolveLostMember(const std::string& name) const;
  // Returns a node whose ID starts with `name` and that is known to have been a member, or 0.
  // REQUIRES: no current member has such an ID.
  NodeId FormerMemberNamed(const std::string& name) const;
  Status Prepare(Open& open) const;
  void Extend(Open& open) const;
  Outcome Ask(Open& open, ChangeRequest::What what);
  Outcome AdvanceAdd(const Open& open) const;
  Outcome AdvanceRemove(Open& open, bool removed);
  Outcome AdvanceReplace(Open& open);
  Outcome AdvanceTransfer(Open& open);
  Outcome AdvanceStepTime(Open& open);
  Outcome AdvanceCompare(Open& open);
  Error TimedOut(const Open& open) const;
  bool IsAbandoned(const Open& open) const;

  const NodeContext& context_;
  GroupLinks& links_;
  RaftGroup& group_;
  PeerTable& peers_;
  MembershipChanges& changes_;
  std::uint64_t last_number_ = context_.process >> 16;
  const std::uint64_t started_at_ = context_.Now();
  std::list<Open> open_;
};

}  // namespace beachdb::cluster
