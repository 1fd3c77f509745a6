#include "peers/link_keeper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::uint64_t kTimerNanos = 100'000'000;
// A gap between two calls of Poll counts as polled time only up to this length. Short gaps must
// count, or a busy owner that never waits would never notice a silent peer.
constexpr std::uint64_t kGapNanosMax = 100'000'000;
constexpr std::size_t kPollingReader = 0;  // the polling thread's number for the FlowHandler

// Passes each message of one link to the flows, or else to the owner.
class MessageSorter final : public MessageHandler {
 public:
  MessageSorter(const Link& link, FlowHandler* flows, MessageHandler& owner)
      : link_(link), flows_(flows), owner_(owner) {}

  void OnMessage(NodeId from, std::string_view message) override {
    if (flows_ == nullptr || !flows_->TakeMessage(kPollingReader, link_.peer(), message))
      owner_.OnMessage(from, message);
  }

 private:
  const Link& link_;
  FlowHandler* const flows_;
  MessageHandler& owner_;
};

}  // namespace

LinkKeeper::LinkKeeper(net::Network& network, std::shared_ptr<net::Poller> poller,
                       PeerIdentity self, PeerSecurity security, std::uint64_t seed,
                       const Logger& logger, FlowOptions flows)
    : network_(network),
      logger_(logger),
      flows_(flows.handler),
      poller_(std::move(poller)),
      self_(std::move(self)),
      security_(std::move(security)),
      now_{.real = network.clock().MonotonicNanos()},
      problems_(logger, network.clock()),
      connector_(network, poller_),
      sides_(network, *poller_, self_, flows),
      targets_(self_, links_, problems_, seed),
      admission_(*poller_, self_, security_, links_, targets_, sides_, problems_) {}

LinkKeeper::~LinkKeeper() {
  for (const auto& [node, link] : links_) {
    Retire(*link);
    if (flows_ != nullptr) flows_->OnLinkDown(node);
  }
}

Status LinkKeeper::Listen(std::unique_ptr<net::Listener> listener) {
  MutexLock lock(mu_);
  return admission_.Listen(std::move(listener));
}

void LinkKeeper::JoinCluster(ClusterId cluster) {
  if (cluster == self_.group.cluster) return;
  CHECK(self_.group.cluster == 0);
  self_.group.cluster = cluster;
  for (const auto& [node, link] : links_) link->AnnounceCluster();
}

void LinkKeeper::Ban(std::vector<NodeId> nodes) {
  MutexLock lock(mu_);
  for (const NodeId node : nodes) {
    if (Link* const link = FindOpen(links_, node)) link->Close(BanError(node));
  }
  admission_.Ban(std::move(nodes));
}

void LinkKeeper::SetClusterVersion(std::uint32_t version) {
  if (version < kEncryptionVersion || security_.secret.empty()) return;
  MutexLock lock(mu_);
  for (const auto& [node, link] : links_) {
    if (!link->options().uses_tls) link->Close(ClearTextError(link->peer()));
  }
  admission_.RequireTls();
}

void LinkKeeper::RefuseAll(std::string reason) {
  MutexLock lock(mu_);
  admission_.RefuseAll(std::move(reason));
}

std::optional<PeerIdentity> LinkKeeper::ForeignCaller() const {
  MutexLock lock(mu_);
  return admission_.foreign_caller();
}

void LinkKeeper::SetTargets(std::vector<Transport::Target> targets) {
  MutexLock lock(mu_);
  targets_.Set(std::move(targets));
}

void LinkKeeper::Flush() {
  for (const auto& [node, link] : links_) link->FlushAndWatch(*poller_);
}

void LinkKeeper::Poll(LinkHandler& handler, std::uint64_t nanos, std::uint64_t slack_nanos) {
  ReadClock(0);
  for (const auto& [node, link] : links_) {
    if (link->needs_poller()) link->FlushAndWatch(*poller_);
  }
  // The owner may have to act on a lost link, so it is not kept waiting.
  if (RemoveClosedLinks(handler)) nanos = 0;
  const std::uint64_t due_at = std::min(timers_due_at_ + slack_nanos, Dial());
  nanos = std::min(nanos, due_at - std::min(due_at, now_.real));
  const auto ready = poller_->Wait(nanos);
  ReadClock(nanos);
  for (const net::Poller::Ready& one : ready) {
    Link* const link = LinkWith(one.tag);
    if (link == nullptr) {
      ServeHandshake(handler, one.tag);
    } else if (one.readable) {  // The next call serves a link that is only writable.
      MessageSorter sorter(*link, flows_, handler);
      if (link->Receive(sorter)) link->NoteHeard(now_);
    }
  }
  if (flows_ != nullptr) flows_->EndRead(kPollingReader);
  for (Connector::Outcome& outcome : connector_.TakeOutcomes()) {
    MutexLock lock(mu_);
    admission_.OnConnected(std::move(outcome), now_);
  }
  if (now_.real >= timers_due_at_) CheckTimers();
  RemoveClosedLinks(handler);
}

void LinkKeeper::ReadClock(std::uint64_t waited_nanos) {
  const std::uint64_t real = network_.clock().MonotonicNanos();
  now_.polled += std::min(real - now_.real, waited_nanos + kGapNanosMax);
  now_.real = real;
}

std::uint64_t LinkKeeper::Dial() {
  sides_.Dial(connector_, now_);
  MutexLock lock(mu_);
  return targets_.Dial(connector_, now_.real);
}

Link* LinkKeeper::LinkWith(std::uint64_t tag) const {
  for (const auto& [node, link] : links_) {
    if (link->options().tag == tag) return link.get();
  }
  return nullptr;
}

// The mutex is held from the admission until the link is in the map, so that no ban misses it.
void LinkKeeper::ServeHandshake(LinkHandler& handler, std::uint64_t tag) {
  MutexLock lock(mu_);
  const Admitted admitted = admission_.OnReady(tag, now_);
  Handshake* const handshake = admitted.handshake.get();
  if (handshake == nullptr) return;
  if (handshake->purpose() == Purpose::kLink) return InstallLink(handler, admitted, tag);
  if (const Status status = HandOver(handler, *handshake, tag); !status.ok()) {
    problems_.Report(fmt::format("cannot use a connection with {}: {}", handshake->peer().address,
                                 status.error().message()));
  }
}

void LinkKeeper::InstallLink(LinkHandler& handler, const Admitted& admitted, std::uint64_t tag) {
  Handshake& handshake = *admitted.handshake;
  const PeerIdentity& peer = handshake.peer();
  const Link::Options options{.tag = tag, .uses_tls = handshake.uses_tls()};
  const auto link = std::make_shared<Link>(handshake.TakeStream(), self_, peer, options, now_);
  link->SetPoller(poller_);
  const std::shared_ptr<Link> old = std::exchange(links_[peer.node], link);
  // This node may have joined its cluster after it sent its hello.
  if (self_.group.cluster != 0) link->AnnounceCluster();
  targets_.OnLinkUp(peer);

  MutexUnlock unlock(mu_);
  if (old != nullptr) Retire(*old);
  logger_.Info(fmt::format("linked to node {} at {}", IdText(peer.node), peer.address));
  if (flows_ != nullptr) {
    flows_->EndRead(kPollingReader);
    flows_->OnLinkUp(peer, sides_.Add(link, handshake, admitted.request, now_));
  }
  handler.OnLinkUp(peer, link);
  MessageSorter sorter(*link, flows_, handler);
  link->Deliver(sorter);
}

Status LinkKeeper::HandOver(LinkHandler& handler, Handshake& handshake, std::uint64_t tag) {
  MutexUnlock unlock(mu_);
  std::unique_ptr<FrameStream> frames = handshake.TakeStream();
  RETURN_IF_ERROR(frames->Watch(*poller_, tag, {}));
  if (handshake.purpose() == Purpose::kSide) return sides_.Install(handshake, std::move(frames));
  ASSIGN_OR_RETURN(auto channel, NewChannel(network_, std::move(frames), handshake.peer()));
  if (flows_ != nullptr) flows_->OfferChannel(channel);
  if (channel != nullptr) handler.OnChannel(std::move(channel));
  return OkStatus();
}

void LinkKeeper::CheckTimers() {
  timers_due_at_ = now_.real + kTimerNanos;
  for (const auto& [node, link] : links_) link->CheckTimers(now_);
  sides_.CheckTimers(now_);
  MutexLock lock(mu_);
  admission_.CheckTimers(now_);
}

void LinkKeeper::Retire(Link& link) {
  link.Close(Error(Code::kShutDown, "the link is no longer used"));
  link.FlushAndWatch(*poller_);
  sides_.Remove(link.peer().node);
}

bool LinkKeeper::RemoveClosedLinks(LinkHandler& handler) {
  const std::size_t before = links_.size();
  for (auto next = links_.begin(); next != links_.end();) {
    const NodeId node = next->first;
    if (sides_.Settle(node, now_) == SideConnections::State::kEnding || next->second->is_open()) {
      ++next;
      continue;
    }
    const std::shared_ptr<Link> link = next->second;
    Retire(*link);
    logger_.Info(fmt::format("lost the link to node {} at {}: {}", IdText(node),
                             link->peer().address, link->status().error().message()));
    {
      MutexLock lock(mu_);
      targets_.OnLinkDown(node, link->AgeAt(now_));
      next = links_.erase(next);
    }
    if (flows_ != nullptr) flows_->OnLinkDown(node);
    handler.OnLinkDown(node);
  }
  return links_.size() < before;
}

}  // namespace beachdb::cluster::peers
