#include "replication/cluster_node.h"

#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/missing_files.h"
#include "raft_store/node_file.h"
#include "replication/membership/auto_rejoin.h"
#include "replication/membership/first_start.h"
#include "replication/membership/forming.h"
#include "replication/membership/lobby.h"
#include "replication/root_loop.h"

namespace beachdb::cluster {

ClusterNode::ClusterNode(Clock& clock) : clock_(clock) {}

// The threads and the sequencer use the members of this class, which are destroyed first.
ClusterNode::~ClusterNode() {
  JoinLoop();
  CloseSequencer();
}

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
  CreateSequencer(*std::move(applied));
  return OkStatus();
}

void ClusterNode::CreateContext(service::Shard& shard, net::Network& network, NodeId id) {
  SetContext({shard.service, shard, network,
              options_.ttl_clock != nullptr ? *options_.ttl_clock : clock_, shared(), id,
              shard.service.environment.Seed(), options_.addresses, options_.version});
}

Result<AppliedState> ClusterNode::OpenMember(NodeIdentity identity) {
  service::Shard& shard = context().shard;
  RETURN_IF_ERROR(CheckDamageNote(shard));
  ASSIGN_OR_RETURN(AppliedState applied, OpenDatabase(identity));
  RETURN_IF_ERROR(CheckShardsFileExists(shard.db.fs(), shard.directory, identity, applied));
  shard.service.logger.Info(fmt::format("this is node {}, with the peer address {}",
                                        IdText(identity.node), options_.addresses.peer));
  RETURN_IF_ERROR(RecheckDamage(shard, identity));
  RETURN_IF_ERROR(DecideToAwaitPeers(context(), applied, options_, identity));
  loop_ = std::make_unique<RootLoop>(context(), node_status(), links_, identity, options_.security,
                                     options_.peers);
  RETURN_IF_ERROR(loop_->Open(LendListeners(options_), applied));
  RETURN_IF_ERROR(MarkShardsFileAsPending(shard.db.fs(), shard.directory, identity));
  if (options_.on_database_open) options_.on_database_open();
  return applied;
}

Status ClusterNode::OpenLobby(LobbyWait wait) {
  lobby_wait_ = std::move(wait);
  is_in_lobby_ = true;
  RETURN_IF_ERROR(context().shard.db.OpenPlaceholder());
  CreateSequencer(AppliedState());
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
      [this, holding] { return FormOrJoin(context(), node_status(), options_, holding); });
}

Status ClusterNode::OpenToRejoin(const NodeIdentity& old, const Error& damage) {
  service::Shard& shard = context().shard;
  loop_.reset();
  // The health of a process never recovers, so it would blame the new data for the old damage.
  if (!shard.health.damage().ok() || !shard.health.halted().ok())
    return LeaveDamageNote(shard, damage);
  shard.service.logger.Log(LogLevel::kError,
                           "this node is damaged, and asks to rejoin: " + damage.message());
  CreateContext(shard, context().network, RandomId(shard.service.environment));
  return OpenLobby([this, old, damage] {
    return RejoinWhenGranted(context(), node_status(), options_, old, damage);
  });
}

Status ClusterNode::PassLobby() {
  ASSIGN_OR_RETURN(const NodeIdentity identity, lobby_wait_());
  ASSIGN_OR_RETURN(AppliedState applied, OpenMember(identity));
  InstalledSnapshot opened{context().shard.db.Current(), std::move(applied)};
  shared().sequencer_inbox.Post(
      [&](SequencerInput& input) { input.installed = std::move(opened); });
  is_in_lobby_ = false;
  return OkStatus();
}

void ClusterNode::Run() {
  const Status passed = lobby_wait_ ? PassLobby() : OkStatus();
  if (passed.ok()) {
    watchdog_.Watch(context(), node_status());
    loop_->Run();
    watchdog_.Forget(context());
  } else if (!shared().stopping) {
    context().Fail(passed.error());
  }
}

Status ClusterNode::Start(NodeCallbacks callbacks) {
  service::Shard& shard = context().shard;
  if (shard.service.settings.auto_rejoin != 0 && callbacks.on_fatal) {
    callbacks.on_fatal = [&shard, end = callbacks.on_fatal](const Error& cause) {
      end(cause.code() == Code::kCorruption ? LeaveDamageNote(shard, cause) : cause);
    };
  }
  RETURN_IF_ERROR(watchdog_.Start(context().network, shard.service.clock));
  return StartThreads(std::move(callbacks), [this] { Run(); });
}

void ClusterNode::Close() {
  CloseSequencer();
  loop_.reset();
  options_.listeners.clear();
}

void ClusterNode::ShareCursor(std::uint64_t cursor, const std::string& key) {
  OutgoingMessage message{.bytes = EncodeMessage(SharedCursor{cursor, key})};
  shared().loop_inbox.Post([&](LoopInput& input) { input.messages.push_back(std::move(message)); });
}

void ClusterNode::BeginClientRound(const std::shared_ptr<ClientRound>& round) {
  shared().loop_inbox.Post([&](LoopInput& input) { input.client_rounds.push_back(round); });
}

// ---- sharding -----------------------------------------------------------------------------------

void ClusterNode::AskLeader(std::string message) {
  shared().loop_inbox.Post(
      [&](LoopInput& input) { input.for_leader.push_back(std::move(message)); });
}

void ClusterNode::BeginSharding(const Layout& layout) {
  const ShardingSettings settings{layout, members().voters() >= 5 ? 5u : 3u};
  AskLeader(EncodeMessage(ShardingChange{std::nullopt, settings}));
}

void ClusterNode::ChangeSettings(const ShardingSettings& expected,
                                 const ShardingSettings& settings) {
  AskLeader(EncodeMessage(ShardingChange{expected, settings}));
}

void ClusterNode::EmptyRoot() { AskLeader(EncodeMessage(ShardingChange{.empties_root = true})); }

void ClusterNode::RemoveMember(NodeId node) {
  constexpr std::uint64_t kNumberOfNoCall = UINT64_MAX;  // A refusal with this number is ignored.
  AskLeader(EncodeMessage(ChangeRequest{kNumberOfNoCall, ChangeRequest::What::kRemove, node}));
}

}  // namespace beachdb::cluster
