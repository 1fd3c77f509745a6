// Makes, reads and removes the links of a transport.
//
// Thread safety: one thread at a time polls, and makes all calls that are not marked otherwise.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"
#include "net/network.h"
#include "peers/admission.h"
#include "peers/connector.h"
#include "peers/flows.h"
#include "peers/link.h"
#include "peers/problem_log.h"
#include "peers/side_connections.h"
#include "peers/targets.h"

namespace beachdb::cluster::peers {

// Gets the events that concern the transport's owner, like PeerHandler.
class LinkHandler : public MessageHandler {
 public:
  // The pointer is weak, so that a stalled owner keeps no socket open.
  virtual void OnLinkUp(const PeerIdentity& peer, std::weak_ptr<Link> link) = 0;
  virtual void OnLinkDown(NodeId peer) = 0;
  virtual void OnChannel(std::unique_ptr<Channel> channel) = 0;
};

class LinkKeeper {
 public:
  LinkKeeper(net::Network& network, std::shared_ptr<net::Poller> poller, PeerIdentity self,
             PeerSecurity security, std::uint64_t seed, const Logger& logger, FlowOptions flows);
  ~LinkKeeper();

  Status Listen(std::unique_ptr<net::Listener> listener) EXCLUDES(mu_);
  void JoinCluster(ClusterId cluster);
  void Flush();
  // Works like Transport::Poll, but leaves the flushing to the senders. It waits up to
  // `slack_nanos` beyond its timers, so that regular input saves their wake-ups.
  void Poll(LinkHandler& handler, std::uint64_t nanos, std::uint64_t slack_nanos) EXCLUDES(mu_);
  void OpenSideConnections() { sides_.Enable(); }

  // Any thread may call the remaining functions.
  void Wake() { poller_->Wake(); }
  void Ban(std::vector<NodeId> nodes) EXCLUDES(mu_);
  void SetClusterVersion(std::uint32_t version) EXCLUDES(mu_);
  void RefuseAll(std::string reason) EXCLUDES(mu_);
  std::optional<PeerIdentity> ForeignCaller() const EXCLUDES(mu_);
  void SetTargets(std::vector<Transport::Target> targets) EXCLUDES(mu_);
  // Returns the result of a const function of Targets.
  template <typename Query, typename Argument>
  auto AskTargets(Query query, const Argument& argument) const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return (targets_.*query)(argument);
  }

 private:
  void ReadClock(std::uint64_t waited_nanos);
  // Advances the attempts to connect, and returns when the next one is due.
  std::uint64_t Dial() EXCLUDES(mu_);
  Link* LinkWith(std::uint64_t tag) const;
  void ServeHandshake(LinkHandler& handler, std::uint64_t tag) EXCLUDES(mu_);
  void InstallLink(LinkHandler& handler, const Admitted& admitted, std::uint64_t tag) REQUIRES(mu_);
  Status HandOver(LinkHandler& handler, Handshake& handshake, std::uint64_t tag) REQUIRES(mu_);
  void CheckTimers() EXCLUDES(mu_);
  // Closes the link and stops reading it. Its socket closes when the last sender lets go of it.
  void Retire(Link& link);
  // Returns whether there was a closed link.
  bool RemoveClosedLinks(LinkHandler& handler) EXCLUDES(mu_);

  net::Network& network_;
  const Logger& logger_;
  FlowHandler* const flows_;
  const std::shared_ptr<net::Poller> poller_;
  PeerIdentity self_;
  const PeerSecurity security_;
  Instant now_;
  std::uint64_t timers_due_at_ = 0;  // real time
  ProblemLog problems_;
  Connector connector_;
  SideConnections sides_;

  mutable Mutex mu_;  // is not held while a link is read or a handler runs
  // Only Poll adds and removes links, under the mutex. Its thread therefore needs none to read the
  // map, and a handler's calls cannot invalidate an iterator.
  Links links_;
  Targets targets_ GUARDED_BY(mu_);
  Admission admission_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster::peers
