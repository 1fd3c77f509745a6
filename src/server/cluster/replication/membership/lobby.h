// The state of a node that must hear from its peers before it can use its data directory. The
// server runs meanwhile, with an empty database in memory. It answers probes and requests for its
// status, and refuses reads and writes. forming.h and auto_rejoin.h decide when the node leaves the
// lobby.
//
// Only the thread that later runs the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "peers/transport.h"
#include "replication/cluster_node.h"
#include "replication/health/node_status.h"
#include "replication/messages.h"

namespace beachdb::cluster {

// Returns listeners that accept the connections of those in `options`, which must outlive them. The
// peer port thus stays open when one transport follows another.
std::vector<std::unique_ptr<net::Listener>> LendListeners(const NodeOptions& options);

// Returns a sentence for each address in `seeds` that does not lead only to linked nodes.
std::vector<std::string> UnansweredSeeds(const NodeContext& context, const Transport& transport,
                                         const std::vector<std::string>& seeds);

// Returns whether a node without a cluster may join or form one with the linked node `peer`. If it
// has `seeds`, it must have reached `peer` through them, because any cluster with the same secret
// may still dial this node's address. A node without seeds waits to be added.
bool MayJoinWith(const Transport& transport, const std::vector<std::string>& seeds, NodeId peer);
// Returns the sentence that explains why a node ignores a peer for which MayJoinWith is false.
std::string DescribeUnlistedPeer(const PeerIdentity& peer);

class Lobby final : private PeerHandler {
 public:
  // A linked node, and the latest message of each kind that has arrived on its link.
  struct Peer {
    PeerIdentity identity;
    std::optional<NodeReport> report = {};
    std::optional<FormingState> forming = {};
    std::optional<RejoinReply> rejoin = {};  // only if it has arrived during the latest Wait
  };

  Lobby(const NodeContext& context, NodeStatus& status, const NodeOptions& options)
      : context_(context), status_(status), options_(options) {}

  // Starts to accept peers, and to dial those of cluster-peers. `cluster` may be 0. `version` is
  // the latest version of that cluster that the node has stored.
  Status Open(ClusterId cluster, std::uint32_t version = kFirstVersion);

  // Returns the linked nodes as of the latest Wait. Without a cluster, they are only those for
  // which MayJoinWith holds.
  const std::map<NodeId, Peer>& peers() const { return peers_; }
  std::vector<std::string> Unanswered() const {
    return UnansweredSeeds(context_, *transport_, options_.peers);
  }

  // Sends `message` to all linked nodes that understand it.
  void Send(const PeerMessage& message);
  // Publishes the node's condition and the sentences that explain it, and then receives messages
  // for 50 ms. Returns kShutDown if the node is stopping.
  Status Wait(Condition condition, std::vector<std::string> reasons);

 private:
  void OnLinkUp(const PeerIdentity& peer) override { linked_[peer.node] = Peer{peer}; }
  void OnLinkDown(NodeId peer) override { linked_.erase(peer); }
  void OnMessage(NodeId from, std::string_view bytes) override;
  void OnChannel(std::unique_ptr<Channel> /*channel*/) override {}

  void Log(const std::vector<std::string>& reasons);

  const NodeContext& context_;
  NodeStatus& status_;
  const NodeOptions& options_;
  ClusterId cluster_ = 0;
  std::map<NodeId, Peer> linked_;
  std::map<NodeId, Peer> peers_;
  std::vector<std::string> logged_;
  std::uint64_t log_again_at_ = context_.Now() + kSecond;  // Most waits end sooner.
  std::unique_ptr<Transport> transport_;
};

}  // namespace beachdb::cluster
