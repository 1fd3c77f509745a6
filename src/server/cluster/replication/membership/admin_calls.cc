#include "replication/membership/admin_calls.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "net/address.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

using AdminWhat = AdminRequest::What;

bool HasAddress(const Member& member, const std::string& address) {
  return address == member.addresses.peer || address == member.addresses.client;
}

bool IsPrefixOfId(const std::string& name, NodeId node) {
  return name.size() >= 4 && IdText(node).starts_with(name);
}

}  // namespace

Result<NodeId> ResolveMember(const Membership& members, const std::string& name) {
  std::vector<NodeId> found;
  for (const Member& member : members.members) {
    if (HasAddress(member, name) || IsPrefixOfId(name, member.id)) found.push_back(member.id);
  }
  if (found.size() == 1) return found.front();
  return service::InvalidArgument(fmt::format(
      "'{}' names {}; use an ID, or at least its first four digits, from: beach cluster status",
      EscapeBytes(name), found.empty() ? "no member" : "several members"));
}

Result<NodeId> AdminCalls::ResolveLostMember(const std::string& name) const {
  const std::vector<Member>& members = group_.members().members;
  std::vector<NodeId> silent;
  NodeId live = 0;
  for (const Member& member : members) {
    if (IsPrefixOfId(name, member.id)) return ResolveMember(group_.members(), name);
    if (!HasAddress(member, name)) continue;
    if (peers_.IsLive(member.id)) {
      live = member.id;
    } else {
      silent.push_back(member.id);
    }
  }
  // A new node may share the address of the member that it replaces.
  if (silent.size() == 1) return silent.front();
  if (!silent.empty()) return ResolveMember(group_.members(), name);
  if (live != 0) {
    return service::InvalidArgument(fmt::format(
        "there is nothing to replace at {}: the only member at that address, node {}, is alive, "
        "and has already replaced any lost member there; see: beach cluster status",
        EscapeBytes(name), IdText(live)));
  }
  if (const NodeId former = FormerMemberNamed(name); former != 0) return former;
  return service::InvalidArgument(fmt::format(
      "'{}' names no member, so it is either mistyped or has already been replaced or removed; "
      "see the current members with: beach cluster status",
      EscapeBytes(name)));
}

NodeId AdminCalls::FormerMemberNamed(const std::string& name) const {
  for (const NodeId node : group_.removed()) {
    if (IsPrefixOfId(name, node)) return node;
  }
  // A removal before this process started is known only from the earlier members in the log.
  for (const EntryOutline& outline : group_.log().Outline()) {
    if (outline.kind != EntryKind::kMembers || outline.index > group_.passed().index) continue;
    const Result<LogEntry> entry = group_.log().Read(outline.index);
    if (!entry.ok()) continue;
    const Result<Membership> earlier = DecodeMembers(*entry->payload);
    if (!earlier.ok()) continue;
    for (const Member& member : earlier->members) {
      if (IsPrefixOfId(name, member.id)) return member.id;
    }
  }
  return 0;
}

Status AdminCalls::Prepare(Open& open) const {
  AdminRequest& request = open.call.request;
  if (request.what == AdminWhat::kAdd) {
    ASSIGN_OR_RETURN(const net::Address address,
                     net::Address::Parse(request.target, static_cast<std::uint16_t>(
                                                             service::Settings().peer_port)));
    if (!address.path.empty())
      return service::InvalidArgument("expected a peer address, host:port");
    request.target = address.ToString();
  } else if (request.what == AdminWhat::kReplace) {
    ASSIGN_OR_RETURN(open.node, ResolveLostMember(request.target));
  } else if (request.what != AdminWhat::kCompare && request.what != AdminWhat::kStepTime &&
             (request.what != AdminWhat::kTransfer || !request.target.empty())) {
    ASSIGN_OR_RETURN(open.node, ResolveMember(group_.members(), request.target));
  }
  return OkStatus();
}

void AdminCalls::Extend(Open& open) const {
  open.deadline =
      context_.Now() + std::max(10 * kSecond, 20 * context_.service.settings.election_timeout);
}

void AdminCalls::Begin(AdminCall call) {
  Open open{.call = std::move(call),
            .number = ++last_number_,
            .began_at = context_.Now(),
            .leader = group_.state().leader,
            .last_index = group_.state().last_index};
  Extend(open);
  if (const Status prepared = Prepare(open); !prepared.ok())
    return open.call.finish(prepared.error());
  open_.push_back(std::move(open));
}

void AdminCalls::OnRefusal(const ChangeRefusal& refusal) {
  open_.remove_if([&](const Open& open) {
    if (open.number == refusal.number) open.call.finish(service::InvalidArgument(refusal.reason));
    return open.number == refusal.number;
  });
}

std::vector<std::string> AdminCalls::Invitations() const {
  std::vector<std::string> addresses;
  for (const Open& open : open_) {
    if (open.call.request.what == AdminWhat::kAdd) addresses.push_back(open.call.request.target);
  }
  return addresses;
}

AdminCalls::Outcome AdminCalls::Ask(Open& open, ChangeRequest::What what) {
  const ChangeRequest request{open.number, what, open.node, open.call.request.force};
  open.asked = group_.leadership();
  if (open.asked.leader != context_.id) {
    peers_.Send(open.asked.leader, request);
  } else if (const Status accepted = changes_.OnRequest(request); !accepted.ok()) {
    return accepted.error();
  }
  return std::nullopt;
}

AdminCalls::Outcome AdminCalls::AdvanceAdd(const Open& open) const {
  for (const NodeId node : peers_.Linked()) {
    const PeerIdentity* const peer = links_.IdentityOf(node);
    if (peer == nullptr || peer->address != open.call.request.target ||
        peer->version >= group_.members().version)
      continue;
    return service::InvalidArgument(
        fmt::format("the node at {} runs an older release, which cannot join a cluster of version "
                    "{}; upgrade it",
                    peer->address, group_.members().version));
  }
  for (const Member& member : group_.members().members) {
    if (member.addresses.peer != open.call.request.target || !peers_.IsLive(member.id)) continue;
    return fmt::format("Node {} at {} is a member.{}", IdText(member.id), member.addresses.peer,
                       member.voter ? "" : " It becomes a voter when it has caught up.");
  }
  return std::nullopt;
}

AdminCalls::Outcome AdminCalls::AdvanceRemove(Open& open, bool removed) {
  if (group_.members().Find(open.node) != nullptr && !(removed && open.node == context_.id))
    return Ask(open, ChangeRequest::What::kRemove);
  if (open.node != context_.id && !group_.has_stored_members()) return std::nullopt;
  return fmt::format("Node {} was removed. Stop its process if it still runs.", IdText(open.node));
}

AdminCalls::Outcome AdminCalls::AdvanceReplace(Open& open) {
  const Membership& members = group_.members();
  if (members.Find(open.node) == nullptr || open.asked.leader != 0)
    return AdvanceRemove(open, false);
  if (peers_.IsLive(open.node)) {
    return service::InvalidArgument(
        fmt::format("node {} is alive, and only a lost member can be replaced; see: beach cluster "
                    "status",
                    IdText(open.node)));
  }
  if (members.sharding)
    return service::TryAgain("the cluster has just changed; repeat the command");
  // Right after this node's start, a live member may not have been heard yet.
  if (context_.Now() < started_at_ + context_.StallNanos()) return std::nullopt;
  const bool has_learner = std::any_of(
      members.members.begin(), members.members.end(),
      [this](const Member& member) { return !member.voter && peers_.IsLive(member.id); });
  if (has_learner) Extend(open);
  // A cluster normally has an odd number of voters, so an even number includes the replacement. So
  // does a voter that was added after the member fell silent.
  const bool is_replaced = members.voters() % 2 == 0 ||
                           group_.promoted_at() > peers_.HeardAt(open.node) ||
                           !members.IsVoter(open.node);
  return is_replaced && !has_learner ? AdvanceRemove(open, false) : std::nullopt;
}

AdminCalls::Outcome AdminCalls::AdvanceTransfer(Open& open) {
  const NodeId leader = group_.state().leader;
  if (open.leader == 0) open.leader = leader;
  if (leader == 0 || (open.node != 0 ? leader != open.node : leader == open.leader))
    return Ask(open, ChangeRequest::What::kTransfer);
  return fmt::format("Node {} is the leader.", IdText(leader));
}

AdminCalls::Outcome AdminCalls::AdvanceStepTime(Open& open) {
  if (group_.state().leader == 0) return std::nullopt;
  const std::int64_t lead_ms = context_.shared.loop.clock_lead_ms;
  if (lead_ms == 0)
    return std::string(
        open.asked.leader != 0
            ? "The cluster's time has stepped forward, and now matches the system clocks."
            : "The cluster's time already matches the system clocks.");
  if (lead_ms > 0) {
    return service::InvalidArgument(
        "the cluster's time is ahead of the system clocks, and cannot step back, because expired "
        "keys would return; it runs 0.5% slower until the clocks have caught up");
  }
  if (!open.call.request.force) {
    return service::InvalidArgument(fmt::format(
        "the step would shorten every TTL by {:.1f} s, so that leases and locks end early; to "
        "accept that, run: beach cluster step-time --force",
        static_cast<double>(-lead_ms) / 1000));
  }
  return Ask(open, ChangeRequest::What::kStepTime);
}

AdminCalls::Outcome AdminCalls::AdvanceCompare(Open& open) {
  const Checksum own = context_.shared.comparison.checksum.Get();
  if (context_.shared.comparison.index > own.index) {
    Extend(open);
    return std::nullopt;
  }
  if (own.index <= open.last_index)
    return open.asked == group_.leadership() ? std::nullopt
                                             : Ask(open, ChangeRequest::What::kCompare);
  std::size_t equal = 0;
  std::string different;
  std::string missing;
  for (const Member& member : group_.members().members) {
    const NodeReport* const report = peers_.LiveReport(member.id);
    if (member.id == context_.id || (report != nullptr && report->checksum == own)) {
      ++equal;
    } else if (report != nullptr && report->checksum.index == own.index) {
      different += fmt::format(", node {} has {} keys with hash {}", IdText(member.id),
                               report->checksum.keys, IdText(report->checksum.hash));
    } else if (report != nullptr && (report->comparing || report->applied_index < own.index) &&
               context_.Now() + kSecond < open.deadline) {
      if (report->comparing) Extend(open);
      return std::nullopt;
    } else {
      missing += fmt::format(", node {} did not take part", IdText(member.id));
    }
  }
  if (different.empty()) {
    const std::string compared = fmt::format("{} of {} replicas were compared at entry {}", equal,
                                             group_.members().members.size(), own.index);
    if (missing.empty()) return compared + ", and are equal.";
    return Error(Code::kConflict,
                 fmt::format("the comparison is incomplete: only {}, without a mismatch{}; for "
                             "the reason, see that node's log or run: beach cluster status",
                             compared, missing));
  }
  return Error(Code::kCorruption,
               fmt::format("the replicas differ at entry {}: node {} has {} keys with hash {}{}; "
                           "for the remedy, run: beach cluster status",
                           own.index, IdText(context_.id), own.keys, IdText(own.hash), different));
}

Error AdminCalls::TimedOut(const Open& open) const {
  const AdminRequest& request = open.call.request;
  if (group_.state().leader == 0) {
    return {Code::kIoError,
            "UNKNOWN the cluster has no leader, and the request may still take effect when it has "
            "one again; run: beach cluster status"};
  }
  if (request.what == AdminWhat::kAdd) {
    const std::string why = links_.ErrorOf(request.target);
    return service::InvalidArgument(fmt::format(
        "no node that advertises {} has joined{}; start beachd there with --cluster join and an "
        "empty directory, and name its peer-port",
        request.target, why.empty() ? "" : " (" + why + ")"));
  }
  if (request.what == AdminWhat::kReplace && open.asked.leader == 0) {
    return service::InvalidArgument(fmt::format(
        "no new node has joined to replace node {0}; start one with --cluster join first, or "
        "shrink the cluster with: beach cluster remove {0}",
        IdText(open.node)));
  }
  return {Code::kIoError,
          "UNKNOWN the request has not taken effect in time, but it still may; run: beach cluster "
          "status"};
}

// Every request gets a second, because a client may close its side of the connection right after
// sending the request, and still read the reply.
bool AdminCalls::IsAbandoned(const Open& open) const {
  return context_.Now() > open.began_at + kSecond && open.call.request.is_abandoned();
}

void AdminCalls::Advance(bool removed) {
  open_.remove_if([&](Open& open) {
    const AdminWhat what = open.call.request.what;
    Outcome outcome = what == AdminWhat::kAdd        ? AdvanceAdd(open)
                      : what == AdminWhat::kRemove   ? AdvanceRemove(open, removed)
                      : what == AdminWhat::kReplace  ? AdvanceReplace(open)
                      : what == AdminWhat::kTransfer ? AdvanceTransfer(open)
                      : what == AdminWhat::kStepTime ? AdvanceStepTime(open)
                                                     : AdvanceCompare(open);
    if (!outcome && context_.Now() > open.deadline) outcome = TimedOut(open);
    if (!outcome && IsAbandoned(open)) {
      outcome = Error(Code::kIoError,
                      "UNKNOWN the client has stopped waiting, and the request may still take "
                      "effect; run: beach cluster status");
    }
    if (outcome) open.call.finish(*outcome);
    return outcome.has_value();
  });
}

}  // namespace beachdb::cluster
