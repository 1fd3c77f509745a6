// Polls the links in place of the transport's owner, and keeps the owner's events until it asks for
// them. The flows thus continue while the owner is stalled.
//
// Thread safety: only the owner calls the functions, except for WakeOwner.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/mutex.h"
#include "net/network.h"
#include "peers/link_keeper.h"

namespace beachdb::cluster::peers {

class LinkThread final : private LinkHandler {
 public:
  // While this many bytes wait for the owner, its further messages and channels are dropped. A link
  // that has lost a message is closed only when the owner returns, so that its flows continue.
  static constexpr std::size_t kBacklogBytesMax = 64u << 20;

  class Owner : public LinkHandler {
   public:
    // Reports that the link has lost a message. The owner must close it.
    virtual void OnOverflow(NodeId peer) = 0;
  };

  explicit LinkThread(LinkKeeper& keeper) : keeper_(keeper) {}
  ~LinkThread() override;

  Status Start(net::Network& network);
  // Waits up to `nanos` for events or for WakeOwner, and passes the events to `owner`.
  void Deliver(Owner& owner, std::uint64_t nanos) EXCLUDES(mu_);
  void WakeOwner() { owner_poller_->Wake(); }

 private:
  struct LinkUp {
    PeerIdentity peer;
    std::weak_ptr<Link> link;
  };
  struct LinkDown {};
  struct Overflow {};
  struct Event {
    NodeId node;
    std::variant<std::string, LinkUp, LinkDown, Overflow, std::unique_ptr<Channel>> what;
  };

  void Run();
  void OnLinkUp(const PeerIdentity& peer, std::weak_ptr<Link> link) override;
  void OnLinkDown(NodeId peer) override;
  void OnMessage(NodeId from, std::string_view message) override;
  void OnChannel(std::unique_ptr<Channel> channel) override;
  void Post(Event event, std::size_t bytes) EXCLUDES(mu_);

  LinkKeeper& keeper_;
  std::unique_ptr<net::Poller> owner_poller_;
  std::atomic<bool> stopping_{false};

  // Only the thread uses these two fields.
  std::set<NodeId> overflowed_;  // the nodes whose current link has lost a message
  bool has_posted_ = false;

  Mutex mu_;
  std::vector<Event> events_ GUARDED_BY(mu_);
  std::atomic<std::size_t> backlog_bytes_{0};  // changes under the mutex
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::cluster::peers
