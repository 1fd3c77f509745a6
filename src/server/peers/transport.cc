#include "peers/transport.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "peers/admission.h"
#include "peers/connector.h"
#include "peers/link.h"
#include "peers/problem_log.h"
#include "peers/targets.h"
#include "peers/wire.h"

namespace beachdb::cluster {
namespace {

class PollingTransport final : public Transport {
 public:
  PollingTransport(net::Network& network, std::shared_ptr<net::Poller> poller, PeerIdentity self,
                   PeerSecurity security, std::uint64_t seed, const Logger& logger,
                   PeerHandler& handler)
      : network_(network),
        logger_(logger),
        handler_(handler),
        poller_(std::move(poller)),
        self_(std::move(self)),
        security_(std::move(security)),
        now_{.real = network.clock().MonotonicNanos()},
        problems_(logger, network.clock()),
        connector_(network, poller_),
        targets_(self_, links_, problems_, seed),
        admission_(*poller_, self_, security_, links_, targets_, problems_) {}

  peers::Admission& admission() { return admission_; }

  void JoinCluster(ClusterId cluster) override {
    if (cluster == self_.group.cluster) return;
    CHECK(self_.group.cluster == 0);
    self_.group.cluster = cluster;
    for (const auto& [node, link] : links_) link->AnnounceCluster();
  }

  void SetTargets(std::vector<Target> targets) override { targets_.Set(std::move(targets)); }

  void Ban(std::vector<NodeId> nodes) override {
    for (const NodeId node : nodes) {
      if (peers::Link* const link = LinkTo(node)) link->Close(peers::BanError(node));
    }
    admission_.Ban(std::move(nodes));
  }

  const PeerIdentity* IdentityOf(NodeId peer) const override {
    const peers::Link* const link = LinkTo(peer);
    return link != nullptr ? &link->peer() : nullptr;
  }

  std::string ErrorOf(const std::string& address) const override {
    return targets_.ErrorOf(address);
  }

  bool HasTried(const std::string& address) const override { return targets_.HasTried(address); }

  std::string WhyUnanswered(const std::string& address) const override {
    return targets_.WhyUnanswered(address);
  }

  bool IsAtTarget(NodeId peer) const override { return targets_.IsAtTarget(peer); }

  std::size_t Queued(NodeId peer) const override {
    const peers::Link* const link = LinkTo(peer);
    return link != nullptr ? link->queued() : 0;
  }

  bool Send(NodeId to, Priority priority, std::string message) override {
    CHECK(message.size() <= kMessageMax);
    peers::Link* const link = LinkTo(to);
    if (link == nullptr) return false;
    link->Send(priority, std::move(message));
    return link->is_open();
  }

  void Flush() override {
    for (const auto& [node, link] : links_) link->Flush(*poller_);
  }

  void Poll(std::uint64_t nanos) override {
    ReadClock(0);
    Flush();
    // The owner may have to act on a lost link, so it is not kept waiting.
    if (RemoveClosedLinks()) nanos = 0;
    const std::uint64_t due_at = std::min(timers_due_at_, targets_.Dial(connector_, now_.real));
    nanos = std::min(nanos, due_at - std::min(due_at, now_.real));
    const auto ready = poller_->Wait(nanos);
    ReadClock(nanos);
    for (const net::Poller::Ready& one : ready) Serve(one);
    for (auto& outcome : connector_.TakeOutcomes())
      admission_.OnConnected(std::move(outcome), now_);
    if (now_.real >= timers_due_at_) {
      timers_due_at_ = now_.real + kTimerNanos;
      admission_.CheckTimers(now_);
      for (const auto& [node, link] : links_) link->CheckTimers(now_);
    }
    RemoveClosedLinks();
  }

  void Wake() override { poller_->Wake(); }

 private:
  static constexpr std::uint64_t kTimerNanos = 100'000'000;
  // A gap between two calls of Poll counts as polled time only up to this length. Short gaps must
  // count, or a busy owner that never waits would never notice a silent peer.
  static constexpr std::uint64_t kGapNanosMax = 100'000'000;

  peers::Link* LinkTo(NodeId node) const { return peers::FindOpen(links_, node); }

  void ReadClock(std::uint64_t waited_nanos) {
    const std::uint64_t real = network_.clock().MonotonicNanos();
    now_.polled += std::min(real - now_.real, waited_nanos + kGapNanosMax);
    now_.real = real;
  }

  void Serve(const net::Poller::Ready& ready) {
    for (const auto& [node, link] : links_) {
      if (link->tag() != ready.tag) continue;
      // A link that is only writable is served by the next Flush.
      if (ready.readable) link->Receive(handler_, now_);
      return;
    }
    const std::unique_ptr<peers::Handshake> handshake = admission_.OnReady(ready.tag, now_);
    if (handshake == nullptr) return;
    if (handshake->purpose() == peers::Purpose::kLink) {
      InstallLink(*handshake, ready.tag);
    } else if (const Status status = HandOverChannel(*handshake, ready.tag); !status.ok()) {
      problems_.Report(fmt::format("cannot accept a channel from {}: {}", handshake->peer().address,
                                   status.error().message()));
    }
  }

  void InstallLink(peers::Handshake& handshake, std::uint64_t tag) {
    const PeerIdentity& peer = handshake.peer();
    const peers::Link::Options options{.tag = tag, .uses_tls = security_.tls_server.has_value()};
    std::unique_ptr<peers::Link>& link = links_[peer.node];
    link = std::make_unique<peers::Link>(handshake.TakeStream(), self_, peer, options, now_);
    // This node may have joined its cluster after it sent its hello.
    if (self_.group.cluster != 0) link->AnnounceCluster();
    targets_.OnLinkUp(peer);
    logger_.Info(fmt::format("linked to node {} at {}", IdText(peer.node), peer.address));
    handler_.OnLinkUp(peer);
    link->Deliver(handler_);
  }

  Status HandOverChannel(peers::Handshake& handshake, std::uint64_t tag) {
    std::unique_ptr<peers::FrameStream> frames = handshake.TakeStream();
    RETURN_IF_ERROR(frames->Watch(*poller_, tag, {}));
    ASSIGN_OR_RETURN(auto channel,
                     peers::NewChannel(network_, std::move(frames), handshake.peer()));
    handler_.OnChannel(std::move(channel));
    return OkStatus();
  }

  // Returns whether there was a closed link.
  bool RemoveClosedLinks() {
    const std::size_t before = links_.size();
    for (auto next = links_.begin(); next != links_.end();) {
      const NodeId node = next->first;
      const peers::Link& link = *next->second;
      if (link.is_open()) {
        ++next;
        continue;
      }
      logger_.Info(fmt::format("lost the link to node {} at {}: {}", IdText(node),
                               link.peer().address, link.status().error().message()));
      targets_.OnLinkDown(node, link.AgeAt(now_));
      next = links_.erase(next);
      handler_.OnLinkDown(node);
    }
    return links_.size() < before;
  }

  net::Network& network_;
  const Logger& logger_;
  PeerHandler& handler_;
  const std::shared_ptr<net::Poller> poller_;
  PeerIdentity self_;
  const PeerSecurity security_;
  peers::Instant now_;
  std::uint64_t timers_due_at_ = 0;  // real time
  // Only Poll adds and removes links, so the handler's calls cannot invalidate an iterator.
  peers::Links links_;
  peers::ProblemLog problems_;
  peers::Connector connector_;
  peers::Targets targets_;
  peers::Admission admission_;
};

}  // namespace

Result<std::unique_ptr<Transport>> Transport::Start(
    net::Network& network, std::vector<std::unique_ptr<net::Listener>> listeners, PeerIdentity self,
    PeerSecurity security, std::uint64_t seed, const Logger& logger, PeerHandler& handler) {
  RETURN_IF_ERROR(peers::ValidateIdentity(self));
  if (security.tls_server.has_value() != security.tls_client.has_value()) {
    return Error(Code::kInvalidArgument, "TLS between peers needs a server and a client context");
  }
  ASSIGN_OR_RETURN(auto poller, network.NewPoller());
  auto impl = std::make_unique<PollingTransport>(network, std::move(poller), std::move(self),
                                                 std::move(security), seed, logger, handler);
  for (auto& listener : listeners) RETURN_IF_ERROR(impl->admission().Listen(std::move(listener)));
  return std::unique_ptr<Transport>(std::move(impl));
}

}  // namespace beachdb::cluster
