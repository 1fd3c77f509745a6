#include "replication/membership/first_start.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "peers/transport.h"
#include "raft_store/missing_files.h"
#include "raft_store/offline.h"
#include "replication/membership/auto_rejoin.h"
#include "replication/membership/lobby.h"
#include "replication/membership/second_cluster_watch.h"

namespace beachdb::cluster {
namespace {

// Notes whether any peer is a member of a cluster.
struct Probe final : PeerHandler {
  // Returns the transport of a node that has no cluster, and a temporary ID.
  Result<std::unique_ptr<Transport>> Start(service::Service& service, net::Network& network,
                                           const NodeOptions& options,
                                           std::vector<std::unique_ptr<net::Listener>> listeners) {
    Environment& environment = service.environment;
    const PeerIdentity self{{}, environment.Seed() | 1, environment.Seed(), options.addresses.peer};
    return Transport::Start(network, std::move(listeners), self, options.security,
                            environment.Seed(), service.logger, *this);
  }

  void OnLinkUp(const PeerIdentity& peer) override {
    if (peer.group.cluster != 0) member = peer.address;
  }
  void OnLinkDown(NodeId /*peer*/) override {}
  void OnMessage(NodeId /*from*/, std::string_view /*message*/) override {}
  void OnChannel(std::unique_ptr<Channel> /*channel*/) override {}

  std::string member;
};

// Returns the address of a peer that is a member of a cluster, or an empty string.
Result<std::string> FindMember(service::Service& service, net::Network& network,
                               const NodeOptions& options) {
  std::vector<Transport::Target> targets;
  for (const std::string& address : options.peers) {
    if (address != options.addresses.peer) targets.push_back({0, address});
  }
  if (targets.empty()) return std::string();

  Probe probe;
  ASSIGN_OR_RETURN(const auto transport, probe.Start(service, network, options, {}));
  transport->SetTargets(targets);
  const auto all_have_answered = [&] {
    return std::all_of(targets.begin(), targets.end(),
                       [&](const auto& target) { return transport->HasTried(target.address); });
  };
  const std::uint64_t deadline = service.clock.MonotonicNanos() + 2 * kSecond;
  while (probe.member.empty() && !all_have_answered() && service.clock.MonotonicNanos() < deadline)
    transport->Poll(10 * kMillisecond);
  return probe.member;
}

bool HasOtherPeers(const NodeOptions& options) {
  return std::ranges::any_of(
      options.peers, [&](const std::string& peer) { return peer != options.addresses.peer; });
}

// Returns an error if a member of a cluster dials this node. `directory` is that of
// SecondClusterError.
Status ListenForFormerMembers(service::Service& service, net::Network& network,
                              const NodeOptions& options, const std::string& directory) {
  // A member dials a silent peer at least twice per second.
  constexpr std::uint64_t kListenNanos = kSecond;
  Probe probe;
  ASSIGN_OR_RETURN(const auto transport,
                   probe.Start(service, network, options, LendListeners(options)));
  // A member that has reached an unknown node would wait longer before it dials again.
  transport->RefuseAll("the node is starting a new cluster, and admits peers in a second");
  const std::uint64_t deadline = service.clock.MonotonicNanos() + kListenNanos;
  while (service.clock.MonotonicNanos() < deadline) {
    transport->Poll(10 * kMillisecond);
    if (const std::optional<PeerIdentity> caller = transport->ForeignCaller())
      return SecondClusterError(*caller, directory);
  }
  return OkStatus();
}

Status CheckMayStartCluster(service::Shard& shard, net::Network& network,
                            const NodeOptions& options) {
  const bool has_peers = HasOtherPeers(options);
  if (has_peers && !options.may_start_empty) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_keys, HoldsKeys(shard.directory, options.engine));
  if (!has_keys && !has_peers)
    RETURN_IF_ERROR(ListenForFormerMembers(shard.service, network, options, ""));
  if (!options.may_start_empty) return OkStatus();
  if (has_keys) return options.may_start_with_keys();
  return options.may_start_empty().WithContext(
      "cannot start a new cluster (if other nodes still have the data, use --cluster join): ");
}

}  // namespace

Result<bool> IsEmptyFirstNode(const NodeContext& context, const AppliedState& applied) {
  if (context.service.settings.cluster != service::kClusterInit ||
      applied.members.members.size() != 1 || applied.seal)
    return false;
  ASSIGN_OR_RETURN(const bool has_keys, HasUserKeys(*context.shard.db.Current()));
  return !has_keys;
}

Status DecideToAwaitPeers(const NodeContext& context, const AppliedState& applied,
                          const NodeOptions& options, NodeIdentity& identity) {
  if (IsFounding(identity, applied.members, applied.position)) return OkStatus();
  bool awaits = HasOtherPeers(options);
  if (!awaits && identity.awaits_peers && applied.members.members.size() == 1) {
    RETURN_IF_ERROR(
        ListenForFormerMembers(context.service, context.network, options, context.shard.directory));
  }
  if (awaits && !identity.awaits_peers) {
    ASSIGN_OR_RETURN(awaits, IsEmptyFirstNode(context, applied));
  }
  if (std::exchange(identity.awaits_peers, awaits) == awaits) return OkStatus();
  return WriteNodeIdentity(context.shard.db.fs(), context.shard.directory, identity);
}

Status RecheckDamage(service::Shard& shard, NodeIdentity& identity) {
  if (!identity.damaged) return OkStatus();
  shard.service.logger.Warning("verifying the database, because it was damaged before the restart");
  ASSIGN_OR_RETURN(const VerifyReport report, shard.db.Current()->Verify());
  if (!report.problems.empty()) {
    shard.health.NoteRead(Error(Code::kCorruption, report.problems.front()));
    return OkStatus();
  }
  identity.damaged = false;
  return WriteNodeIdentity(shard.db.fs(), shard.directory, identity);
}

Result<std::optional<NodeIdentity>> ResumeDirectory(service::Shard& shard, const Options& engine) {
  FileSystem& fs = shard.db.fs();
  const std::string& directory = shard.directory;
  RETURN_IF_ERROR(ResumeRejoin(shard, engine));
  ASSIGN_OR_RETURN(std::optional<NodeIdentity> identity, ReadNodeIdentity(fs, directory));
  if (!identity) RETURN_IF_ERROR(CheckDirectoryWithoutNode(fs, directory));
  if (!identity || identity->cluster != 0) return identity;
  // A node stores its cluster before it creates a log, so this log is that of a former cluster.
  ASSIGN_OR_RETURN(const bool has_log, fs.Exists(RaftDirectory(directory)));
  if (!has_log) {
    // An older build has stored the ID without this marker.
    RETURN_IF_ERROR(CreateMarker(fs, directory, kLogPendingName));
    return identity;
  }
  RETURN_IF_ERROR(Withdraw(directory, engine));
  return std::optional<NodeIdentity>();
}

Result<NodeIdentity> EstablishIdentity(service::Shard& shard, net::Network& network,
                                       const NodeOptions& options) {
  const std::string& directory = shard.directory;
  ASSIGN_OR_RETURN(const auto identity, ReadNodeIdentity(shard.db.fs(), directory));
  if (identity) return *identity;
  if (shard.service.settings.cluster == service::kClusterJoin)
    return PrepareToJoin(directory, options.engine);

  ASSIGN_OR_RETURN(const std::string member, FindMember(shard.service, network, options));
  if (!member.empty()) {
    const std::string why = member +
                            " in cluster-peers already belongs to a cluster, so this node "
                            "joins that cluster instead of starting a new one";
    shard.service.logger.Warning(why);
    return PrepareToJoin(directory, options.engine).WithContext(why + ": ");
  }
  RETURN_IF_ERROR(CheckMayStartCluster(shard, network, options));
  ASSIGN_OR_RETURN(const NodeIdentity first,
                   InitCluster(directory, options.engine, options.addresses, options.version));
  shard.service.logger.Info("started the new cluster " + IdText(first.cluster));
  return first;
}

}  // namespace beachdb::cluster
