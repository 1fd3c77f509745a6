// The thread of a node's first Raft group, which is its only one without sharding. Besides running
// raft_loop.h, it owns the sockets, dials the peers, and joins, forms or rejoins the cluster. In a
// sharded cluster it leaves the sockets to the transport's threads, so that no shard waits for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "peers/transport.h"
#include "replication/cache_exchange.h"
#include "replication/client_exchange.h"
#include "replication/membership/auto_rejoin.h"
#include "replication/membership/former_addresses.h"
#include "replication/membership/forming_watch.h"
#include "replication/membership/join_requests.h"
#include "replication/membership/second_cluster_watch.h"
#include "replication/node_context.h"
#include "replication/raft/raft_loop.h"
#include "replication/shards/shared_links.h"
#include "replication/subscriber_exchange.h"

namespace beachdb::cluster {

// Sends the messages that the node's other threads have for peers: forwards, their results, and
// SCAN cursors. Only the Raft loop uses this class.
class MessageRelay {
 public:
  explicit MessageRelay(Transport& transport) : transport_(transport) {}

  // Also releases the charges of the messages that have left. The loop calls this in each
  // iteration.
  void Send(std::vector<OutgoingMessage>& messages, const Membership& members);
  // Renews the allowance for cursors. The loop calls this ten times per second.
  void Sweep() { congested_cursor_bytes_ = 0; }

 private:
  struct Unsent {
    std::deque<std::shared_ptr<service::Charge>> charges;  // oldest first
    std::size_t bytes = 0;
  };

  void ShareCursor(const std::string& message, const Membership& members);

  Transport& transport_;
  std::map<NodeId, Unsent> unsent_;
  std::size_t congested_cursor_bytes_ = 0;
};

class RootLoop final : private PeerHandler, private RaftLoop::Owner {
 public:
  // `seeds` are the peer addresses of the option cluster-peers.
  RootLoop(const NodeContext& context, NodeStatus& status, SharedLinks& shared_links,
           NodeIdentity identity, PeerSecurity security, std::vector<std::string> seeds);
  ~RootLoop() override;

  Status Open(std::vector<std::unique_ptr<net::Listener>> listeners, const AppliedState& applied);

  // Runs until the node stops or fails.
  void Run();

 private:
  // The parts that exist once the node knows its cluster.
  struct Parts {
    Parts(RootLoop& loop, std::unique_ptr<RaftLoop> raft_loop);

    const std::unique_ptr<RaftLoop> raft;
    RaftGroup& group;
    MessageRelay relay;
    JoinRequests join;
    FormingWatch forming;
    SecondClusterWatch second_cluster;
    FormerAddresses former;
    CacheExchange caches;
    ClientExchange clients;
    SubscriberExchange subscribers;
  };

  void OnLinkUp(const PeerIdentity& peer) override;
  void OnLinkDown(NodeId peer) override;
  void OnMessage(NodeId from, std::string_view bytes) override;
  void OnChannel(std::unique_ptr<Channel> channel) override;
  void Handle(NodeId from, const PeerMessage& message);
  void OnReport(NodeId from, const NodeReport& report);
  void OnRejoinRequest(NodeId from, const RejoinRequest& request);
  void TellSequencer(PeerEvent event);

  void OnInput(LoopInput& input) override;
  std::vector<NodeId> ReportReceivers() const override { return peers_->Linked(); }
  void DoPeriodicWork() override;
  void Describe(ClusterStatus& status) const override;

  PeerIdentity Self() const;
  // Returns the number of side connections that this node offers for each link.
  std::uint8_t SidesOffered() const;
  Status OpenGroup(const AppliedState& applied);
  Status JoinCluster(ClusterId cluster);
  // Joins the cluster of a linked peer, if this node has none and MayJoinWith allows it.
  void JoinClusterOfPeer();
  // Tells the Raft loop of a link, and sends this node's report on it.
  void Greet(NodeId peer);
  void IterateWithoutCluster(const LoopInput& input);
  void PublishWithoutCluster();
  void UpdateAdmission();
  // Starts the transport's threads once the shards use the links.
  void ShareLinks();
  void UpdateTargets();
  bool WantsToRejoin() const;
  void AskToRejoin();

  const NodeContext& context_;
  NodeStatus& status_;
  SharedLinks& shared_links_;
  StoredIdentity identity_;
  const PeerSecurity security_;
  const std::vector<std::string> seeds_;
  std::unique_ptr<Transport> transport_;
  std::optional<PeerTable> peers_;
  std::unique_ptr<Parts> parts_;
  RejoinPermit rejoin_{context_, context_.id};

  std::uint64_t periodic_at_ = 0;  // is used until the node knows its cluster
  bool engine_hung_ = false;       // at the latest periodic work
  std::vector<Transport::Target> targets_;
  std::vector<NodeId> banned_;
};

}  // namespace beachdb::cluster
