// The loop of a shard's replica. It runs raft_loop.h on the events of the shared links, keeps the
// generations of the members apart, and serves the shard's observers (see sharding/observer.h).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "peers/group_links.h"
#include "replication/node_context.h"
#include "replication/observers/digest_feed.h"
#include "replication/observers/remote_read_server.h"
#include "replication/raft/raft_loop.h"
#include "replication/shards/generations.h"
#include "replication/shards/replica_sleep.h"
#include "replication/shards/shared_links.h"

namespace beachdb::cluster {

// The links of a shard's replica. They wrap each message in a ShardFrame that names the generations
// of both ends, and pass it to the root's links.
//
// Only the replica's Raft loop uses this class.
class ReplicaLinks final : public GroupLinks {
 public:
  ReplicaLinks(const NodeContext& context, const Generations& generations)
      : context_(context), generations_(generations) {}

  // Call this before the first Send. `members` must always be the replica's current members.
  void SetMembers(const Membership& members) { members_ = &members; }
  void NoteLinkUp(const PeerIdentity& peer) { peers_[peer.node] = peer; }
  void NoteLinkDown(NodeId node) { peers_.erase(node); }

  const PeerIdentity* IdentityOf(NodeId peer) const override {
    const auto found = peers_.find(peer);
    return found != peers_.end() ? &found->second : nullptr;
  }
  // Only the root dials, so its status has the errors.
  std::string ErrorOf(const std::string& /*address*/) const override { return {}; }
  std::size_t Queued(NodeId peer) const override {
    return context_.links->Queued(peer, context_.shard.number);
  }

  bool Send(NodeId to, Priority priority, std::string message) override {
    const ShardFrame frame{ShardFrame::To::kReplica, context_.shard.number,
                           generations_.AddresseeOf(*members_, to, message), context_.generation,
                           message};
    return frame.generation != 0 && IsLinked(to) && context_.links->Send(to, priority, frame);
  }
  void Flush() override { context_.links->Flush(); }

 private:
  const NodeContext& context_;
  const Generations& generations_;
  const Membership* members_ = nullptr;
  std::map<NodeId, PeerIdentity> peers_;  // the linked nodes, without this one
};

class ReplicaLoop final : private RaftLoop::Owner {
 public:
  ReplicaLoop(const NodeContext& context, NodeStatus& status, NodeIdentity identity)
      : context_(context), status_(status), identity_(context, identity) {}

  Status Open(const AppliedState& applied, const PeerSecurity& security);

  // Runs one iteration, and returns the time at which the next is due unless the loop's inbox wakes
  // it earlier (see net::PoolTask::Step). It does nothing once the replica stops or fails.
  std::uint64_t Step();

 private:
  bool has_ended() const { return context_.shared.stopping || context_.shared.failed; }
  void Begin();
  void BeginIteration();
  void EndIteration();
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
  bool has_begun_ = false;
  std::optional<LoopInput> input_;  // of the iteration that has begun, which may await the node log
  std::unique_ptr<RaftLoop> raft_;
  std::optional<DigestFeed> feed_;
  std::optional<RemoteReadServer> reads_;
  std::optional<ReplicaSleep> sleep_;
};

}  // namespace beachdb::cluster
