// The work of the thread that owns one group's consensus core, Raft log and timers. root_loop.h and
// replica_loop.h run it, and add the links. Each iteration has these steps:
//
//   1. Wait for input, and step every message that has arrived.
//   2. Tick at most once. Ticks that were missed during a sync are dropped.
//   3. Propose the sequencer's entries, start one round for all waiting reads, and send.
//   4. Persist the term, the vote and all new entries, with one write and one sync of the log.
//   5. Pass the committed entries to the sequencer.
//
// Ten times per second the loop also sends this node's report and does its periodic work. An idle
// group of a sharded node waits from one heartbeat to the next, and then runs those ticks
// together. A shard that stays idle suspends its timers (see shards/replica_sleep.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "peers/group_links.h"
#include "replication/archiving/log_slices.h"
#include "replication/health/health_monitor.h"
#include "replication/health/node_status.h"
#include "replication/membership/admin_calls.h"
#include "replication/membership/membership_changes.h"
#include "replication/membership/stored_identity.h"
#include "replication/raft/log_retention.h"
#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "replication/raft/read_rounds.h"
#include "replication/raft/snapshot_exchange.h"
#include "replication/shards/shard_changes.h"
#include "replication/task_thread.h"
#include "replication/time/time_keeper.h"

namespace beachdb::cluster {

// Decides how soon a follower learns of a commit, and how soon it applies the entry.
//
// Both happen at once if one of the follower's clients could notice: a read waits, or the node has
// live readers, which are READONLY connections, subscribers and clients that cache keys. Otherwise
// they happen with the next entry or the next tick. That saves each follower two wake-ups per
// entry.
//
// Only the Raft loop uses this class.
class CommitPacing {
 public:
  CommitPacing(const NodeContext& context, RaftGroup& group, const PeerTable& peers)
      : context_(context), group_(group), peers_(peers) {}

  void OnTick() { has_ticked_ = true; }
  // Notes that a read on `node` waits for this leader.
  void NoteRead(NodeId node);
  // Announces commits and wakes the sequencer, as far as that is due.
  void Advance();

  bool HasLiveReaders() const;

 private:
  bool IsWaitedFor(NodeId follower) const;

  const NodeContext& context_;
  RaftGroup& group_;
  const PeerTable& peers_;
  bool has_ticked_ = false;
  std::map<NodeId, std::uint64_t> reads_until_;
  std::uint64_t woken_for_index_ = 0;
};

class RaftLoop {
 public:
  static constexpr std::uint64_t kPeriod = 100 * kMillisecond;

  // The work in which the root and a shard's replica differ.
  class Owner {
   public:
    virtual ~Owner() = default;
    // Handles the fields of the input that the loop does not know. The loop calls this in step 3.
    virtual void OnInput(LoopInput& input) = 0;
    virtual std::vector<NodeId> ReportReceivers() const = 0;
    virtual void DoPeriodicWork() = 0;
    // Adds the owner's own problems.
    virtual void Describe(ClusterStatus& status) const = 0;
    // Is called ten times per second, and before each call of NodeCallbacks::on_change.
    virtual void Publish() {}
  };

  // All references must outlive the loop.
  struct Surroundings {
    const NodeContext& context;
    Owner& owner;
    NodeStatus& status;
    StoredIdentity& identity;
    GroupLinks& links;
    PeerTable& peers;
    PeerIdentity self;  // for the channels of snapshots
    PeerSecurity security;
  };

  // Does not call the owner, which must call Refresh once it is complete.
  static Result<std::unique_ptr<RaftLoop>> Open(Surroundings around, const AppliedState& applied);
  // Determines and publishes the group's condition and status.
  void Refresh();

  // The owner calls these functions in step 1, after it has updated the links and the peers.
  void OnLinkUp(NodeId node);
  void OnLinkDown(NodeId node);
  void OnChannel(std::unique_ptr<Channel> channel) { snapshots_.OnChannel(std::move(channel)); }
  // Ignores the messages that only the root or only the sequencer knows.
  void Handle(NodeId from, const PeerMessage& message);
  // Passes the event on after any change of leadership that has preceded it.
  void TellSequencer(PeerEvent event) { peer_events_.push_back(std::move(event)); }
  void NoteNotMember(std::uint64_t index) { not_member_at_ = index; }
  void SendReport(NodeId to);

  // Returns for how long step 1 may wait, if there is no input.
  std::uint64_t PlanSleep();
  // Runs the steps from 2 on.
  void Iterate(LoopInput& input);
  // These two functions are the halves of Iterate. The second one starts with step 4.
  void BeginIteration(LoopInput& input);
  void EndIteration(LoopInput& input);

  bool IsPeriodicWorkDue() const { return context_.Now() >= periodic_at_; }
  // Returns whether this member is fit, and has no work that its timers must finish.
  bool IsAtRest() const;
  // Between these two calls, Iterate neither ticks nor does periodic work. The caller makes sure
  // that all members are alive meanwhile, and does not call PlanSleep.
  void SuspendTimers();
  void ResumeTimers();

  RaftGroup& group() { return *group_; }
  MembershipChanges& changes() { return changes_; }
  ShardChanges& shard_changes() { return shard_changes_; }
  AdminCalls& admin() { return admin_; }
  TimeKeeper& time_keeper() { return time_; }
  LogRetention& retention() { return retention_; }
  const NodeHealth& health() const { return health_; }
  Role role() const;
  SnapshotFetcher::Progress fetch_progress() const { return snapshots_.progress(); }
  // Returns whether the shard has committed an entry since its creation.
  bool has_committed() const;
  // Returns the shard's life as far as the sequencer has applied it.
  ShardLife applied_life() const { return applied_life_; }

 private:
  // The facts whose changes NodeCallbacks::on_change announces.
  struct Milestones {
    Leadership leadership;
    std::uint64_t members_index = 0;
    bool members_are_settled = false;
    bool has_committed = false;
    ShardLife life = ShardLife::kOpen;
    Condition condition = Condition::kStarting;

    friend bool operator==(const Milestones&, const Milestones&) = default;
  };

  RaftLoop(Surroundings around, std::unique_ptr<RaftGroup> group);

  bool IsIdle() const;
  void Tick();
  void PostPeerEvents();
  void DoPeriodicWork();
  NodeReport Report() const;
  void UpdateHealth();
  void CheckChecksums();
  void PublishStatus();
  void AnnounceMilestones();

  const NodeContext& context_;
  Owner& owner_;
  NodeStatus& status_;
  StoredIdentity& identity_;
  PeerTable& peers_;

  NodeHealth health_;
  std::uint64_t now_ = 0;  // when the current iteration began to handle input
  std::uint64_t tick_at_ = 0;
  std::uint64_t ticks_slept_ = 1;   // the number of ticks that the latest sleep was meant to cover
  std::uint64_t ticked_index_ = 0;  // the end of the log at the latest tick
  std::uint64_t periodic_at_ = 0;
  std::vector<PeerEvent> peer_events_;
  std::uint64_t not_member_at_ = 0;  // the index in the latest NotMember message
  ShardLife applied_life_ = ShardLife::kOpen;
  Milestones announced_;

  const std::unique_ptr<RaftGroup> group_;
  CommitPacing pacing_;
  ReadRounds reads_;
  MembershipChanges changes_;
  ShardChanges shard_changes_;
  AdminCalls admin_;
  LogRetention retention_;
  SnapshotExchange snapshots_;
  TimeKeeper time_;
  LogSlices slices_;
  HealthMonitor monitor_;
  TaskThread housekeeping_;  // is declared last, because its tasks use the other parts
};

}  // namespace beachdb::cluster
