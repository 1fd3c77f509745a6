// A thread that reads side connections (see side_connections.h), and completes the writes that
// their sockets did not take at once. It has no timers. Thread safety: thread-safe after Start.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "net/network.h"
#include "peers/flows.h"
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

}  // namespace beachdb::cluster::peers
