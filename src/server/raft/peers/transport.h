// The connections between one node and its peers. Each pair of nodes shares one authenticated
// connection, called a link, which either side may open. A peer is admitted by its cluster ID,
// never by membership, because a lagging node must answer a leader that it does not know yet.
//
// Messages of one priority arrive in order and at most once. Whenever a message may have been lost,
// both nodes get OnLinkUp before any later message of the other node arrives.
//
// Thread safety: one thread, the owner, uses the transport, and no call other than Poll blocks. Any
// thread may call Wake, and may use the links through flows.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "peers/channel.h"
#include "peers/flows.h"
#include "peers/group_links.h"
#include "peers/peer_identity.h"

namespace beachdb::cluster {

class MessageHandler {
 public:
  virtual ~MessageHandler() = default;

  // `message` is valid only during the call.
  virtual void OnMessage(NodeId from, std::string_view message) = 0;
};

// Poll calls these functions, which may in turn call the transport.
class PeerHandler : public MessageHandler {
 public:
  // Reports a new link, which replaces any earlier link to that node.
  virtual void OnLinkUp(const PeerIdentity& peer) = 0;
  virtual void OnLinkDown(NodeId peer) = 0;
  // Hands over a connection that a peer has made with Channel::Open.
  virtual void OnChannel(std::unique_ptr<Channel> channel) = 0;
};

class Transport : public GroupLinks {
 public:
  static constexpr std::size_t kMessageMax = std::size_t{1200} << 20;
  // A link is closed if more than this many bytes would be queued on it.
  static constexpr std::size_t kQueuedMax = kMessageMax + (std::size_t{256} << 20);

  // A node to stay connected to. `node` is 0 if any node at that address will do. A host name then
  // stands for the nodes at all of its IP addresses.
  struct Target {
    NodeId node = 0;
    std::string address;

    friend bool operator==(const Target&, const Target&) = default;
  };

  // The network, the logger and the handlers must outlive the transport.
  static Result<std::unique_ptr<Transport>> Start(
      net::Network& network, std::vector<std::unique_ptr<net::Listener>> listeners,
      PeerIdentity self, PeerSecurity security, std::uint64_t seed, const Logger& logger,
      PeerHandler& handler, FlowOptions flows = {});

  // Lets the transport's own threads make and read the links from now on, so that the flows do not
  // depend on the owner. Poll still calls the owner's handler. A second call has no effect.
  // REQUIRES: the node has its cluster, and the caller is not the handler.
  virtual Status StartThreads() = 0;

  // Sets the cluster of a node that had none. Until then, the node accepts peers of any cluster.
  // Afterwards it closes the links to other clusters. Every node accepts a peer without a cluster.
  virtual void JoinCluster(ClusterId cluster) = 0;

  // Replaces the targets. The transport keeps trying to connect to each target that has no link,
  // and resolves its name at each attempt. Links to other nodes stay open.
  virtual void SetTargets(std::vector<Target> targets) = 0;
  // Closes the links to these nodes, and refuses their connections. Replaces any earlier list.
  virtual void Ban(std::vector<NodeId> nodes) = 0;
  // Reports the version of the cluster, which never falls. Once it is kEncryptionVersion, a node
  // with a secret closes its links in clear text, and refuses such connections.
  virtual void SetClusterVersion(std::uint32_t version) = 0;
  // Refuses all further connections, after their authentication. The peers log `reason`.
  virtual void RefuseAll(std::string reason) = 0;
  // Returns an authenticated node that has dialled this one, and has a cluster other than this
  // node's. It prefers one that was not searching. The connection need not have been admitted.
  virtual std::optional<PeerIdentity> ForeignCaller() const = 0;

  // Returns the identity of a linked peer, or nullptr if there is no link. Its cluster changes from
  // 0 when the peer joins one. The pointer is valid until the next Poll or call of the handler.
  const PeerIdentity* IdentityOf(NodeId peer) const override = 0;
  // Returns why the latest attempt to link to the target at `address` has failed, as text for an
  // operator, or an empty string if it has not failed. A name with several IP addresses has failed
  // if none of them leads to another node that has a cluster.
  std::string ErrorOf(const std::string& address) const override = 0;
  // Returns whether each IP address of the target at `address` has answered or failed at least
  // once.
  virtual bool HasTried(const std::string& address) const = 0;
  // Returns an empty string if every IP address of the target at `address` leads to this node or to
  // a linked one, or if a linked node advertises `address`. Otherwise it returns the reason.
  virtual std::string WhyUnanswered(const std::string& address) const = 0;
  // Returns whether the linked process of `peer` is at the address of a target. A node without a
  // cluster knows that only from dialling the address, whatever a peer that dials in advertises.
  virtual bool IsAtTarget(NodeId peer) const = 0;
  // Returns the size of the messages to `peer` that the socket has not taken yet.
  std::size_t Queued(NodeId peer) const override = 0;

  // Queues a message. Returns false, and drops the message, if there is no link.
  // REQUIRES: the message has at most kMessageMax bytes.
  bool Send(NodeId to, Priority priority, std::string message) override = 0;
  // Writes the queued messages, with one system call per link if they are small. It never calls
  // the handler.
  void Flush() override = 0;

  // Flushes, waits up to `nanos` for input or for Wake, and passes what has arrived to the handler.
  // Until StartThreads, it returns after 100 ms at the latest, because it runs the timers.
  virtual void Poll(std::uint64_t nanos) = 0;
  virtual void Wake() = 0;
};

}  // namespace beachdb::cluster
