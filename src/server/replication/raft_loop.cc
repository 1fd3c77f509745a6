#include "replication/raft_loop.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "cluster/codec.h"
#include "replication/watchdog.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint64_t kPeriod = 100 * kMillisecond;

Role RoleOf(const RaftGroup& group, NodeId self, std::uint64_t not_member_at) {
  const Membership& members = group.members();
  if (members.members.empty()) return Role::kJoining;
  if (members.Find(self) == nullptr || not_member_at > group.passed().index) return Role::kRemoved;
  if (!members.IsVoter(self)) return Role::kLearner;
  if (group.state().role == CoreState::Role::kLeader) return Role::kLeader;
  return group.state().role == CoreState::Role::kFollower ? Role::kFollower : Role::kCandidate;
}

}  // namespace

// ---- starting -----------------------------------------------------------------------------------

RaftLoop::Parts::Parts(RaftLoop& loop, std::unique_ptr<RaftGroup> raft_group)
    : group(std::move(raft_group)),
      relay(*loop.transport_),
      pacing(loop.context_, *group, *loop.peers_),
      reads(loop.context_, *group, *loop.peers_),
      changes(loop.context_, *group, *loop.peers_),
      join(loop.context_, loop.identity_, *loop.transport_, *group, *loop.peers_, changes,
           loop.seeds_),
      forming(loop.context_, loop.identity_, *loop.transport_, *group, *loop.peers_, loop.seeds_),
      admin(loop.context_, *loop.transport_, *group, *loop.peers_, changes),
      retention(loop.context_, *group, *loop.peers_, housekeeping),
      snapshots(loop.context_, *group, *loop.peers_, housekeeping, loop.Self(), loop.security_),
      time(loop.context_, *group, *loop.peers_, housekeeping),
      slices(loop.context_, *group),
      monitor(loop.context_, *group, *loop.peers_, snapshots),
      housekeeping(loop.context_.network) {}

RaftLoop::RaftLoop(const NodeContext& context, NodeStatus& status, NodeIdentity identity,
                   PeerSecurity security, std::vector<std::string> seeds)
    : context_(context),
      identity_(context, identity),
      security_(std::move(security)),
      seeds_(std::move(seeds)),
      status_(status) {}

RaftLoop::~RaftLoop() { context_.shared.loop_inbox.SetWake(nullptr); }

PeerIdentity RaftLoop::Self() const {
  return {{identity_.get().cluster},
          context_.id,
          context_.process,
          context_.addresses.peer,
          context_.version};
}

Status RaftLoop::Open(std::vector<std::unique_ptr<net::Listener>> listeners,
                      const AppliedState& applied) {
  service::Service& service = context_.service;
  context_.shared.diverged = identity_.get().diverged;
  ASSIGN_OR_RETURN(transport_,
                   Transport::Start(context_.network, std::move(listeners), Self(), security_,
                                    service.environment.Seed(), service.logger, *this));
  peers_.emplace(context_, *transport_);
  context_.shared.loop_inbox.SetWake([this] { transport_->Wake(); });
  if (identity_.get().cluster != 0) RETURN_IF_ERROR(OpenGroup(applied));
  UpdateHealth();
  PublishStatus();
  return OkStatus();
}

Status RaftLoop::OpenGroup(const AppliedState& applied) {
  ASSIGN_OR_RETURN(auto group, RaftGroup::Open(context_, *transport_, identity_, applied));
  parts_ = std::make_unique<Parts>(*this, std::move(group));
  return parts_->housekeeping.Start("beachd-upkeep");
}

Status RaftLoop::JoinCluster(ClusterId cluster) {
  identity_.Set(&NodeIdentity::cluster, cluster);
  if (context_.shared.failed) return OkStatus();
  transport_->JoinCluster(cluster);
  context_.service.logger.Info("joining the cluster " + IdText(cluster));
  periodic_at_ = 0;
  return OpenGroup({});
}

// ---- input from peers ---------------------------------------------------------------------------

void RaftLoop::OnLinkUp(const PeerIdentity& peer) {
  peers_->NoteLinkUp(peer);
  peer_events_.push_back({PeerEvent::What::kLinkUp, peer.node});
  if (identity_.get().cluster == 0 && peer.group.cluster != 0) {
    if (const Status joined = JoinCluster(peer.group.cluster); !joined.ok())
      context_.Fail(joined.error());
  }
  if (parts_ == nullptr) return;
  parts_->group->OnLinkChange(peer.node);
  parts_->reads.OnLinkUp(peer.node);
  parts_->snapshots.OnLinkChange(peer.node);
  parts_->time.OnLinkUp(peer.node);
  SendReport(peer.node);
}

void RaftLoop::OnLinkDown(NodeId peer) {
  peers_->NoteLinkDown(peer);
  periodic_at_ = 0;  // The status must not call the cluster healthy for another moment.
  peer_events_.push_back({PeerEvent::What::kLinkDown, peer});
  if (parts_ == nullptr) return;
  parts_->snapshots.OnLinkChange(peer);
  parts_->group->OnLinkChange(peer);
}

void RaftLoop::OnChannel(std::unique_ptr<Channel> channel) {
  if (parts_ != nullptr) parts_->snapshots.OnChannel(std::move(channel));
}

void RaftLoop::OnMessage(NodeId from, std::string_view bytes) {
  peers_->NoteHeard(from, context_.Now());
  if (parts_ == nullptr || context_.shared.failed) return;
  if (VersionOfMessage(bytes) > peers_->VersionOf(from)) {
    return context_.service.logger.Warning(
        "ignoring a message that its link's version lacks, from node " + IdText(from));
  }
  if (IsForSequencer(bytes))
    return peer_events_.push_back({PeerEvent::What::kMessage, from, std::string(bytes)});
  if (const std::optional<PeerMessage> message = DecodeMessage(bytes))
    return Handle(from, *message);
  context_.service.logger.Warning("ignoring a malformed message from node " + IdText(from));
}

void RaftLoop::Handle(NodeId from, const PeerMessage& message) {
  Parts& parts = *parts_;
  if (const auto* frame = std::get_if<RaftFrame>(&message)) {
    parts.reads.OnRaftMessage(from, frame->header);
    parts.group->Step(from, *frame);
  } else if (const auto* notice = std::get_if<CommitNotice>(&message)) {
    parts.group->OnCommitNotice(from, *notice);
  } else if (const auto* read = std::get_if<ReadRequest>(&message)) {
    parts.reads.OnRequest(from, *read);
    parts.pacing.NoteRead(from);
  } else if (const auto* time = std::get_if<TimeRequest>(&message)) {
    parts.time.OnRequest(*time);
    parts.pacing.NoteRead(from);
  } else if (const auto* reply = std::get_if<ReadReply>(&message)) {
    parts.reads.OnReply(*reply);
  } else if (const auto* report = std::get_if<NodeReport>(&message)) {
    OnReport(from, *report, nullptr);
  } else if (const auto* with_health = std::get_if<HealthReport>(&message)) {
    NodeReport complete = with_health->report;
    complete.health = with_health->health;
    peers_->NoteSyncTime(from, with_health->recent_sync_nanos);
    OnReport(from, complete, &with_health->clock);
  } else if (const auto* offer = std::get_if<SnapshotOffer>(&message)) {
    parts.snapshots.OnOffer(from, *offer);
  } else if (const auto* join = std::get_if<JoinRequest>(&message)) {
    parts.changes.OnJoin(from, *join);
  } else if (const auto* change = std::get_if<ChangeRequest>(&message)) {
    if (const Status accepted = parts.changes.OnRequest(*change); !accepted.ok())
      peers_->Send(from, ChangeRefusal{change->number, accepted.error().message()});
  } else if (const auto* refusal = std::get_if<ChangeRefusal>(&message)) {
    if (refusal->number == 0) parts.join.OnRefusal(refusal->reason);
    parts.admin.OnRefusal(*refusal);
  } else if (const auto* rejoin = std::get_if<RejoinRequest>(&message)) {
    if (parts.group->leads()) peers_->Send(from, AnswerRejoin(*parts.group, *peers_, *rejoin));
  } else if (const auto* permit = std::get_if<RejoinReply>(&message)) {
    rejoin_.OnReply(*permit);
  } else if (const auto* not_member = std::get_if<NotMember>(&message)) {
    not_member_at_ = not_member->index;
  } else if (const auto* shared = std::get_if<SharedCursor>(&message)) {
    service::Service& service = context_.service;
    service.cursors.Adopt(shared->cursor, std::string(shared->key), service.CursorBytesMax());
  }
}

void RaftLoop::OnReport(NodeId from, const NodeReport& report, const ClockReport* clock) {
  const RaftGroup& group = *parts_->group;
  peers_->NoteReport(from, report);
  parts_->time.OnReport(from, report, clock);
  if (group.leads() && report.applied_index != 0 && group.members().Find(from) == nullptr)
    peers_->Send(from, NotMember{group.passed().index});
  if (group.leads() && report.condition() == Condition::kEngineHangs)
    peer_events_.push_back({PeerEvent::What::kPeerHangs, from});
}

// ---- the loop -----------------------------------------------------------------------------------

void RaftLoop::Run() {
  SharedState& shared = context_.shared;
  Watchdog watchdog(context_, status_);
  if (const Status started = watchdog.Start(); !started.ok()) return context_.Fail(started.error());
  if (parts_ != nullptr) {
    parts_->group->core().CampaignIfAlone();
    parts_->group->Drain();
  }
  while (!shared.stopping && !shared.failed) {
    const std::uint64_t due = parts_ != nullptr ? std::min(tick_at_, periodic_at_) : periodic_at_;
    const bool sleeps =
        (parts_ == nullptr || !parts_->group->has_work()) && shared.loop_inbox.PrepareToSleep();
    transport_->Poll(sleeps ? due - std::min(due, context_.Now()) : 0);
    now_ = context_.Now();
    shared.loop_progress.Advance();
    Iterate(shared.loop_inbox.Take());
  }
  if (shared.failed || parts_ == nullptr) return;
  // Send the last replies to forwarded writes.
  LoopInput last = shared.loop_inbox.Take();
  parts_->relay.Send(last.messages, parts_->group->members());
  transport_->Flush();
}

void RaftLoop::Iterate(LoopInput input) {
  if (parts_ == nullptr) {
    for (const AdminCall& call : input.calls)
      call.finish(service::TryAgain("this node has not found a cluster yet; ask a member"));
    if (now_ >= periodic_at_) DoPeriodicWork();
    return PostPeerEvents();
  }
  RaftGroup& group = *parts_->group;
  if (now_ >= tick_at_) {
    tick_at_ = now_ + group.TickNanos();
    group.core().Tick();
    parts_->pacing.OnTick();
    parts_->reads.OnTick();
    if (parts_->pacing.HasLiveReaders() != health_.has_live_readers) periodic_at_ = 0;
  }
  group.Drain();
  group.PassCommitted();
  PostPeerEvents();

  group.Propose(input.proposals);
  parts_->relay.Send(input.messages, group.members());
  for (AdminCall& call : input.calls) parts_->admin.Begin(std::move(call));
  if (now_ >= periodic_at_ || !input.calls.empty()) DoPeriodicWork();
  parts_->reads.Advance();
  parts_->time.Advance();
  group.SendWaiting();
  parts_->pacing.Advance();

  group.Persist();
  group.PassCommitted();
  group.SendWaiting();
  parts_->pacing.Advance();
  parts_->time.Advance();
  parts_->reads.Advance();
  parts_->snapshots.Advance();
  parts_->slices.Advance(input.slices);
  if (group.leadership() == status_.leadership()) return;
  periodic_at_ = 0;  // The next iteration reports the new condition.
  PublishStatus();
}

void RaftLoop::PostPeerEvents() {
  if (peer_events_.empty()) return;
  context_.shared.sequencer_inbox.Post([this](SequencerInput& input) {
    std::move(peer_events_.begin(), peer_events_.end(), std::back_inserter(input.peer_events));
  });
  peer_events_.clear();
}

// ---- periodic work ------------------------------------------------------------------------------

void RaftLoop::DoPeriodicWork() {
  SharedState& shared = context_.shared;
  periodic_at_ = now_ + kPeriod;
  if (parts_ != nullptr) CheckChecksums();
  UpdateHealth();
  if (parts_ != nullptr) {
    RaftGroup& group = *parts_->group;
    peers_->NoteSyncTime(context_.id, group.RecentSyncNanos());
    group.SetQuorumSyncNanos(peers_->QuorumSyncNanos(group.members()));
    parts_->time.Sweep();
    peers_->NoteReport(context_.id, Report());
    for (const NodeId peer : peers_->Linked()) SendReport(peer);
    shared.quorum_free_bytes = peers_->QuorumFreeBytes(group.members());
    peers_->ForgetStrangers(group.members());

    parts_->join.Advance();
    parts_->forming.Advance();
    if (WantsToRejoin()) AskToRejoin();
    parts_->admin.Advance(RoleOf(group, context_.id, not_member_at_) == Role::kRemoved);
    parts_->changes.Advance();
    parts_->relay.Sweep();
    parts_->snapshots.Sweep();
    parts_->retention.Sweep(parts_->snapshots.HeldIndex());
  }
  UpdateTargets();
  PublishStatus();
  shared.sequencer_inbox.Post([](SequencerInput& input) { input.timer = true; });
}

void RaftLoop::UpdateHealth() {
  if (parts_ == nullptr) return status_.SetCondition(Condition::kJoining, false);
  SharedState& shared = context_.shared;
  RaftGroup& group = *parts_->group;
  HealthMonitor& monitor = parts_->monitor;
  // A replay of the log may pass both the addition and the removal of a member at once.
  const bool is_founding = parts_->forming.is_founding();
  if (!is_founding && (group.members().members.size() > 1 || !group.removed().empty()))
    identity_.Set(&NodeIdentity::awaits_peers, false);
  shared.low_on_space =
      parts_->retention.low_on_space() || !group.log_space().ok() || !shared.apply_error.Get().ok();
  monitor.Update(RoleOf(group, context_.id, not_member_at_), identity_.get().awaits_peers);
  const Condition previous = std::exchange(health_, monitor.health()).condition;
  // A cluster of the first version may still return to a release that cannot read the mark.
  if (health_.condition == Condition::kDamaged && group.members().version > kFirstVersion)
    identity_.Set(&NodeIdentity::damaged, true);
  status_.SetCondition(health_.condition, monitor.keeps_up());
  health_.ready = shared.ready;
  health_.has_live_readers = parts_->pacing.HasLiveReaders();
  group.core().SetCampaign(monitor.may_campaign() && !is_founding ? Core::Campaign::kAllowed
                                                                  : Core::Campaign::kForbidden);
  if (previous != Condition::kEngineHangs || health_.condition == previous) return;
  for (const Member& member : group.members().members)
    peer_events_.push_back({PeerEvent::What::kRecovered, member.id});
}

void RaftLoop::SendReport(NodeId to) {
  // The monotonic clock is read first, so that the system clock was read after the echoed time.
  const ClockReport clock = parts_->time.ReportFor(to);
  peers_->SendReport(to, Report(), clock);
}

NodeReport RaftLoop::Report() const {
  const SharedState& shared = context_.shared;
  service::Service& service = context_.service;
  RaftGroup& group = *parts_->group;
  const SnapshotFetcher::Progress fetch = parts_->snapshots.progress();
  // These are read in this order, so that a report never claims to have skipped a comparison.
  const std::uint64_t applied =
      std::max<std::uint64_t>(shared.applied_index, group.log().base().index);
  const std::uint64_t comparing = shared.comparing_index;
  const Checksum checksum = shared.checksum.Get();
  return {.protocol_version = context_.version,
          .addresses = context_.addresses,
          .wall_ms = context_.ttl_clock.WallMicros() / 1000,
          .term = group.state().term,
          .leader = group.state().leader,
          .last_index = group.log().last_index(),
          .applied_index = applied,
          .config_digest = crc32c::Value(Encode(service.users.digest(),
                                                std::uint64_t{service.settings.max_value_size},
                                                std::uint64_t{service.settings.max_request_size})),
          .low_on_space = shared.low_on_space,
          .diverged = shared.diverged,
          .stopping = shared.handing_over,
          .snapshot_bytes_done = fetch.active ? fetch.bytes_done : 0,
          .snapshot_bytes = fetch.active ? fetch.bytes : 0,
          .comparing = comparing > checksum.index,
          .checksum = checksum,
          .health = health_};
}

void RaftLoop::UpdateTargets() {
  std::vector<Transport::Target> targets;
  bool needs_seeds = parts_ == nullptr || parts_->group->members().members.empty();
  if (parts_ != nullptr) {
    for (const Member& member : parts_->group->members().members) {
      if (member.id == context_.id) continue;
      targets.push_back({member.id, peers_->AddressOf(member)});
      needs_seeds = needs_seeds || !transport_->IsLinked(member.id);
    }
    for (std::string& address : parts_->admin.Invitations())
      targets.push_back({0, std::move(address)});
  }
  for (const std::string& seed : seeds_) {
    const auto has_seed = [&](const Transport::Target& target) { return target.address == seed; };
    if (needs_seeds && seed != context_.addresses.peer &&
        std::none_of(targets.begin(), targets.end(), has_seed))
      targets.push_back({0, seed});
  }
  if (targets != targets_) transport_->SetTargets(targets_ = std::move(targets));
}

void RaftLoop::CheckChecksums() {
  const Checksum own = context_.shared.checksum.Get();
  if (identity_.get().diverged || !peers_->MajorityDiffersFrom(own, parts_->group->members()))
    return;
  service::Service& service = context_.service;
  context_.shared.diverged = true;
  const std::string remedy = service.settings.auto_rejoin != 0
                                 ? "it will rejoin by itself"
                                 : "stop it and run: beach cluster rejoin " + service.settings.dir;
  service.logger.Log(
      LogLevel::kError,
      fmt::format("this node's data differs from that of the majority at entry {}; {}", own.index,
                  remedy));
  identity_.Set(&NodeIdentity::diverged, true);
}

// The node asks only once its own reports show the damage (see auto_rejoin.h).
bool RaftLoop::WantsToRejoin() const {
  const SharedState& shared = context_.shared;
  return context_.service.settings.auto_rejoin != 0 && !shared.handing_over &&
         (health_.is_damaged || shared.diverged);
}

void RaftLoop::AskToRejoin() {
  if (rejoin_.granted()) {
    const Status damage = context_.shard.health.damage();
    return context_.Fail({Code::kCorruption, damage.ok() ? "its data differs from the majority's"
                                                         : damage.error().message()});
  }
  const NodeId leader = parts_->group->state().leader;
  if (leader != context_.id && peers_->VersionOf(leader) > kFirstVersion)
    peers_->Send(leader, rejoin_.request());
}

void RaftLoop::PublishStatus() {
  ClusterStatus status{.cluster = identity_.get().cluster, .self = context_.id};
  const auto add_problem = [&status](const char* what, const Status& cause) {
    if (!cause.ok())
      status.problems.push_back(fmt::format("{}: {}", what, cause.error().message()));
  };
  if (parts_ != nullptr) {
    RaftGroup& group = *parts_->group;
    status.version = group.members().version;
    status.role = RoleOf(group, context_.id, not_member_at_);
    status.term = group.state().term;
    status.leader = group.state().leader;
    status.commit_index = group.state().commit;
    status.applied_index = context_.shared.applied_index;
    status.log_first_index = group.log().base().index + 1;
    status.log_last_index = group.log().last_index();
    status.log_bytes = group.log().BytesAfter(group.log().base().index);
    status.members = peers_->StatusOf(group.members());
    parts_->time.Describe(status);
    status.durable_replicas = group.members().majority() - 1;
    status.counters = group.counters();
    status.counters.snapshots_sent = parts_->snapshots.sent();
    status.counters.forwards = context_.shared.forwards;
    add_problem("This node has found damage", context_.shard.health.damage());
    add_problem("This node cannot append to its Raft log", group.log_space());
    add_problem("This node cannot apply committed entries", context_.shared.apply_error.Get());
    add_problem("This node has failed to fetch a snapshot", parts_->snapshots.fetch_error());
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
  status_.Publish(std::move(status));
}

}  // namespace beachdb::cluster
