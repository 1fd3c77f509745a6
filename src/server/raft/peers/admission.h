// Runs the handshakes of a transport's incoming and outgoing connections, and decides which of them
// become links, side connections or channels.
//
// Two nodes may dial each other at the same time, and a node may dial while its peer still holds a
// dead link. Two rules make both cases end with one new link:
//   1. The node with the higher ID has at most one unanswered acceptance for each peer process. The
//      acceptance states whether the node has a link to that process.
//   2. The arbiter declines if both nodes have a link, and accepts otherwise.
//
// Thread safety: none. No call blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/connector.h"
#include "peers/handshake.h"
#include "peers/link.h"
#include "peers/peer_identity.h"
#include "peers/problem_log.h"
#include "peers/side_connections.h"
#include "peers/targets.h"

namespace beachdb::cluster::peers {

// Returns the reason that a banned node gets for its refusal.
Error BanError(NodeId node);

// Returns the reason for refusing `peer`, which can send only clear text.
Error ClearTextError(const PeerIdentity& peer);

struct Admitted {
  std::unique_ptr<Handshake> handshake = {};
  Connector::Request request = {};  // if this node has dialled
};

class Admission {
 public:
  // The limit on handshakes other than this node's open attempts.
  static constexpr std::size_t kIncomingMax = 128;

  // `self` always holds this node's current cluster. All references must outlive the object.
  Admission(net::Poller& poller, const PeerIdentity& self, const PeerSecurity& security,
            const Links& links, Targets& targets, SideConnections& sides, ProblemLog& problems)
      : poller_(poller),
        self_(self),
        security_(security),
        links_(links),
        targets_(targets),
        sides_(sides),
        problems_(problems) {}

  // Takes over a listener. Listeners and handshakes use poller tags that this class assigns.
  Status Listen(std::unique_ptr<net::Listener> listener);
  // Starts the handshake of an attempt, or records the attempt's other outcome.
  void OnConnected(Connector::Outcome outcome, Instant now);
  // Serves the listener or handshake with `tag`, if it still exists. Returns the handshake if it
  // has succeeded, and the caller must then install its link before the next call.
  Admitted OnReady(std::uint64_t tag, Instant now);
  // Ends handshakes that take too long, and resumes listeners that have failed.
  void CheckTimers(Instant now);
  // Refuses these nodes, also in the handshakes that have already begun.
  void Ban(std::vector<NodeId> nodes) { banned_ = std::move(nodes); }
  // Refuses connections without TLS, also in the handshakes that have already begun.
  void RequireTls() { requires_tls_ = true; }
  // These two functions work like those of Transport.
  void RefuseAll(std::string reason) { refusal_ = std::move(reason); }
  const std::optional<PeerIdentity>& foreign_caller() const { return foreign_caller_; }

 private:
  struct Port {
    std::unique_ptr<net::Listener> listener;
    bool is_paused = false;
  };
  struct Pending {
    std::unique_ptr<Handshake> handshake;
    std::string host;                 // the remote host
    std::uint64_t started_at;         // polled time
    Connector::Request request = {};  // Its ID is the number of a target, or 0.
    bool is_reported = false;

    bool is_open_attempt() const { return handshake->is_dialler() && !is_reported; }
  };

  void AcceptFrom(std::uint64_t tag, Port& port, Instant now);
  void OnDialFailed(const Connector::Request& request, const std::string& reason);
  void EvictOne();
  Status CheckPeer(const Handshake& handshake, Instant now) const;
  void Decide(Pending& pending, Instant now);
  // Reports a failure, and then either removes a closed handshake or updates the poller.
  void Settle(std::uint64_t tag);
  void ReportFailure(Pending& pending);

  net::Poller& poller_;
  const PeerIdentity& self_;
  const PeerSecurity& security_;
  const Links& links_;
  Targets& targets_;
  SideConnections& sides_;
  ProblemLog& problems_;
  std::map<std::uint64_t, Port> ports_;
  std::map<std::uint64_t, Pending> pending_;  // by tag, and thus by age
  std::uint64_t last_tag_ = 0;
  std::vector<NodeId> banned_;
  bool requires_tls_ = false;
  std::string refusal_;
  std::optional<PeerIdentity> foreign_caller_;
};

}  // namespace beachdb::cluster::peers
