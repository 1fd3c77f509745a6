#include "replication/membership/lobby.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint64_t kLobbyRoundNanos = 50 * kMillisecond;

class LentListener final : public net::Listener {
 public:
  explicit LentListener(net::Listener& owner) : owner_(owner) {}

  Result<std::unique_ptr<net::Stream>> Accept() override { return owner_.Accept(); }
  int descriptor() const override { return owner_.descriptor(); }
  const net::Address& address() const override { return owner_.address(); }

 private:
  net::Listener& owner_;
};

}  // namespace

std::vector<std::unique_ptr<net::Listener>> LendListeners(const NodeOptions& options) {
  std::vector<std::unique_ptr<net::Listener>> lent;
  lent.reserve(options.listeners.size());
  for (const auto& listener : options.listeners)
    lent.push_back(std::make_unique<LentListener>(*listener));
  return lent;
}

std::vector<std::string> UnansweredSeeds(const NodeContext& context, const Transport& transport,
                                         const std::vector<std::string>& seeds) {
  std::vector<std::string> sentences;
  for (const std::string& seed : seeds) {
    const std::string why = seed != context.addresses.peer ? transport.WhyUnanswered(seed) : "";
    if (!why.empty()) sentences.push_back(fmt::format("It waits for {}: {}.", seed, why));
  }
  return sentences;
}

bool MayJoinWith(const Transport& transport, const std::vector<std::string>& seeds, NodeId peer) {
  return seeds.empty() || transport.IsAtTarget(peer);
}

std::string DescribeUnlistedPeer(const PeerIdentity& peer) {
  const ClusterId cluster = peer.group.cluster;
  return fmt::format(
      "It ignores the node at {}{}, because no address of cluster-peers has led to that node.",
      peer.address, cluster != 0 ? " of the cluster " + IdText(cluster) : "");
}

Status Lobby::Open(ClusterId cluster, std::uint32_t version) {
  service::Service& service = context_.service;
  cluster_ = cluster;
  const PeerIdentity self{
      {cluster}, context_.id, context_.process, context_.addresses.peer, context_.version};
  ASSIGN_OR_RETURN(transport_, Transport::Start(context_.network, LendListeners(options_), self,
                                                options_.security, service.environment.Seed(),
                                                service.logger, *this));
  transport_->SetClusterVersion(version);
  std::vector<Transport::Target> targets;
  for (const std::string& seed : options_.peers) {
    if (seed != self.address) targets.push_back({0, seed});
  }
  transport_->SetTargets(std::move(targets));
  return OkStatus();
}

void Lobby::Send(const PeerMessage& message) {
  const std::string bytes = EncodeMessage(message);
  for (const auto& [node, peer] : linked_)
    transport_->Send(node, Transport::Priority::kUrgent, bytes);
}

void Lobby::OnMessage(NodeId from, std::string_view bytes) {
  const std::optional<PeerMessage> message = DecodeMessage(bytes);
  if (!message) {
    return context_.service.logger.Warning("ignoring a malformed message from node " +
                                           IdText(from));
  }
  Peer& peer = linked_[from];
  if (const auto* report = std::get_if<NodeReport>(&*message)) {
    peer.report = *report;
  } else if (const auto* with_health = std::get_if<HealthReport>(&*message)) {
    peer.report = with_health->report;
    peer.report->health = with_health->health;
  } else if (const auto* forming = std::get_if<FormingState>(&*message)) {
    peer.forming = *forming;
  } else if (const auto* rejoin = std::get_if<RejoinReply>(&*message)) {
    peer.rejoin = *rejoin;
  }
}

void Lobby::Log(const std::vector<std::string>& reasons) {
  if (reasons == logged_ || context_.Now() < log_again_at_) return;
  logged_ = reasons;
  log_again_at_ = context_.Now() + 5 * kSecond;
  std::string line;
  for (const std::string& reason : reasons)
    line.append(line.empty() ? "" : " ").append(EscapeBytes(reason, 1000));
  context_.service.logger.Warning(line);
}

Status Lobby::Wait(Condition condition, std::vector<std::string> reasons) {
  SharedState& shared = context_.shared;
  for (const auto& [node, peer] : linked_) {
    if (!peers_.contains(node)) reasons.push_back(DescribeUnlistedPeer(peer.identity));
  }
  Log(reasons);
  status_.SetCondition(condition, false);
  ClusterStatus status;
  status.cluster = cluster_;
  status.self = context_.id;
  status.problems = std::move(reasons);
  status.in_lobby = true;
  status_.Publish(std::move(status));

  for (auto& [node, peer] : linked_) peer.rejoin.reset();
  const std::uint64_t deadline = context_.Now() + kLobbyRoundNanos;
  for (std::uint64_t now = context_.Now(); now < deadline && !shared.stopping; now = context_.Now())
    transport_->Poll(deadline - now);
  peers_.clear();
  for (auto& [node, peer] : linked_) {
    // A peer's cluster changes when it joins one.
    if (const PeerIdentity* const identity = transport_->IdentityOf(node))
      peer.identity = *identity;
    if (cluster_ != 0 || MayJoinWith(*transport_, options_.peers, node)) peers_.emplace(node, peer);
  }

  const LoopInput input = shared.loop_inbox.Take();
  for (const AdminCall& call : input.calls)
    call.finish(service::TryAgain("this node is not a working member of a cluster; ask a member"));
  shared.sequencer_inbox.Post([](SequencerInput& sequencer) { sequencer.timer = true; });
  if (shared.stopping || shared.failed) return Error(Code::kShutDown, "the node is stopping");
  return OkStatus();
}

}  // namespace beachdb::cluster
