#include "replication/root_loop.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/try.h"
#include "replication/membership/lobby.h"
#include "service/auth/user_control.h"
#include "service/errors.h"

namespace beachdb::cluster {

// ---- starting -----------------------------------------------------------------------------------

RootLoop::Parts::Parts(RootLoop& loop, std::unique_ptr<RaftLoop> raft_loop)
    : raft(std::move(raft_loop)),
      group(raft->group()),
      relay(*loop.transport_),
      join(loop.context_, loop.identity_, *loop.transport_, group, *loop.peers_, raft->changes(),
           loop.seeds_),
      forming(loop.context_, loop.identity_, *loop.transport_, group, *loop.peers_, loop.seeds_),
      second_cluster(loop.context_, loop.identity_, *loop.transport_, group),
      former(loop.context_, *loop.transport_, group),
      caches(loop.context_, *loop.transport_, *loop.peers_),
      clients(loop.context_, *loop.transport_),
      subscribers(loop.context_, *loop.transport_, *loop.peers_) {}

RootLoop::RootLoop(const NodeContext& context, NodeStatus& status, SharedLinks& shared_links,
                   NodeIdentity identity, PeerSecurity security, std::vector<std::string> seeds)
    : context_(context),
      status_(status),
      shared_links_(shared_links),
      identity_(context, identity),
      security_(std::move(security)),
      seeds_(std::move(seeds)) {}

RootLoop::~RootLoop() { context_.shared.loop_inbox.SetWake(nullptr); }

PeerIdentity RootLoop::Self() const {
  return {{identity_.get().cluster},
          context_.id,
          context_.process,
          context_.addresses.peer,
          context_.version};
}

// The number of reactors follows the processors. A small node gains more from the larger batches of
// a single connection.
std::uint8_t RootLoop::SidesOffered() const {
  const std::uint64_t reactors = context_.service.settings.reactors;
  if (reactors < 2) return 0;
  return static_cast<std::uint8_t>(std::min<std::uint64_t>(reactors, FlowHandler::kReadersMax - 1));
}

Status RootLoop::Open(std::vector<std::unique_ptr<net::Listener>> listeners,
                      const AppliedState& applied) {
  service::Service& service = context_.service;
  context_.shared.loop.diverged = identity_.get().diverged;
  ASSIGN_OR_RETURN(transport_,
                   Transport::Start(context_.network, std::move(listeners), Self(), security_,
                                    service.environment.Seed(), service.logger, *this,
                                    {&shared_links_, SidesOffered()}));
  peers_.emplace(context_, *transport_);
  context_.shared.loop_inbox.SetWake([this] { transport_->Wake(); });
  shared_links_.SetSelf(Self());
  if (identity_.get().cluster == 0) {
    PublishWithoutCluster();
    return OkStatus();
  }
  RETURN_IF_ERROR(OpenGroup(applied));
  parts_->raft->Refresh();
  return OkStatus();
}

Status RootLoop::OpenGroup(const AppliedState& applied) {
  ASSIGN_OR_RETURN(auto raft, RaftLoop::Open({context_, *this, status_, identity_, *transport_,
                                              *peers_, Self(), security_},
                                             applied));
  parts_ = std::make_unique<Parts>(*this, std::move(raft));
  RETURN_IF_ERROR(parts_->former.Open(seeds_));
  return parts_->second_cluster.Open(applied);
}

Status RootLoop::JoinCluster(ClusterId cluster) {
  identity_.Set(&NodeIdentity::cluster, cluster);
  if (context_.shared.failed) return OkStatus();
  transport_->JoinCluster(cluster);
  shared_links_.SetSelf(Self());
  context_.logger.Info("joining the cluster " + IdText(cluster));
  return OpenGroup({});
}

void RootLoop::JoinClusterOfPeer() {
  const std::vector<NodeId> linked = peers_->Linked();
  const auto member = std::ranges::find_if(linked, [this](NodeId node) {
    const PeerIdentity* const peer = transport_->IdentityOf(node);
    return peer != nullptr && peer->group.cluster != 0 && MayJoinWith(*transport_, seeds_, node);
  });
  if (member == linked.end() || identity_.get().cluster != 0) return;
  if (const Status joined = JoinCluster(transport_->IdentityOf(*member)->group.cluster);
      !joined.ok())
    return context_.Fail(joined.error());
  for (const NodeId node : linked) {
    // The transport has just closed the links to other clusters.
    if (transport_->IsLinked(node)) Greet(node);
  }
}

void RootLoop::Greet(NodeId peer) {
  if (parts_ == nullptr) return;
  parts_->subscribers.OnLinkChange(peer);
  parts_->raft->OnLinkUp(peer);
  parts_->raft->SendReport(peer);
}

// ---- input from peers ---------------------------------------------------------------------------

void RootLoop::TellSequencer(PeerEvent event) {
  if (parts_ != nullptr) return parts_->raft->TellSequencer(std::move(event));
  context_.shared.sequencer_inbox.Post(
      [&event](SequencerInput& input) { input.peer_events.push_back(std::move(event)); });
}

void RootLoop::OnLinkUp(const PeerIdentity& peer) {
  peers_->NoteLinkUp(peer);
  TellSequencer({PeerEvent::What::kLinkUp, peer.node});
  parts_ != nullptr ? Greet(peer.node) : JoinClusterOfPeer();
}

void RootLoop::OnLinkDown(NodeId peer) {
  peers_->NoteLinkDown(peer);
  TellSequencer({PeerEvent::What::kLinkDown, peer});
  if (parts_ == nullptr) return;
  parts_->subscribers.OnLinkChange(peer);
  parts_->raft->OnLinkDown(peer);
}

void RootLoop::OnChannel(std::unique_ptr<Channel> channel) {
  if (parts_ != nullptr) parts_->raft->OnChannel(std::move(channel));
}

void RootLoop::OnMessage(NodeId from, std::string_view bytes) {
  peers_->NoteHeard(from, context_.Now());
  if (parts_ == nullptr || context_.shared.failed) return;
  if (IsForSequencer(bytes))
    return TellSequencer({PeerEvent::What::kMessage, from, std::string(bytes), context_.Now()});
  if (const std::optional<PeerMessage> message = DecodeMessage(bytes))
    return Handle(from, *message);
  context_.logger.Warning("ignoring a malformed message from node " + IdText(from));
}

void RootLoop::Handle(NodeId from, const PeerMessage& message) {
  RaftLoop& raft = *parts_->raft;
  raft.Handle(from, message);
  if (std::holds_alternative<HealthReport>(message)) {
    OnReport(from, *peers_->LatestReport(from));
    parts_->subscribers.OnHealthReport(from);
  } else if (const auto* join = std::get_if<JoinRequest>(&message)) {
    raft.changes().OnJoin(from, *join);
  } else if (const auto* refusal = std::get_if<ChangeRefusal>(&message)) {
    if (refusal->number == 0) parts_->join.OnRefusal(refusal->reason);
  } else if (const auto* rejoin = std::get_if<RejoinRequest>(&message)) {
    OnRejoinRequest(from, *rejoin);
  } else if (const auto* permit = std::get_if<RejoinReply>(&message)) {
    rejoin_.OnReply(*permit);
  } else if (const auto* not_member = std::get_if<NotMember>(&message)) {
    raft.NoteNotMember(not_member->index);
  } else if (const auto* change = std::get_if<ShardingChange>(&message)) {
    raft.shard_changes().OnChange(*change);
  } else if (const auto* cache = std::get_if<CacheReport>(&message)) {
    parts_->caches.OnReport(from, *cache);
  } else if (const auto* request = std::get_if<ClientRequest>(&message)) {
    parts_->clients.OnRequest(from, *request, parts_->group.members());
  } else if (const auto* reply = std::get_if<ClientReply>(&message)) {
    parts_->clients.OnReply(from, *reply);
  } else if (const auto* counts = std::get_if<SubscriberReport>(&message)) {
    parts_->subscribers.OnReport(from, *counts);
  } else if (const auto* confirmed = std::get_if<SubscriberReply>(&message)) {
    parts_->subscribers.OnReply(from, *confirmed);
  } else if (const auto* expiries = std::get_if<service::ReadExpiries>(&message)) {
    parts_->subscribers.OnExpiries(*expiries);
  } else if (const auto* shared = std::get_if<SharedCursor>(&message)) {
    service::Service& service = context_.service;
    service.cursors.Adopt(shared->cursor, std::string(shared->key), service.CursorBytesMax());
  }
}

void RootLoop::OnReport(NodeId from, const NodeReport& report) {
  context_.service.user_control->OnReport(report);
  const RaftGroup& group = parts_->group;
  if (!group.leads()) return;
  if (report.applied_index != 0 && group.members().Find(from) == nullptr)
    peers_->Send(from, NotMember{group.passed().index});
  if (report.condition() == Condition::kEngineHangs)
    TellSequencer({PeerEvent::What::kPeerHangs, from});
}

void RootLoop::OnRejoinRequest(NodeId from, const RejoinRequest& request) {
  RaftGroup& group = parts_->group;
  if (!group.leads()) return;
  const std::shared_ptr<const ShardingStatus> shards = context_.service.sharding->status();
  const RejoinReply reply = AnswerRejoin(group, *peers_, shards.get(), request);
  if (group.life() != ShardLife::kOpen && reply.index > group.state().last_index)
    group.ProposeEmpty();
  peers_->Send(from, reply);
}

// ---- the loop -----------------------------------------------------------------------------------

void RootLoop::Run() {
  SharedState& shared = context_.shared;
  if (parts_ != nullptr) {
    parts_->group.core().CampaignIfAlone();
    parts_->group.Drain();
  }
  while (!shared.stopping && !shared.failed) {
    UpdateAdmission();
    ShareLinks();
    const std::uint64_t nanos = parts_ != nullptr
                                    ? parts_->raft->PlanSleep()
                                    : periodic_at_ - std::min(periodic_at_, context_.Now());
    transport_->Poll(nanos > 0 && shared.loop_inbox.PrepareToSleep() ? nanos : 0);
    shared.loop.progress.Advance();
    LoopInput input = shared.loop_inbox.Take();
    parts_ != nullptr ? parts_->raft->Iterate(input) : IterateWithoutCluster(input);
  }
  if (shared.failed || parts_ == nullptr) return;
  // Send the last replies to forwarded writes.
  LoopInput last = shared.loop_inbox.Take();
  parts_->relay.Send(last.messages, parts_->group.members());
  shared_links_.Flush();
  transport_->Flush();
}

void RootLoop::IterateWithoutCluster(const LoopInput& input) {
  for (const AdminCall& call : input.calls)
    call.finish(service::TryAgain("this node has not found a cluster yet; ask a member"));
  // A peer that has dialled in may since have answered at a seed, or have joined a cluster.
  JoinClusterOfPeer();
  if (parts_ != nullptr || context_.Now() < periodic_at_) return;
  periodic_at_ = context_.Now() + RaftLoop::kPeriod;
  UpdateTargets();
  PublishWithoutCluster();
  context_.shared.sequencer_inbox.Post([](SequencerInput& timed) { timed.timer = true; });
}

void RootLoop::PublishWithoutCluster() {
  status_.SetCondition(Condition::kJoining, false);
  ClusterStatus status{.cluster = identity_.get().cluster, .self = context_.id};
  Describe(status);
  status_.Publish(std::move(status));
}

void RootLoop::OnInput(LoopInput& input) {
  parts_->subscribers.Advance();
  parts_->relay.Send(input.messages, parts_->group.members());
  parts_->clients.Advance(input.client_rounds);
  for (std::string& bytes : input.for_leader) {
    const NodeId leader = parts_->group.state().leader;
    if (leader == context_.id) {
      Handle(leader, *DecodeMessage(bytes));
    } else if (leader != 0) {
      transport_->Send(leader, Transport::Priority::kUrgent, std::move(bytes));
    }
  }
}

void RootLoop::UpdateAdmission() {
  if (parts_ == nullptr) return;
  const Membership& members = parts_->group.members();
  transport_->SetClusterVersion(std::max(identity_.get().version, members.version));
  const std::optional<ShardingSettings>& settings = members.sharding;
  if (settings && settings->banned != banned_) transport_->Ban(banned_ = settings->banned);
}

void RootLoop::ShareLinks() {
  if (parts_ == nullptr || !shared_links_.is_used()) return;
  if (const Status started = transport_->StartThreads(); !started.ok())
    context_.Fail(started.error());
}

// ---- periodic work ------------------------------------------------------------------------------

void RootLoop::DoPeriodicWork() {
  const bool engine_hangs = parts_->raft->health().condition == Condition::kEngineHangs;
  if (std::exchange(engine_hung_, engine_hangs) && !engine_hangs) {
    for (const Member& member : parts_->group.members().members)
      TellSequencer({PeerEvent::What::kRecovered, member.id});
  }
  parts_->join.Advance();
  parts_->forming.Advance();
  parts_->second_cluster.Advance();
  parts_->former.Advance();
  if (WantsToRejoin()) AskToRejoin();
  parts_->relay.Sweep();
  parts_->caches.SendReports();
  parts_->subscribers.SendExpiries();
  UpdateTargets();
}

void RootLoop::UpdateTargets() {
  std::vector<Transport::Target> targets;
  bool needs_seeds = parts_ == nullptr || parts_->group.members().members.empty();
  if (parts_ != nullptr) {
    for (const Member& member : parts_->group.members().members) {
      if (member.id == context_.id || std::ranges::count(banned_, member.id) > 0) continue;
      const std::string address = peers_->AddressOf(member);
      if (!parts_->former.Contains(member.id, address)) targets.push_back({member.id, address});
      needs_seeds = needs_seeds || !transport_->IsLinked(member.id);
    }
    for (std::string& address : parts_->raft->admin().Invitations())
      targets.push_back({0, std::move(address)});
  }
  for (const std::string& seed : seeds_) {
    if (needs_seeds && seed != context_.addresses.peer &&
        std::ranges::count(targets, seed, &Transport::Target::address) == 0)
      targets.push_back({0, seed});
  }
  if (targets != targets_) transport_->SetTargets(targets_ = std::move(targets));
}

// The node asks only once its own reports show the damage (see auto_rejoin.h).
bool RootLoop::WantsToRejoin() const {
  const SharedState& shared = context_.shared;
  return context_.service.settings.auto_rejoin != 0 && !shared.handing_over &&
         (parts_->raft->health().is_damaged || shared.loop.diverged);
}

void RootLoop::AskToRejoin() {
  if (rejoin_.granted()) {
    const Status damage = context_.shard.health.damage();
    return context_.Fail({Code::kCorruption, damage.ok() ? "its data differs from the majority's"
                                                         : damage.error().message()});
  }
  const NodeId leader = parts_->group.state().leader;
  if (leader != context_.id && leader != 0) peers_->Send(leader, rejoin_.request());
}

void RootLoop::Describe(ClusterStatus& status) const {
  for (auto& [name, value] :
       context_.shard.stored_options.ValuesFrom(service::StoredOptions::Source::kRecord))
    status.stored_options.push_back({std::move(name), std::move(value)});
  if (parts_ != nullptr) {
    if (!parts_->join.refusal().empty())
      status.problems.push_back("The leader refuses: " + parts_->join.refusal());
    if (WantsToRejoin()) status.problems.push_back(rejoin_.Describe());
  }
  if (parts_ != nullptr && parts_->forming.is_founding()) {
    status.problems.push_back(parts_->forming.Describe());
  } else if (identity_.get().awaits_peers) {
    status.problems.emplace_back(
        "This node has started a new, empty cluster, and serves no clients until one of "
        "cluster-peers joins. If those nodes already have a cluster, stop this node, empty its "
        "directory, and start it with --cluster join.");
  }
  for (const std::string& seed : seeds_) {
    const std::string why = status.role == Role::kJoining ? transport_->ErrorOf(seed) : "";
    if (!why.empty()) status.problems.push_back(fmt::format("{} cannot be joined: {}", seed, why));
  }
  if (parts_ != nullptr) return;
  for (const NodeId node : peers_->Linked()) {
    const PeerIdentity* const peer = transport_->IdentityOf(node);
    if (peer != nullptr && peer->group.cluster != 0 && !MayJoinWith(*transport_, seeds_, node))
      status.problems.push_back("This node waits for a cluster. " + DescribeUnlistedPeer(*peer));
  }
}

void MessageRelay::Send(std::vector<OutgoingMessage>& messages, const Membership& members) {
  for (OutgoingMessage& message : messages) {
    if (message.to == OutgoingMessage::kAllMembers) {
      ShareCursor(message.bytes, members);
      continue;
    }
    transport_.Send(message.to, Transport::Priority::kBulk, std::move(message.bytes));
    if (message.charge == nullptr) continue;
    unsent_[message.to].bytes += message.charge->bytes();
    unsent_[message.to].charges.push_back(std::move(message.charge));
  }
  // A message has left if the link holds no more than the messages after it.
  for (auto entry = unsent_.begin(); entry != unsent_.end();) {
    auto& [charges, bytes] = entry->second;
    const std::size_t queued = transport_.Queued(entry->first);
    for (; !charges.empty() && bytes - charges.front()->bytes() >= queued; charges.pop_front())
      bytes -= charges.front()->bytes();
    entry = charges.empty() ? unsent_.erase(entry) : std::next(entry);
  }
}

// A cursor overtakes queued entries, because the client may use it at once. On a congested link,
// cursors therefore get only a small allowance, so that they cannot delay the heartbeats.
void MessageRelay::ShareCursor(const std::string& message, const Membership& members) {
  constexpr std::size_t kCongestedBytesMin = 1u << 20;
  constexpr std::size_t kAllowanceBytes = 32u << 10;
  for (const Member& member : members.members) {
    if (transport_.Queued(member.id) >= kCongestedBytesMin) {
      if (congested_cursor_bytes_ >= kAllowanceBytes) continue;
      congested_cursor_bytes_ += message.size();
    }
    transport_.Send(member.id, Transport::Priority::kUrgent, message);
  }
}

}  // namespace beachdb::cluster
