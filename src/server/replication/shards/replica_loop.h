// The thread of a shard's replica. It runs raft_loop.h on the events of the shared links, keeps the
// generations of the members apart, and serves the shard's observers (see sharding/observer.h).
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "replication/observers/digest_feed.h"
#include "replication/observers/remote_read_server.h"
#include "replication/raft/raft_loop.h"
#include "replication/shards/generations.h"
#include "replication/shards/replica_links.h"

namespace beachdb::cluster {

class ReplicaLoop final : private RaftLoop::Owner {
 public:
  ReplicaLoop(const NodeContext& context, NodeStatus& status, NodeIdentity identity)
      : context_(context), status_(status), identity_(context, identity) {}
  ~ReplicaLoop() override;

  Status Open(const AppliedState& applied, const PeerSecurity& security);

  // Runs until the replica stops or fails.
  void Run();

 private:
  void OnEvent(LinkEvent& event);
  void OnLinkChange(const LinkEvent& event);
  void OnFrame(const LinkEvent& frame);
  // Returns false if the frame of another replica must be dropped.
  bool Admit(const LinkEvent& frame);
  // Handles a message of the observer on the node `from`, which may be this node or no member.
  // Returns false if the message is of another kind.
  bool OnObserverMessage(NodeId from, const PeerMessage& message);
  bool GetsReports(NodeId node) const;

  void OnInput(LoopInput& input) override;
  std::vector<NodeId> ReportReceivers() const override;
  void DoPeriodicWork() override;
  void Describe(ClusterStatus& /*status*/) const override {}
  void Publish() override;

  const NodeContext& context_;
  NodeStatus& status_;
  StoredIdentity identity_;
  Generations generations_;
  ReplicaLinks links_{context_, generations_};
  PeerTable peers_{context_, links_};
  std::unique_ptr<net::Poller> poller_;
  std::unique_ptr<RaftLoop> raft_;
  std::optional<DigestFeed> feed_;
  std::optional<RemoteReadServer> reads_;
};

}  // namespace beachdb::cluster
