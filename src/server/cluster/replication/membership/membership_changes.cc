#include "replication/membership/membership_changes.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "service/errors.h"

namespace beachdb::cluster {

Condition MembershipChanges::ConditionOf(NodeId node) const {
  const NodeReport* const report = peers_.LiveReport(node);
  return report != nullptr ? report->condition() : Condition::kNoLeader;
}

LinkTable MembershipChanges::Links() const {
  if (context_.shard.number == kRootShard) return LinkTable(peers_.StatusOf(group_.members()));
  return LinkTable(context_.service.cluster->status()->members);
}

LeaderRank MembershipChanges::RankOf(const LinkTable& links, NodeId node) const {
  std::vector<NodeId> voters;
  for (const Member& member : group_.members().members) {
    if (member.voter) voters.push_back(member.id);
  }
  return links.RankOf(node, ConditionOf(node), voters);
}

NodeId MembershipChanges::Successor(const LinkTable& links) const {
  const auto rank = [&](NodeId node) {
    return std::pair(RankOf(links, node), UINT64_MAX - group_.core().Matched(node));
  };
  NodeId best = 0;
  for (const Member& member : group_.members().members) {
    if (member.id == context_.id || !member.voter ||
        !TraitsOf(ConditionOf(member.id)).may_take_over)
      continue;
    const std::size_t heard = group_.members().voters() - RankOf(links, member.id).unheard_voters;
    if (heard < group_.members().majority()) continue;  // It could not win the election.
    if (best == 0 || rank(member.id) < rank(best)) best = member.id;
  }
  return best;
}

Status MembershipChanges::OnTransferRequest(NodeId to) {
  if (to == context_.id) return OkStatus();
  // Just after an election, the other nodes' reports do not show the leader yet. The sender repeats
  // its request, so it is ignored while a voter is only passing through a condition.
  const auto may_soon_lead = [this](NodeId node) {
    const Condition condition = ConditionOf(node);
    return node != context_.id && group_.members().IsVoter(node) && peers_.IsLive(node) &&
           (condition == Condition::kNoLeader || condition == Condition::kStarting ||
            condition == Condition::kBacklog);
  };
  if (to == 0) to = Successor(Links());
  if (to == 0) {
    for (const Member& member : group_.members().members) {
      if (may_soon_lead(member.id)) return OkStatus();
    }
    return service::InvalidArgument("no other voter is able to take over as the leader");
  }
  if (may_soon_lead(to)) return OkStatus();

  // A node with a worse verdict than this one would hand the leadership straight back.
  const ConditionTraits& target = TraitsOf(ConditionOf(to));
  std::string_view why;
  if (!group_.members().IsVoter(to)) {
    why = "is not a voter yet";
  } else if (!peers_.IsLive(to)) {
    why = "does not answer";
  } else if (!target.may_take_over || target.verdict > VerdictOf(ConditionOf(context_.id))) {
    why = target.description;
  } else {
    TransferTo(to);
    return OkStatus();
  }
  return service::InvalidArgument(fmt::format("node {} cannot lead: it {}", IdText(to), why));
}

bool MembershipChanges::HandOverIfOutranked() {
  const std::uint64_t now = context_.Now();
  const std::uint64_t since = std::exchange(outranked_since_, std::nullopt).value_or(now);
  // Every new leader is starting for a moment. If that lasts, it has a backlog instead.
  if (group_.state().leader != context_.id || ConditionOf(context_.id) == Condition::kStarting)
    return false;
  const LinkTable links = Links();
  const NodeId successor = Successor(links);
  if (successor == 0) return false;
  const LeaderRank own = RankOf(links, context_.id);
  const LeaderRank other = RankOf(links, successor);
  if (other >= own) return false;
  outranked_since_ = since;
  // The nodes notice a dead node at slightly different times, so a short difference means nothing.
  if (other.verdict == own.verdict && now - since < context_.StallNanos() / 3 * 2) return false;
  TransferTo(successor);
  return true;
}

void MembershipChanges::TransferTo(NodeId to) {
  // Writes wait during a transfer, so they get time to run between two attempts.
  if (group_.state().transferee != 0 || context_.Now() < next_transfer_at_) return;
  next_transfer_at_ = context_.Now() + 2 * context_.service.settings.election_timeout;
  context_.logger.Info("transferring the leadership to node " + IdText(to));
  group_.core().Transfer(to);
  group_.Drain();
}

Status MembershipChanges::Remove(NodeId node, bool force) {
  // While another change is pending, the checks below would use outdated members.
  if (group_.members().Find(node) == nullptr || group_.state().change_pending) return OkStatus();
  Membership next = group_.members();
  if (next.sharding && !next.IsLeaving(node)) {
    return service::InvalidArgument(
        fmt::format("a sharded cluster must first drain node {0}; run: beach cluster remove {0}",
                    IdText(node)));
  }
  std::erase_if(next.members, [node](const Member& member) { return member.id == node; });
  if (next.voters() == 0) {
    return service::InvalidArgument(
        "the last voter cannot be removed; to make it a standalone server, stop it and run: beach "
        "cluster leave DIR");
  }
  const auto live = static_cast<std::size_t>(std::count_if(
      next.members.begin(), next.members.end(),
      [this](const Member& member) { return member.voter && peers_.IsLive(member.id); }));
  if (live < next.majority() && !force) {
    return service::InvalidArgument(fmt::format(
        "removing node {} would lose the quorum: only {} of the remaining {} voters would be "
        "alive, and {} are needed; first remove or restart the voters that do not answer",
        IdText(node), live, next.voters(), next.majority()));
  }
  // A leader never proposes its own removal. The request is repeated to its successor.
  if (node == context_.id) return OnTransferRequest(0);
  group_.ProposeMembers(next);
  return OkStatus();
}

Status MembershipChanges::OnRequest(const ChangeRequest& request) {
  const bool needs_entry = request.what == ChangeRequest::What::kCompare ||
                           request.what == ChangeRequest::What::kStepTime;
  if (needs_entry && group_.life() != ShardLife::kOpen) {
    return service::InvalidArgument(
        "the data has moved to other shards, and each of them has its own replicas and time");
  }
  if (request.what == ChangeRequest::What::kRemove && context_.shard.number != kRootShard)
    return service::InvalidArgument("a shard's replicas are moved with: beach cluster move");
  if (request.what == ChangeRequest::What::kCompare) {
    context_.shared.sequencer_inbox.Post([](SequencerInput& input) { input.compare = true; });
    return OkStatus();
  }
  if (!group_.leads()) return OkStatus();
  if (request.what == ChangeRequest::What::kStepTime) {
    context_.shared.sequencer_inbox.Post([](SequencerInput& input) { input.step_time = true; });
    return OkStatus();
  }
  if (request.what == ChangeRequest::What::kRemove) return Remove(request.node, request.force);
  if (request.what == ChangeRequest::What::kTransfer) return OnTransferRequest(request.node);
  return service::InvalidArgument("the leader does not know this request; upgrade it");
}

Status MembershipChanges::RemovePredecessor(NodeId node) {
  Membership next = group_.members();
  if (!next.sharding) return Remove(node, false);
  if (next.Find(node) == nullptr || next.IsLeaving(node)) return OkStatus();
  next.sharding->draining.push_back(node);
  group_.ProposeMembers(std::move(next));
  return OkStatus();
}

void MembershipChanges::OnJoin(NodeId from, const JoinRequest& request) {
  const std::uint32_t version = group_.members().version;
  if (from == request.node && peers_.VersionOf(from) < version) {
    return peers_.Send(
        from, ChangeRefusal{0, fmt::format("the cluster has version {}, but this node knows only "
                                           "version {}; upgrade it to the members' release",
                                           version, peers_.VersionOf(from))});
  }
  const NodeId leader = group_.state().leader;
  if (leader != 0 && leader != context_.id && from == request.node) peers_.Send(leader, request);
  if (!group_.leads() || request.node == 0) return;

  Membership next = group_.members();
  Status outcome;
  if (next.IsVoter(request.node)) {
    if (!peers_.IsLive(request.replaces)) outcome = RemovePredecessor(request.replaces);
  } else if (group_.removed().contains(request.node)) {
    outcome = service::InvalidArgument(
        "this node was removed; to add it again, start it with an empty directory");
  } else if (next.Find(request.node) == nullptr) {
    next.members.push_back({request.node, false, request.addresses});
    if (next.members.size() <= next.size_max()) return group_.ProposeMembers(next);
    outcome = service::InvalidArgument(
        fmt::format("a cluster has at most {} members; remove one first", next.size_max()));
  }
  if (!outcome.ok()) peers_.Send(request.node, ChangeRefusal{0, outcome.error().message()});
}

std::uint32_t MembershipChanges::CommonVersion() const {
  // Every node observes a shard and may get a replica of it, so the root's members decide.
  if (context_.shard.number != kRootShard) return context_.service.cluster->status()->version;
  std::uint32_t version = context_.version;
  for (const Member& member : group_.members().members)
    version = std::min(version, peers_.IsLive(member.id) ? peers_.VersionOf(member.id) : 0);
  return version;
}

void MembershipChanges::Advance() {
  const std::uint64_t caught_up = std::exchange(earlier_commit_, group_.state().commit);
  // A leader whose engine hangs may never get as far as leads(), and must still hand over.
  const bool hands_over = HandOverIfOutranked();
  // The turns wait for kOldestVersion, so transfers that keep failing must not delay it.
  if (!group_.leads() || (hands_over && group_.members().version >= kOldestVersion)) return;

  Membership next = group_.members();
  // No node can link with an older version, so that one need not wait for silent members.
  next.version = std::max({next.version, kOldestVersion, CommonVersion()});
  // A shard takes its addresses from the root's links, and a new revision would only delay moves.
  const bool is_root = context_.shard.number == kRootShard;
  for (Member& member : next.members) {
    const NodeReport* const report = peers_.LiveReport(member.id);
    if (report == nullptr) continue;
    if (is_root) member.addresses = report->addresses;
    if (member.voter || report->diverged || report->stopping || report->applied_index == 0 ||
        group_.core().Matched(member.id) < caught_up)
      continue;
    member.voter = true;
    break;
  }
  if (next != group_.members()) group_.ProposeMembers(next);
}

}  // namespace beachdb::cluster
