// Decides when each target is dialled, and remembers how its latest attempt has ended. A target has
// at most one attempt at a time. Attempts are identified by the target's number, and the outcome
// for a target that has been removed is ignored.
//
// A host name without a node ID may stand for several nodes, and may gain addresses at any time.
// Such a target is never satisfied. Its attempts only look up the name, and each IP address becomes
// a target of its own.
//
// Thread safety: none. All times are real times in nanoseconds.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "peers/connector.h"
#include "peers/link.h"
#include "peers/peer_identity.h"
#include "peers/problem_log.h"
#include "peers/transport.h"

namespace beachdb::cluster::peers {

class Targets {
 public:
  // `self` always holds this node's current cluster. All references must outlive the object.
  Targets(const PeerIdentity& self, const Links& links, ProblemLog& problems, std::uint64_t seed)
      : self_(self), links_(links), problems_(problems), random_(seed) {}

  // Replaces the targets. Those that remain keep their state.
  void Set(std::vector<Transport::Target> targets);
  std::string ErrorOf(const std::string& address) const;
  bool HasTried(const std::string& address) const;
  std::string WhyUnanswered(const std::string& address) const;
  bool IsAtTarget(NodeId node) const;

  // Starts the attempts that are due. Returns when the next one is due, or UINT64_MAX.
  std::uint64_t Dial(Connector& connector, std::uint64_t now);
  // Ends an attempt that has failed.
  void OnFailed(std::uint64_t number, const std::string& reason);
  // Ends an attempt that has looked up a name.
  void OnLookedUp(std::uint64_t number, const std::vector<std::string>& ips);
  // Ends an attempt that has found an acceptable node, which may be this process.
  void OnReached(std::uint64_t number, const PeerIdentity& peer);

  void OnLinkUp(const PeerIdentity& peer);
  void OnLinkDown(NodeId node, std::uint64_t link_age);

 private:
  static constexpr std::uint64_t kRetryNanosMin = 50'000'000;

  struct State {
    Transport::Target target;
    std::uint64_t number = 0;
    bool is_name = false;  // The attempts are lookups.
    std::string ip = {};   // one address of the target's name, if a lookup has created this state
    bool was_tried = false;
    NodeId found = 0;  // the node that was last found at the address
    // The process of `found`. The node's next process may run at another address.
    std::uint64_t found_process = 0;
    bool is_dialling = false;
    std::uint64_t due_at = 0;
    std::uint64_t retry_nanos = kRetryNanosMin;
    std::string error = {};
  };

  State* Find(std::uint64_t number);
  static bool IsAddressOf(const State& state, const State& name) {
    return !state.ip.empty() && state.target == name.target;
  }
  static Status StartAttempt(Connector& connector, const State& state);
  std::string ErrorOfName(const State& name) const;
  // A node without a cluster chooses one by its targets, so it dials each of them itself.
  bool TrustsAdvertisedAddresses() const { return self_.group.cluster != 0; }
  // Returns whether the process that was last found at the address is this one or is linked.
  bool IsAnswered(const State& state) const;
  bool IsSatisfied(const State& state) const;
  void SetError(State& state, const std::string& reason);

  const PeerIdentity& self_;
  const Links& links_;
  ProblemLog& problems_;
  Random random_;
  std::vector<State> states_;
  std::uint64_t last_number_ = 0;
};

}  // namespace beachdb::cluster::peers
