#include "peers/transport.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "peers/link_keeper.h"
#include "peers/link_thread.h"
#include "peers/wire.h"

namespace beachdb::cluster {
namespace {

// Shows the owner the links as of the latest event that it has got. It therefore never sends on a
// link that it has not been told about, even if another thread makes the links.
class OwnedTransport final : public Transport, private peers::LinkThread::Owner {
 public:
  OwnedTransport(net::Network& network, std::unique_ptr<peers::LinkKeeper> keeper,
                 PeerHandler& handler)
      : network_(network), handler_(handler), keeper_(std::move(keeper)), thread_(*keeper_) {}

  Status StartThreads() override {
    if (has_thread_) return OkStatus();
    keeper_->OpenSideConnections();
    RETURN_IF_ERROR(thread_.Start(network_));
    has_thread_ = true;
    thread_.WakeOwner();  // The new thread may have consumed a call of Wake.
    return OkStatus();
  }

  void JoinCluster(ClusterId cluster) override {
    CHECK(!has_thread_);
    keeper_->JoinCluster(cluster);
  }

  void SetTargets(std::vector<Target> targets) override {
    keeper_->SetTargets(std::move(targets));
    if (has_thread_) keeper_->Wake();
  }

  void Ban(std::vector<NodeId> nodes) override { keeper_->Ban(banned_ = std::move(nodes)); }

  void SetClusterVersion(std::uint32_t version) override {
    if (version > cluster_version_) keeper_->SetClusterVersion(cluster_version_ = version);
  }

  void RefuseAll(std::string reason) override { keeper_->RefuseAll(std::move(reason)); }

  std::optional<PeerIdentity> ForeignCaller() const override { return keeper_->ForeignCaller(); }

  const PeerIdentity* IdentityOf(NodeId peer) const override {
    const std::shared_ptr<peers::Link> link = LinkTo(peer);
    if (link == nullptr) return nullptr;
    PeerIdentity& identity = known_.at(peer).identity;
    identity.group.cluster = link->peer_cluster();
    return &identity;
  }

  std::string ErrorOf(const std::string& address) const override {
    return keeper_->AskTargets(&peers::Targets::ErrorOf, address);
  }

  bool HasTried(const std::string& address) const override {
    return keeper_->AskTargets(&peers::Targets::HasTried, address);
  }

  std::string WhyUnanswered(const std::string& address) const override {
    return keeper_->AskTargets(&peers::Targets::WhyUnanswered, address);
  }

  bool IsAtTarget(NodeId peer) const override {
    return keeper_->AskTargets(&peers::Targets::IsAtTarget, peer);
  }

  std::size_t Queued(NodeId peer) const override {
    const std::shared_ptr<peers::Link> link = LinkTo(peer);
    return link != nullptr ? link->QueuedForOwner() : 0;
  }

  bool Send(NodeId to, Priority priority, std::string message) override {
    const std::shared_ptr<peers::Link> link = LinkTo(to);
    return link != nullptr && link->Send({.priority = priority, .head = std::move(message)});
  }

  void Flush() override {
    if (!has_thread_) return keeper_->Flush();
    for (const auto& [node, known] : known_) {
      if (const std::shared_ptr<peers::Link> link = known.link.lock()) link->Flush();
    }
  }

  void Poll(std::uint64_t nanos) override {
    Flush();
    has_thread_ ? thread_.Deliver(*this, nanos) : keeper_->Poll(*this, nanos, 0);
  }

  void Wake() override { has_thread_ ? thread_.WakeOwner() : keeper_->Wake(); }

 private:
  struct KnownLink {
    mutable PeerIdentity identity;
    std::weak_ptr<peers::Link> link;
  };

  std::shared_ptr<peers::Link> LinkTo(NodeId node) const {
    const auto known = known_.find(node);
    if (known == known_.end()) return nullptr;
    std::shared_ptr<peers::Link> link = known->second.link.lock();
    if (link != nullptr && !link->is_open()) link.reset();
    return link;
  }

  void OnLinkUp(const PeerIdentity& peer, std::weak_ptr<peers::Link> link) override {
    known_[peer.node] = {peer, std::move(link)};
    handler_.OnLinkUp(peer);
  }

  void OnLinkDown(NodeId peer) override {
    known_.erase(peer);
    handler_.OnLinkDown(peer);
  }

  // The thread may have read the message before the ban.
  void OnMessage(NodeId from, std::string_view message) override {
    if (std::ranges::count(banned_, from) == 0) handler_.OnMessage(from, message);
  }

  void OnChannel(std::unique_ptr<Channel> channel) override {
    handler_.OnChannel(std::move(channel));
  }

  void OnOverflow(NodeId peer) override {
    if (const std::shared_ptr<peers::Link> link = LinkTo(peer))
      link->Close(Error(Code::kIoError, "this node was stalled, and has dropped messages"));
  }

  net::Network& network_;
  PeerHandler& handler_;
  std::map<NodeId, KnownLink> known_;
  std::vector<NodeId> banned_;
  std::uint32_t cluster_version_ = 0;
  const std::unique_ptr<peers::LinkKeeper> keeper_;
  peers::LinkThread thread_;
  std::atomic<bool> has_thread_{false};
};

}  // namespace

Result<std::unique_ptr<Transport>> Transport::Start(
    net::Network& network, std::vector<std::unique_ptr<net::Listener>> listeners, PeerIdentity self,
    PeerSecurity security, std::uint64_t seed, const Logger& logger, PeerHandler& handler,
    FlowOptions flows) {
  RETURN_IF_ERROR(peers::ValidateIdentity(self));
  if (security.tls_server.has_value() != security.tls_client.has_value()) {
    return Error(Code::kInvalidArgument, "TLS between peers needs a server and a client context");
  }
  ASSIGN_OR_RETURN(auto poller, network.NewPoller());
  auto keeper = std::make_unique<peers::LinkKeeper>(network, std::move(poller), std::move(self),
                                                    std::move(security), seed, logger, flows);
  for (auto& listener : listeners) RETURN_IF_ERROR(keeper->Listen(std::move(listener)));
  return std::unique_ptr<Transport>(
      std::make_unique<OwnedTransport>(network, std::move(keeper), handler));
}

}  // namespace beachdb::cluster
