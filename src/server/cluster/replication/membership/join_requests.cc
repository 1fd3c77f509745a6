#include "replication/membership/join_requests.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "net/address.h"
#include "replication/membership/lobby.h"

namespace beachdb::cluster {

// If a name lists bare IP addresses, a restart may hand them out in another order, and the former
// owner of this node's address may merely be slow to start.
bool JoinRequests::TrustsOwnAddress() const {
  const auto is_name = [](const std::string& text) {
    const Result<net::Address> address = net::Address::Parse(text, 0);
    return address.ok() && !address->IsNumeric();
  };
  return !identity_.get().newcomer || is_name(context_.addresses.peer) ||
         std::ranges::none_of(seeds_, is_name) || context_.Now() - started_at_ > 60 * kSecond;
}

const Member* JoinRequests::FindPredecessor() const {
  const std::vector<Member>& members = group_.members().members;
  const auto is_live = [this](const Member& member) { return peers_.IsLive(member.id); };
  // If all expected nodes are here, no silent member has a machine any more, whatever its address.
  const bool are_all_here =
      identity_.get().newcomer &&
      std::cmp_greater_equal(std::ranges::count_if(members, is_live),
                             std::uint64_t{context_.service.settings.cluster_size}) &&
      UnansweredSeeds(context_, transport_, seeds_).empty();
  const Member* predecessor = nullptr;
  for (const Member& member : members) {
    if (is_live(member) || group_.members().IsLeaving(member.id) ||
        (predecessor != nullptr && !member.voter))
      continue;
    const bool is_gone = are_all_here && !transport_.IsLinked(member.id);
    if (is_gone || (peers_.AddressOf(member) == context_.addresses.peer && TrustsOwnAddress()))
      predecessor = &member;
  }
  return predecessor;
}

// A new node that has taken over the machine of a silent member asks for the member's removal once
// it is a voter itself, so that lost disks do not use up the quorum.
void JoinRequests::AdoptPredecessor() {
  const Membership& members = group_.members();
  // A predecessor that answers has only moved to another address. One that is draining needs no
  // further request, which would undo an operator's cancellation.
  if (peers_.IsLive(identity_.get().replaces) || members.IsLeaving(identity_.get().replaces))
    identity_.Set(&NodeIdentity::replaces, 0);
  const Member* const self = members.Find(context_.id);
  if (self == nullptr || members.Find(identity_.get().replaces) != nullptr) return;
  if (self->voter) {
    identity_.Set(&NodeIdentity::replaces, 0);
    const auto is_missing = [&](const Member& member) {
      return !peers_.IsLive(member.id) && !members.IsLeaving(member.id);
    };
    if (std::ranges::none_of(members.members, is_missing))
      identity_.Set(&NodeIdentity::newcomer, false);
    if (!identity_.get().newcomer) return;
  }
  const Member* const predecessor = FindPredecessor();
  if (predecessor == nullptr) return;
  context_.service.logger.Info(
      fmt::format("this node has taken the place of the silent member {}, and will replace it",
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
