// Gives a link further connections for its flows, so that no single socket, mutex or thread limits
// the traffic between two large nodes.
//
//   1. The handshake of the link fixes the number of its side connections. Messages for them wait
//      until they are open, so a flow never changes its connection.
//   2. A node that needs them sends a Spread frame on the link, and its peer answers with one.
//   3. The link's dialler opens them when it gets that frame, because the peer then has the link.
//   4. The failure of any connection ends the link.
//
// Thread safety: only the thread that polls the links calls the functions.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "net/network.h"
#include "peers/connector.h"
#include "peers/flows.h"
#include "peers/handshake.h"
#include "peers/link.h"

namespace beachdb::cluster::peers {

// A side connection, which its reader shares with the thread that keeps the links.
class Side {
 public:
  explicit Side(std::shared_ptr<Link> link) : link_(std::move(link)) {}

  Link& link() const { return *link_; }
  // Passes the messages that have arrived to `flows`.
  void Read(FlowHandler& flows, std::size_t reader) EXCLUDES(read_mu_);
  // Returns whether bytes have arrived since the last call. A slow reader does not count as
  // silence.
  bool TakeHeard() { return is_reading_ || has_heard_.exchange(false); }
  // Closes the connection, and waits until none of its messages is being delivered.
  void Retire() EXCLUDES(read_mu_);

 private:
  const std::shared_ptr<Link> link_;
  Mutex read_mu_;
  std::atomic<bool> is_reading_{false};
  std::atomic<bool> has_heard_{true};
};

// A thread that reads side connections, and completes the writes that their sockets did not take at
// once. It has no timers. Thread safety: thread-safe after Start.
class SideReader {
 public:
  // The reader wakes `keeper` whenever one of its connections has closed.
  SideReader(FlowHandler& flows, std::size_t number, net::Poller& keeper)
      : flows_(flows), number_(number), keeper_(keeper) {}
  ~SideReader();

  Status Start(net::Network& network);
  // Serves the connection until it closes.
  void Add(std::shared_ptr<Side> side) EXCLUDES(mu_);

 private:
  void Run() EXCLUDES(mu_);
  std::vector<std::shared_ptr<Side>> TakeAdded() EXCLUDES(mu_);

  FlowHandler& flows_;
  const std::size_t number_;
  net::Poller& keeper_;
  std::shared_ptr<net::Poller> poller_;
  std::atomic<bool> stopping_{false};
  Mutex mu_;
  std::vector<std::shared_ptr<Side>> added_ GUARDED_BY(mu_);
  std::unique_ptr<net::Thread> thread_;
};

class SideConnections {
 public:
  enum class State : std::uint8_t {
    kSettled,  // The link's first connection shows whether the link is open.
    kEnding,   // A connection has ended, but the peer's last messages may arrive on the others.
  };

  // `keeper` is the poller of the calling thread. All references must outlive the object.
  SideConnections(net::Network& network, net::Poller& keeper, const PeerIdentity& self,
                  FlowOptions flows);

  std::uint8_t offered() const { return flows_.sides; }
  // Asks for the side connections of all present and future links.
  void Enable() { is_enabled_ = true; }

  // Notes a new link, and returns all its connections. `request` is the attempt that has made the
  // link, if this node has dialled.
  FlowHandler::Senders Add(const std::shared_ptr<Link>& link, const Handshake& handshake,
                           const Connector::Request& request, Instant now);
  // Closes the side connections to `node`. They deliver no message after this call.
  void Remove(NodeId node);

  // Performs steps 2 and 3.
  void Dial(Connector& connector, Instant now);
  // Closes the link that this node has dialled under `number`, if it still exists.
  void OnDialFailed(std::uint64_t number, const std::string& reason);
  // Passes a side connection to a reader, or closes it if its link has ended.
  Status Install(const Handshake& handshake, std::unique_ptr<FrameStream> frames);
  void CheckTimers(Instant now);
  // Performs step 4 for the link to `node`.
  State Settle(NodeId node, Instant now);

 private:
  struct Bundle {
    std::shared_ptr<Link> link;
    std::uint64_t number = 0;  // the dialler's number for the link
    bool is_dialler = false;
    std::optional<Connector::Request> to_dial = {};  // is reset in step 3
    std::vector<std::shared_ptr<Side>> sides = {};
    std::optional<std::uint64_t> asked_at = {};   // the polled time of step 2
    std::optional<std::uint64_t> failed_at = {};  // polled time
  };

  Status StartReaders();

  net::Network& network_;
  net::Poller& keeper_;
  const PeerIdentity& self_;
  const FlowOptions flows_;
  bool is_enabled_ = false;
  std::uint64_t last_tag_ = 0;
  std::map<NodeId, Bundle> bundles_;  // has only the links with side connections
  std::vector<std::unique_ptr<SideReader>> readers_;
};

}  // namespace beachdb::cluster::peers
