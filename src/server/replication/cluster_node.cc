#include "replication/cluster_node.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/node_file.h"
#include "replication/auto_rejoin.h"
#include "replication/first_start.h"
#include "replication/forming.h"
#include "replication/lobby.h"
#include "replication/raft_log_source.h"
#include "replication/raft_loop.h"
#include "replication/replicated_sequencer.h"
#include "service/errors.h"
#include "snapshots/old_engines.h"

namespace beachdb::cluster {

ClusterNode::ClusterNode(Clock& clock) : clock_(clock) {
  shared_.status.Set(std::make_shared<const ClusterStatus>());
}

ClusterNode::~ClusterNode() = default;

Status ClusterNode::Open(service::Shard& shard, net::Network& network, NodeOptions options) {
  options_ = std::move(options);
  ASSIGN_OR_RETURN(const std::optional<NodeIdentity> stored,
                   ResumeDirectory(shard, options_.engine));
  if (shard.service.settings.cluster == service::kClusterAuto && (!stored || stored->cluster == 0))
    return OpenToForm(shard, network, stored);
  ASSIGN_OR_RETURN(const NodeIdentity identity, EstablishIdentity(shard, network, options_));
  CreateContext(shard, network, identity.node);
  Result<AppliedState> applied = OpenMember(identity);
  if (!applied.ok()) {
    const bool rejoins = applied.error().code() == Code::kCorruption &&
                         shard.service.settings.auto_rejoin != 0 && identity.cluster != 0;
    return rejoins ? OpenToRejoin(identity, applied.error()) : applied.error();
  }
  sequencer_ = std::make_unique<ReplicatedSequencer>(*context_, *std::move(applied));
  return OkStatus();
}

void ClusterNode::CreateContext(service::Shard& shard, net::Network& network, NodeId id) {
  context_.emplace(NodeContext{
      shard.service, shard, network, options_.ttl_clock != nullptr ? *options_.ttl_clock : clock_,
      shared_, id, shard.service.environment.Seed(), options_.addresses, options_.version});
  node_status_.emplace(*context_);
}

Result<AppliedState> ClusterNode::OpenMember(NodeIdentity identity) {
  service::Shard& shard = context_->shard;
  RETURN_IF_ERROR(CheckDamageNote(shard));
  RETURN_IF_ERROR(shard.db.Open());
  RETURN_IF_ERROR(RemoveOldEngines(shard.db.fs(), shard.directory, shard.db.path()));
  ASSIGN_OR_RETURN(AppliedState applied, ReadAppliedState(*shard.db.Current()));
  if (applied.cluster != 0 && applied.cluster != identity.cluster) {
    return Error(Code::kCorruption,
                 fmt::format("{} belongs to the cluster {}, but its database to the cluster {}",
                             shard.directory, IdText(identity.cluster), IdText(applied.cluster)));
  }
  shard.service.logger.Info(fmt::format("this is node {}, with the peer address {}",
                                        IdText(identity.node), options_.addresses.peer));
  RETURN_IF_ERROR(RecheckDamage(shard, identity));
  RETURN_IF_ERROR(DecideToAwaitPeers(*context_, applied, options_.peers, identity));
  loop_ = std::make_unique<RaftLoop>(*context_, *node_status_, identity, options_.security,
                                     options_.peers);
  RETURN_IF_ERROR(loop_->Open(LendListeners(options_), applied));
  if (options_.on_database_open) options_.on_database_open();
  return applied;
}

Status ClusterNode::OpenLobby(LobbyWait wait) {
  lobby_wait_ = std::move(wait);
  is_in_lobby_ = true;
  RETURN_IF_ERROR(context_->shard.db.OpenPlaceholder());
  sequencer_ = std::make_unique<ReplicatedSequencer>(*context_, AppliedState());
  return OkStatus();
}

Status ClusterNode::OpenToForm(service::Shard& shard, net::Network& network,
                               const std::optional<NodeIdentity>& stored) {
  Holding holding = Holding::kId;
  if (!stored) {
    // A directory that cannot be created should fail the start now, and not after the wait.
    RETURN_IF_ERROR(shard.db.fs().CreateDirectory(shard.directory));
    ASSIGN_OR_RETURN(const bool has_keys, HoldsKeys(shard.directory, options_.engine));
    holding = has_keys ? Holding::kKeys : Holding::kNothing;
  }
  CreateContext(shard, network, stored ? stored->node : RandomId(shard.service.environment));
  return OpenLobby(
      [this, holding] { return FormOrJoin(*context_, *node_status_, options_, holding); });
}

Status ClusterNode::OpenToRejoin(const NodeIdentity& old, const Error& damage) {
  service::Shard& shard = context_->shard;
  loop_.reset();
  // The health of a process never recovers, so it would blame the new data for the old damage.
  if (!shard.health.damage().ok() || !shard.health.halted().ok())
    return LeaveDamageNote(shard, damage);
  shard.service.logger.Log(LogLevel::kError,
                           "this node is damaged, and asks to rejoin: " + damage.message());
  CreateContext(shard, context_->network, RandomId(shard.service.environment));
  return OpenLobby([this, old, damage] {
    return RejoinWhenGranted(*context_, *node_status_, options_, old, damage);
  });
}

Status ClusterNode::PassLobby() {
  ASSIGN_OR_RETURN(const NodeIdentity identity, lobby_wait_());
  ASSIGN_OR_RETURN(AppliedState applied, OpenMember(identity));
  InstalledSnapshot opened{context_->shard.db.Current(), std::move(applied)};
  shared_.sequencer_inbox.Post([&](SequencerInput& input) { input.installed = std::move(opened); });
  is_in_lobby_ = false;
  return OkStatus();
}

void ClusterNode::Run() {
  const Status passed = lobby_wait_ ? PassLobby() : OkStatus();
  if (passed.ok()) return loop_->Run();
  if (!shared_.stopping) context_->Fail(passed.error());
}

Status ClusterNode::Start(NodeCallbacks callbacks) {
  service::Shard& shard = context_->shard;
  if (shard.service.settings.auto_rejoin != 0 && callbacks.on_fatal) {
    callbacks.on_fatal = [&shard, end = callbacks.on_fatal](const Error& cause) {
      end(cause.code() == Code::kCorruption ? LeaveDamageNote(shard, cause) : cause);
    };
  }
  context_->callbacks = std::move(callbacks);
  shared_.sequencer_inbox.SetWake(context_->callbacks.wake_sequencer);
  RETURN_IF_ERROR(sequencer_->Start());
  archive_source_ = std::make_unique<RaftLogSource>(*context_);
  const auto run_loop = [this] {
    Run();
    archive_source_->Cancel();
  };
  ASSIGN_OR_RETURN(thread_, context_->network.Start("beachd-raft", run_loop));
  return OkStatus();
}

archive::LogSource& ClusterNode::archive_source() { return *archive_source_; }

bool ClusterNode::Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered) {
  return sequencer_->Step(waiting, answered);
}

void ClusterNode::HandOver() {
  shared_.handing_over = true;
  const std::shared_ptr<const ClusterStatus> before = status();
  if (before->role != Role::kLeader) return;
  const auto has_successor = [&] {
    const std::shared_ptr<const ClusterStatus> now = status();
    return std::any_of(now->members.begin(), now->members.end(), [&](const MemberStatus& other) {
      return other.member.id != now->self && other.member.voter && other.live;
    });
  };
  // Once this node has applied the successor's first entry, all of its own turns are decided.
  const std::uint64_t deadline =
      clock_.MonotonicNanos() + 8 * context_->service.settings.election_timeout;
  while (shared_.applied_term <= before->term && !shared_.failed && has_successor() &&
         clock_.MonotonicNanos() < deadline)
    clock_.SleepNanos(5 * kMillisecond);
}

void ClusterNode::CancelAdministration() {
  MutexLock lock(mu_);
  cancelled_ = true;
  call_finished_.NotifyAll();
}

void ClusterNode::StopThreads() {
  shared_.stopping = true;
  shared_.loop_inbox.Notify();
  thread_.reset();
  shared_.sequencer_inbox.SetWake(nullptr);
}

void ClusterNode::Close() {
  sequencer_.reset();
  loop_.reset();
  options_.listeners.clear();
  shared_.sequencer_inbox
      .Take();  // This releases the database of a snapshot that was just installed.
}

std::uint64_t ClusterNode::RequestBarrier() {
  const std::uint64_t barrier = shared_.barriers.Request();
  shared_.loop_inbox.Notify();
  return barrier;
}

std::uint64_t ClusterNode::EstimatedMs() {
  // A node that has not joined a cluster knows no time.
  const std::uint64_t logged_ms = NowMs();
  return logged_ms == 0 ? 0 : std::max(logged_ms, shared_.ClusterMs(context_->TtlNow()));
}

void ClusterNode::RequestTime(std::uint64_t time_ms) {
  for (std::uint64_t wanted_ms = shared_.wanted_time_ms; wanted_ms < time_ms;) {
    if (shared_.wanted_time_ms.compare_exchange_weak(wanted_ms, time_ms))
      return shared_.loop_inbox.Notify();
  }
}

Status ClusterNode::Available() const {
  if (shared_.failed || shared_.stopping) return service::TryAgain("the server is stopping");
  return shared_.unavailable ? shared_.availability.Get() : OkStatus();
}

Status ClusterNode::AvailableForStaleReads() const {
  if (shared_.has_data && shared_.applied_index != 0) return OkStatus();
  return service::TryAgain(
      "this node has no valid copy of the data; try another node, or see: beach cluster status");
}

Result<std::string> ClusterNode::Administer(const AdminRequest& request) {
  const auto outcome = std::make_shared<std::optional<Result<std::string>>>();
  const auto finish = [this, outcome](Result<std::string> result) {
    MutexLock lock(mu_);
    *outcome = std::move(result);
    call_finished_.NotifyAll();
  };
  AdminCall call{request, finish};
  // After a cancellation, this function may have returned and `request` may be gone.
  call.request.is_abandoned = [this, &request] {
    MutexLock lock(mu_);
    return !cancelled_ && request.is_abandoned && request.is_abandoned();
  };
  shared_.loop_inbox.Post([&](LoopInput& input) { input.calls.push_back(std::move(call)); });
  MutexLock lock(mu_);
  while (!*outcome && !cancelled_) context_->network.Wait(mu_, call_finished_);
  if (*outcome) return **outcome;
  return Error(
      Code::kIoError,
      "UNKNOWN the server is stopping, and the request may still take effect; ask another node");
}

void ClusterNode::ShareCursor(std::uint64_t cursor, const std::string& key) {
  OutgoingMessage message{.bytes = EncodeMessage(SharedCursor{cursor, key})};
  shared_.loop_inbox.Post([&](LoopInput& input) { input.messages.push_back(std::move(message)); });
}

}  // namespace beachdb::cluster
