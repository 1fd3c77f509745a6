#include "peers/link_thread.h"

#include <utility>

#include "base/try.h"

namespace beachdb::cluster::peers {

LinkThread::~LinkThread() {
  stopping_ = true;
  keeper_.Wake();
  thread_.reset();
}

Status LinkThread::Start(net::Network& network) {
  ASSIGN_OR_RETURN(owner_poller_, network.NewPoller());
  ASSIGN_OR_RETURN(thread_, network.Start("beachd-links", [this] { Run(); }));
  return OkStatus();
}

void LinkThread::Run() {
  constexpr std::uint64_t kSlackNanos = 100'000'000;
  while (!stopping_) {
    keeper_.Poll(*this, UINT64_MAX, kSlackNanos);
    if (std::exchange(has_posted_, false)) WakeOwner();
  }
}

void LinkThread::Post(Event event, std::size_t bytes) {
  has_posted_ = true;
  MutexLock lock(mu_);
  events_.push_back(std::move(event));
  backlog_bytes_ += sizeof(Event) + bytes;
}

void LinkThread::OnLinkUp(const PeerIdentity& peer, std::weak_ptr<Link> link) {
  overflowed_.erase(peer.node);
  Post({peer.node, LinkUp{peer, std::move(link)}}, 0);
}

void LinkThread::OnLinkDown(NodeId peer) {
  overflowed_.erase(peer);
  Post({peer, LinkDown()}, 0);
}

void LinkThread::OnMessage(NodeId from, std::string_view message) {
  if (overflowed_.contains(from)) return;
  if (backlog_bytes_ < kBacklogBytesMax) return Post({from, std::string(message)}, message.size());
  overflowed_.insert(from);
  Post({from, Overflow()}, 0);
}

void LinkThread::OnChannel(std::unique_ptr<Channel> channel) {
  constexpr std::size_t kChannelsMax = 32;  // Each one holds file descriptors.
  const NodeId from = channel->peer().node;
  if (backlog_bytes_ < kBacklogBytesMax)
    Post({from, std::move(channel)}, kBacklogBytesMax / kChannelsMax);
}

void LinkThread::Deliver(Owner& owner, std::uint64_t nanos) {
  if (nanos > 0) owner_poller_->AwaitWake(nanos);
  std::vector<Event> events;
  {
    MutexLock lock(mu_);
    events.swap(events_);
    backlog_bytes_ = 0;
  }
  for (auto& [node, what] : events) {
    if (const auto* message = std::get_if<std::string>(&what)) {
      owner.OnMessage(node, *message);
    } else if (const auto* up = std::get_if<LinkUp>(&what)) {
      owner.OnLinkUp(up->peer, up->link);
    } else if (auto* channel = std::get_if<std::unique_ptr<Channel>>(&what)) {
      owner.OnChannel(std::move(*channel));
    } else if (std::holds_alternative<LinkDown>(what)) {
      owner.OnLinkDown(node);
    } else {
      owner.OnOverflow(node);
    }
  }
}

}  // namespace beachdb::cluster::peers
