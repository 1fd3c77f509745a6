#include "replication/join_requests.h"

#include <fmt/format.h>

namespace beachdb::cluster {

// A new node at the address of a silent member has taken over that member's machine. It asks for
// the member's removal once it is a voter itself, so that lost disks do not use up the quorum.
void JoinRequests::AdoptPredecessor() {
  const Membership& members = group_.members();
  // A predecessor that answers has only moved to another address.
  if (peers_.IsLive(identity_.get().replaces)) identity_.Set(&NodeIdentity::replaces, 0);
  const Member* const self = members.Find(context_.id);
  if (self == nullptr || self->voter || members.Find(identity_.get().replaces) != nullptr) return;
  // On a node of the first version, `cluster replace` would fail once the member is gone.
  if (members.version == kFirstVersion) return;
  const Member* predecessor = nullptr;
  for (const Member& member : members.members) {
    if (!peers_.IsLive(member.id) && peers_.AddressOf(member) == context_.addresses.peer &&
        (predecessor == nullptr || member.voter))
      predecessor = &member;
  }
  if (predecessor == nullptr) return;
  context_.service.logger.Info(
      fmt::format("this node has the address of the silent member {}, and will replace it",
                  IdText(predecessor->id)));
  identity_.Set(&NodeIdentity::replaces, predecessor->id);
}

void JoinRequests::Advance() {
  AdoptPredecessor();
  const Membership& members = group_.members();
  const NodeId replaces = identity_.get().replaces;
  const bool replaces_member = members.IsVoter(context_.id) && members.Find(replaces) != nullptr;
  if (!members.members.empty() && !replaces_member) return refusal_.clear();
  const JoinRequest request{context_.id, context_.addresses, replaces};
  group_.leads() ? changes_.OnJoin(context_.id, request) : peers_.SendToLinked(request);
}

}  // namespace beachdb::cluster
