#include "replication/raft/raft_loop.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "replication/shards/replica_pools.h"
#include "server_base/codec.h"
#include "service/auth/user_control.h"
#include "service/notify/tracking.h"

namespace beachdb::cluster {
namespace {

// Hashes the options on which all members must agree. Only release 0.5.0 includes the users and
// job-queues.
std::uint64_t ConfigDigestOf(const service::Service& service, std::uint32_t cluster_version) {
  std::string options = Encode(cluster_version < kStoredUsersVersion ? service.users.digest() : 0,
                               std::uint64_t{service.settings.max_value_size},
                               std::uint64_t{service.settings.max_request_size});
  if (service.jobs.options.selects_keys() && cluster_version == kReceiptsVersion) {
    const auto jobs = service.jobs.options.Get();
    options += Encode(jobs->queues.patterns(), jobs->hold_seconds, jobs->trusts_close);
  }
  return crc32c::Value(options);
}

std::vector<ReportedOption> ReportedFlagsOf(const service::Shard& shard) {
  std::vector<ReportedOption> flags;
  for (const auto& [name, value] : shard.stored_options.flags()) flags.push_back({name, value});
  // The archive's claims travel as names without values. No stored option has such a name.
  if (shard.number == kRootShard && shard.archive != nullptr) {
    for (std::string& claim : shard.archive->claims()) flags.push_back({std::move(claim), ""});
  }
  if (shard.number == kRootShard) service::AddUsersToReport(*shard.service.user_control, flags);
  return flags;
}

}  // namespace

// ---- starting -----------------------------------------------------------------------------------

RaftLoop::RaftLoop(Surroundings around, std::unique_ptr<RaftGroup> group)
    : context_(around.context),
      owner_(around.owner),
      status_(around.status),
      identity_(around.identity),
      peers_(around.peers),
      group_(std::move(group)),
      pacing_(context_, *group_, peers_),
      reads_(context_, *group_, peers_),
      changes_(context_, *group_, peers_),
      shard_changes_(context_, *group_, peers_, changes_),
      admin_(context_, around.links, *group_, peers_, changes_),
      retention_(context_, *group_, peers_, housekeeping_),
      snapshots_(context_, *group_, peers_, housekeeping_, std::move(around.self),
                 std::move(around.security)),
      time_(context_, *group_, peers_, housekeeping_),
      slices_(context_, *group_),
      monitor_(context_, *group_, peers_, snapshots_),
      housekeeping_(context_.network,
                    context_.pools != nullptr ? &context_.pools->upkeep : nullptr) {}

Result<std::unique_ptr<RaftLoop>> RaftLoop::Open(Surroundings around, const AppliedState& applied) {
  ASSIGN_OR_RETURN(auto group,
                   RaftGroup::Open(around.context, around.links, around.identity, applied));
  std::unique_ptr<RaftLoop> loop(new RaftLoop(std::move(around), std::move(group)));
  RETURN_IF_ERROR(loop->housekeeping_.Start("beachd-upkeep"));
  return loop;
}

void RaftLoop::Refresh() {
  UpdateHealth();
  PublishStatus();
  AnnounceMilestones();
}

Role RaftLoop::role() const {
  const Membership& members = group_->members();
  if (members.members.empty()) return Role::kJoining;
  if (members.Find(context_.id) == nullptr || not_member_at_ > group_->passed().index)
    return Role::kRemoved;
  if (!members.IsVoter(context_.id)) return Role::kLearner;
  if (group_->state().role == CoreState::Role::kLeader) return Role::kLeader;
  return group_->state().role == CoreState::Role::kFollower ? Role::kFollower : Role::kCandidate;
}

bool RaftLoop::has_committed() const {
  const std::optional<ShardRecord>& record = group_->shard_record();
  return record && group_->state().commit > record->first_index;
}

// ---- input from peers ---------------------------------------------------------------------------

void RaftLoop::OnLinkUp(NodeId node) {
  group_->OnLinkChange(node);
  reads_.OnLinkUp(node);
  snapshots_.OnLinkChange(node);
  time_.OnLinkUp(node);
}

void RaftLoop::OnLinkDown(NodeId node) {
  periodic_at_ = 0;  // The status must not call the cluster healthy for another moment.
  snapshots_.OnLinkChange(node);
  group_->OnLinkChange(node);
}

void RaftLoop::Handle(NodeId from, const PeerMessage& message) {
  if (const auto* frame = std::get_if<RaftFrame>(&message)) {
    reads_.OnRaftMessage(from, frame->header);
    group_->Step(from, *frame);
  } else if (const auto* notice = std::get_if<CommitNotice>(&message)) {
    group_->OnCommitNotice(from, *notice);
  } else if (const auto* read = std::get_if<ReadRequest>(&message)) {
    reads_.OnRequest(from, *read);
    pacing_.NoteRead(from);
  } else if (const auto* time = std::get_if<TimeRequest>(&message)) {
    time_.OnRequest(*time);
    pacing_.NoteRead(from);
  } else if (const auto* reply = std::get_if<ReadReply>(&message)) {
    reads_.OnReply(*reply);
  } else if (const auto* with_health = std::get_if<HealthReport>(&message)) {
    NodeReport complete = with_health->report;
    complete.health = with_health->health;
    peers_.NoteSyncTime(from, with_health->recent_sync_nanos);
    peers_.NoteReport(from, complete);
    time_.OnReport(from, complete, with_health->clock);
  } else if (const auto* offer = std::get_if<SnapshotOffer>(&message)) {
    snapshots_.OnOffer(from, *offer);
  } else if (const auto* change = std::get_if<ChangeRequest>(&message)) {
    if (const Status accepted = changes_.OnRequest(*change); !accepted.ok())
      peers_.Send(from, ChangeRefusal{change->number, accepted.error().message()});
  } else if (const auto* refusal = std::get_if<ChangeRefusal>(&message)) {
    admin_.OnRefusal(*refusal);
  }
}

// ---- the loop -----------------------------------------------------------------------------------

bool RaftLoop::IsIdle() const {
  const SharedState& shared = context_.shared;
  const CoreState& state = group_->state();
  const bool is_sharded = group_->shard_record() || group_->life() != ShardLife::kOpen;
  return is_sharded && state.leader != 0 && state.transferee == 0 &&
         state.last_index == ticked_index_ && state.last_index == shared.sequencer.applied_index &&
         shared.barriers.HasPassed(shared.barriers.requested());
}

std::uint64_t RaftLoop::PlanSleep() {
  // Followers that run their ticks together would often time out together, and split their votes.
  const NodeId leader = group_->state().leader;
  const bool misses_leader =
      leader != context_.id &&
      context_.Now() - peers_.HeardAt(leader) > 2 * group_->TickNanos() * Core::kHeartbeatTicks;
  ticks_slept_ = IsIdle() && !misses_leader ? Core::kHeartbeatTicks : 1;
  const std::uint64_t due =
      std::min(tick_at_ + (ticks_slept_ - 1) * group_->TickNanos(), periodic_at_);
  return group_->has_work() ? 0 : due - std::min(due, context_.Now());
}

void RaftLoop::Tick() {
  const std::uint64_t tick_nanos = group_->TickNanos();
  for (std::uint64_t tick = 0; tick < ticks_slept_ && now_ >= tick_at_; ++tick) {
    if (tick > 0) group_->Drain();
    group_->core().Tick();
    tick_at_ += tick_nanos;
  }
  if (ticks_slept_ == 1 || tick_at_ <= now_) tick_at_ = now_ + tick_nanos;
  ticked_index_ = group_->state().last_index;
  pacing_.OnTick();
  reads_.OnTick();
  if (pacing_.HasLiveReaders() != health_.has_live_readers) periodic_at_ = 0;
}

void RaftLoop::Iterate(LoopInput& input) {
  BeginIteration(input);
  EndIteration(input);
}

void RaftLoop::BeginIteration(LoopInput& input) {
  RaftGroup& group = *group_;
  now_ = context_.Now();
  if (now_ >= tick_at_) Tick();
  group.Drain();
  group.PassCommitted();
  PostPeerEvents();

  group.Propose(input.proposals);
  owner_.OnInput(input);
  for (AdminCall& call : input.calls) admin_.Begin(std::move(call));
  if (now_ >= periodic_at_ || !input.calls.empty()) DoPeriodicWork();
  reads_.Advance();
  time_.Advance();
  group.SendWaiting();
  pacing_.Advance();
}

void RaftLoop::EndIteration(LoopInput& input) {
  RaftGroup& group = *group_;
  group.Persist();
  group.PassCommitted();
  group.SendWaiting();
  pacing_.Advance();
  time_.Advance();
  reads_.Advance();
  snapshots_.Advance();
  slices_.Advance(input.slices);
  if (group.leadership() != status_.leadership()) {
    periodic_at_ = 0;  // The next iteration reports the new condition.
    PublishStatus();
  }
  AnnounceMilestones();
}

void RaftLoop::PostPeerEvents() {
  if (peer_events_.empty()) return;
  context_.shared.sequencer_inbox.Post([this](SequencerInput& input) {
    std::move(peer_events_.begin(), peer_events_.end(), std::back_inserter(input.peer_events));
  });
  peer_events_.clear();
}

// ---- sleep --------------------------------------------------------------------------------------

bool RaftLoop::IsAtRest() const {
  const ComparisonState& comparison = context_.shared.comparison;
  const RaftLog& log = group_->log();
  return IsIdle() && !group_->has_work() && !group_->has_waiting_proposals() &&
         !group_->members_are_frozen() && health_.condition == Condition::kFit &&
         !monitor_.awaits_entries() && admin_.empty() && snapshots_.IsAtRest() &&
         time_.IsAtRest() && comparison.index <= comparison.checksum.Get().index &&
         log.BytesAfter(log.base().index) <= context_.LogBytesMax();
}

void RaftLoop::SuspendTimers() {
  context_.shared.loop.is_asleep = true;
  tick_at_ = periodic_at_ = UINT64_MAX;
  PublishStatus();
}

void RaftLoop::ResumeTimers() {
  context_.shared.loop.is_asleep = false;
  const std::uint64_t now = context_.Now();
  // The followers wake together, but must not tick together.
  tick_at_ = now + context_.process % group_->TickNanos();
  periodic_at_ = now + kPeriod;
  // The time of the sleep must not count as silence, or as a time without a leader.
  for (const Member& member : group_->members().members) peers_.NoteHeard(member.id, now);
  Refresh();
}

// ---- periodic work ------------------------------------------------------------------------------

void RaftLoop::DoPeriodicWork() {
  SharedState& shared = context_.shared;
  RaftGroup& group = *group_;
  periodic_at_ = now_ + kPeriod;
  CheckChecksums();
  UpdateHealth();
  peers_.NoteSyncTime(context_.id, group.RecentSyncNanos());
  group.SetQuorumSyncNanos(peers_.QuorumSyncNanos(group.members()));
  time_.Sweep();
  peers_.NoteReport(context_.id, Report());
  for (const NodeId peer : owner_.ReportReceivers()) SendReport(peer);
  shared.loop.quorum_free_bytes = peers_.QuorumFreeBytes(group.members());
  peers_.ForgetStrangers(group.members());

  owner_.DoPeriodicWork();
  admin_.Advance(role() == Role::kRemoved);
  changes_.Advance();
  shard_changes_.Advance();
  snapshots_.Sweep();
  retention_.Sweep(snapshots_.HeldIndex());
  group.MarkLog();
  PublishStatus();
  owner_.Publish();
  shared.sequencer_inbox.Post([](SequencerInput& input) { input.timer = true; });
}

void RaftLoop::UpdateHealth() {
  SharedState& shared = context_.shared;
  RaftGroup& group = *group_;
  // A replay of the log may pass both the addition and the removal of a member at once.
  const bool is_founding = IsFounding(identity_.get(), group.members(), group.passed());
  if (!is_founding && (group.members().members.size() > 1 || !group.removed().empty()))
    identity_.Set(&NodeIdentity::awaits_peers, false);
  shared.loop.low_on_space = retention_.low_on_space() || !group.log_space().ok() ||
                             !shared.sequencer.apply_error.Get().ok();
  monitor_.Update(role(), identity_.get().awaits_peers);
  health_ = monitor_.health();
  if (health_.condition == Condition::kDamaged) identity_.Set(&NodeIdentity::damaged, true);
  status_.SetCondition(health_.condition, monitor_.keeps_up());
  // The clients of a sharded node do not need the root, so its report has the node's readiness.
  const service::Service& service = context_.service;
  const bool is_sharded_root = context_.shard.number == kRootShard && service.is_sharded();
  health_.ready = is_sharded_root ? service.ready() : shared.serving.ready.load();
  health_.has_live_readers = pacing_.HasLiveReaders();
  group.core().SetCampaign(monitor_.may_campaign() && !is_founding ? Core::Campaign::kAllowed
                                                                   : Core::Campaign::kForbidden);
}

void RaftLoop::SendReport(NodeId to) {
  // The monotonic clock is read first, so that the system clock was read after the echoed time.
  const ClockReport clock = time_.ReportFor(to);
  peers_.SendReport(to, Report(), clock);
}

NodeReport RaftLoop::Report() const {
  const SharedState& shared = context_.shared;
  service::Service& service = context_.service;
  RaftGroup& group = *group_;
  const SnapshotFetcher::Progress fetch = snapshots_.progress();
  // These are read in this order, so that a report never claims to have skipped a comparison.
  const std::uint64_t applied =
      std::max<std::uint64_t>(shared.sequencer.applied_index, group.log().base().index);
  const std::uint64_t comparing = shared.comparison.index;
  const Checksum checksum = shared.comparison.checksum.Get();
  return {.protocol_version = context_.version,
          .addresses = context_.addresses,
          .wall_ms = context_.ttl_clock.WallMicros() / 1000,
          .term = group.state().term,
          .leader = group.state().leader,
          .last_index = group.log().last_index(),
          .applied_index = applied,
          .config_digest = ConfigDigestOf(service, group.members().version),
          .low_on_space = shared.loop.low_on_space,
          .diverged = shared.loop.diverged,
          .stopping = shared.handing_over,
          .snapshot_bytes_done = fetch.active ? fetch.bytes_done : 0,
          .snapshot_bytes = fetch.active ? fetch.bytes : 0,
          .comparing = comparing > checksum.index,
          .checksum = checksum,
          .health = health_,
          .options = ReportedFlagsOf(context_.shard)};
}

void RaftLoop::CheckChecksums() {
  const Checksum own = context_.shared.comparison.checksum.Get();
  if (identity_.get().diverged || !peers_.MajorityDiffersFrom(own, group_->members())) return;
  const service::Settings& settings = context_.service.settings;
  std::string remedy = settings.auto_rejoin != 0
                           ? "it will rejoin by itself"
                           : "stop it and run: beach cluster rejoin " + settings.dir;
  if (context_.shard.number != kRootShard) {
    context_.shard.serves_reads = false;
    remedy = "the shard will replace this replica";
  }
  context_.shared.loop.diverged = true;
  context_.logger.Log(
      LogLevel::kError,
      fmt::format("this node's data differs from that of the majority at entry {}; {}", own.index,
                  remedy));
  identity_.Set(&NodeIdentity::diverged, true);
}

void RaftLoop::PublishStatus() {
  ClusterStatus status{.cluster = identity_.get().cluster, .self = context_.id};
  const auto add_problem = [&status](const char* what, const Status& cause) {
    if (!cause.ok())
      status.problems.push_back(fmt::format("{}: {}", what, cause.error().message()));
  };
  RaftGroup& group = *group_;
  status.version = group.members().version;
  status.role = role();
  status.is_asleep = context_.shared.loop.is_asleep;
  status.term = group.state().term;
  status.leader = group.state().leader;
  status.commit_index = group.state().commit;
  status.applied_index = context_.shared.sequencer.applied_index;
  status.log_first_index = group.log().base().index + 1;
  status.log_last_index = group.log().last_index();
  status.log_bytes = group.log().BytesAfter(group.log().base().index);
  status.members = peers_.StatusOf(group.members());
  const std::shared_ptr<const ClusterStatus> before = context_.shared.serving.status.Get();
  const bool has_lost_member = std::ranges::any_of(before->members, [&](const MemberStatus& old) {
    return group.members().Find(old.member.id) == nullptr;
  });
  status.member_left_at = has_lost_member ? context_.Now() : before->member_left_at;
  time_.Describe(status);
  status.durable_replicas = group.members().majority() - 1;
  status.counters = group.counters();
  status.counters.snapshots_sent = snapshots_.sent();
  status.counters.forwards = context_.shared.sequencer.forwards;
  add_problem("This node has found damage", context_.shard.health.damage());
  add_problem("This node cannot append to its Raft log", group.log_space());
  add_problem("This node cannot apply committed entries",
              context_.shared.sequencer.apply_error.Get());
  add_problem("This node has failed to fetch a snapshot", snapshots_.fetch_error());
  owner_.Describe(status);
  status_.Publish(std::move(status));
}

void RaftLoop::AnnounceMilestones() {
  if (applied_life_ != group_->life()) applied_life_ = LifeOf(context_.shared.sequencer.seal.Get());
  const Milestones now{group_->leadership(), group_->members_index(), group_->members_are_settled(),
                       has_committed(),      applied_life_,           health_.condition};
  if (now == announced_) return;
  if (std::exchange(announced_, now).members_index != now.members_index)
    context_.shared.loop.members.Set(group_->members());
  owner_.Publish();
  if (context_.callbacks.on_change) context_.callbacks.on_change();
}

void CommitPacing::NoteRead(NodeId node) {
  // The follower may still have to acknowledge the entries that the read needs.
  reads_until_[node] = context_.Now() + 2 * group_.TickNanos();
}

bool CommitPacing::HasLiveReaders() const {
  using enum service::Subscription::Kind;
  service::Service& service = context_.service;
  const service::Channels& channels = service.channels;
  return service.stale_readers > 0 || service.tracking->IsInUse() ||
         channels.CountDistinct(kChannel) + channels.CountDistinct(kPattern) +
                 channels.CountDistinct(kShardChannel) >
             0;
}

bool CommitPacing::IsWaitedFor(NodeId follower) const {
  const NodeReport* const report = peers_.LatestReport(follower);
  return reads_until_.contains(follower) || report == nullptr || !report->health ||
         report->health->has_live_readers;
}

void CommitPacing::Advance() {
  const bool has_ticked = std::exchange(has_ticked_, false);
  if (has_ticked)
    std::erase_if(reads_until_, [this](const auto& read) { return read.second < context_.Now(); });
  // The clients of a sealed shard wait until the members have created its children.
  const bool is_due = has_ticked || group_.life() != ShardLife::kOpen;
  if (group_.state().role == CoreState::Role::kLeader) {
    for (const Member& member : group_.members().members) {
      if (member.id != context_.id && (is_due || IsWaitedFor(member.id)))
        group_.AnnounceCommit(member.id);
    }
    return;
  }

  constexpr std::uint64_t kBatchBytes = 256u << 10;
  SharedState& shared = context_.shared;
  if (woken_for_index_ == group_.passed().index) return;
  // The first entry of a term decides what has become of the forwards to the previous leader.
  if (is_due || group_.unapplied_bytes() >= kBatchBytes ||
      group_.passed().term != shared.sequencer.applied_term ||
      !shared.barriers.HasPassed(shared.barriers.requested()) ||
      shared.wanted_time_ms > shared.sequencer.applied_time_ms || HasLiveReaders()) {
    woken_for_index_ = group_.passed().index;
    shared.sequencer_inbox.Notify();
  }
}

}  // namespace beachdb::cluster
