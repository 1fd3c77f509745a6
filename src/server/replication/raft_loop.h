// The thread that owns the consensus core, the Raft log, the links and the timers. Each iteration
// has these steps:
//
//   1. Wait for input, and step every message that has arrived.
//   2. Tick at most once. Ticks that were missed during a sync are dropped.
//   3. Propose the sequencer's entries, start one round for all waiting reads, and send.
//   4. Persist the term, the vote and all new entries, with one write and one sync of the log.
//   5. Pass the committed entries to the sequencer.
//
// Ten times per second the loop also sends this node's report and does its periodic work.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "peers/transport.h"
#include "replication/admin_calls.h"
#include "replication/auto_rejoin.h"
#include "replication/commit_pacing.h"
#include "replication/forming_watch.h"
#include "replication/health_monitor.h"
#include "replication/join_requests.h"
#include "replication/log_retention.h"
#include "replication/log_slices.h"
#include "replication/membership_changes.h"
#include "replication/message_relay.h"
#include "replication/node_status.h"
#include "replication/peer_table.h"
#include "replication/raft_group.h"
#include "replication/read_rounds.h"
#include "replication/snapshot_exchange.h"
#include "replication/stored_identity.h"
#include "replication/task_thread.h"
#include "replication/time_keeper.h"

namespace beachdb::cluster {

class RaftLoop final : private PeerHandler {
 public:
  // `seeds` are the peer addresses of the option cluster-peers.
  RaftLoop(const NodeContext& context, NodeStatus& status, NodeIdentity identity,
           PeerSecurity security, std::vector<std::string> seeds);
  ~RaftLoop() override;

  Status Open(std::vector<std::unique_ptr<net::Listener>> listeners, const AppliedState& applied);

  // Runs until the node stops or fails.
  void Run();

 private:
  // The parts that exist once the node knows its cluster.
  struct Parts {
    Parts(RaftLoop& loop, std::unique_ptr<RaftGroup> raft_group);

    const std::unique_ptr<RaftGroup> group;
    MessageRelay relay;
    CommitPacing pacing;
    ReadRounds reads;
    MembershipChanges changes;
    JoinRequests join;
    FormingWatch forming;
    AdminCalls admin;
    LogRetention retention;
    SnapshotExchange snapshots;
    TimeKeeper time;
    LogSlices slices;
    HealthMonitor monitor;
    TaskThread housekeeping;  // is declared last, because its tasks use the other parts
  };

  void OnLinkUp(const PeerIdentity& peer) override;
  void OnLinkDown(NodeId peer) override;
  void OnMessage(NodeId from, std::string_view bytes) override;
  void OnChannel(std::unique_ptr<Channel> channel) override;
  void Handle(NodeId from, const PeerMessage& message);
  void OnReport(NodeId from, const NodeReport& report, const ClockReport* clock);

  PeerIdentity Self() const;
  Status OpenGroup(const AppliedState& applied);
  Status JoinCluster(ClusterId cluster);
  void Iterate(LoopInput input);
  void PostPeerEvents();
  void DoPeriodicWork();
  NodeReport Report() const;
  void SendReport(NodeId to);
  void UpdateHealth();
  void UpdateTargets();
  void CheckChecksums();
  bool WantsToRejoin() const;
  void AskToRejoin();
  void PublishStatus();

  const NodeContext& context_;
  StoredIdentity identity_;
  const PeerSecurity security_;
  const std::vector<std::string> seeds_;
  std::unique_ptr<Transport> transport_;
  std::optional<PeerTable> peers_;
  std::unique_ptr<Parts> parts_;
  NodeStatus& status_;
  RejoinPermit rejoin_{context_, context_.id};
  NodeHealth health_;

  std::uint64_t now_ = 0;  // when the current iteration began to handle input
  std::uint64_t tick_at_ = 0;
  std::uint64_t periodic_at_ = 0;
  std::vector<PeerEvent> peer_events_;
  std::vector<Transport::Target> targets_;
  std::uint64_t not_member_at_ = 0;  // the index in the latest NotMember message
};

}  // namespace beachdb::cluster
