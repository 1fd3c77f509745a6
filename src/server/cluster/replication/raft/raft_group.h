// One Raft group on this node. It connects the consensus core to the log, the vote file and the
// links, and passes committed entries to the sequencer. Only the Raft loop uses it.
//
// Invariants, in addition to those that the core's shim enforces:
//   1. The core hears that a write is persisted only after its sync has returned. A failed write
//      ends the node, and nothing is sent afterwards.
//   2. The term and the vote are written before a snapshot or entries of that term.
//   3. Every record stores the commit index, so a restarted node never uses outdated members.
//   4. A proposal is appended only in the term in which it was evaluated, and in its order. If this
//      node stops leading, its waiting proposals are dropped. The sequencer learns that when it
//      applies an entry of a later term.
//   5. Entries are read from the log when they are sent, so a slow follower costs no memory.
//   6. For the core, "applied" means passed to the sequencer, so a slow engine delays no election.
//   7. No change of the members follows a seal in the log, or is pending when a seal is appended.
//      A leader freezes the members before it asks for a seal, and a later leader passes that seal
//      before it leads.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "consensus/core.h"
#include "peers/group_links.h"
#include "raft_store/raft_log.h"
#include "raft_store/vote_file.h"
#include "replication/membership/stored_identity.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "replication/raft/raft_outbox.h"

namespace beachdb::cluster {

class RaftGroup {
 public:
  // Opens the log and the vote file, and starts the core from the database's state `applied`.
  static Result<std::unique_ptr<RaftGroup>> Open(const NodeContext& context, GroupLinks& links,
                                                 StoredIdentity& identity,
                                                 const AppliedState& applied);

  Core& core() { return *core_; }  // Call Drain after changing the core.
  RaftLog& log() { return *log_; }
  const CoreState& state() const { return core_->state(); }
  Leadership leadership() const { return {state().term, state().leader}; }
  // The members, the position and the time as of the last entry that was passed to the sequencer.
  const Membership& members() const { return members_; }
  LogPosition passed() const { return passed_; }
  std::uint64_t passed_time_ms() const { return passed_time_ms_; }
  // Returns an index at which the members were already what they are now.
  std::uint64_t members_index() const { return members_index_; }
  // Returns whether the log durably records that the latest change of the members is committed.
  // Until then, a restart would bring back the earlier members.
  bool has_stored_members() const { return members_changed_at_ <= synced_commit_; }
  // Returns whether this node leads, no change of the members is in progress, and a majority has
  // stored that the latest change is committed. No restart can then bring back earlier members.
  bool members_are_settled() const {
    return leads() && !state().change_pending &&
           (settling_.term != state().term || settling_.index <= passed_.index);
  }
  // Returns when this process last saw a member become a voter, or 0.
  std::uint64_t promoted_at() const { return promoted_at_; }
  // Returns the nodes whose removal this process has seen.
  const std::set<NodeId>& removed() const { return removed_; }
  // Returns whether this node is the leader and has committed an entry of its term. Until then it
  // must not start reads or changes of the members.
  bool leads() const {
    return state().role == CoreState::Role::kLeader && passed_.term == state().term;
  }
  // The next two functions describe the group as of the last entry that was passed.
  ShardLife life() const { return life_; }
  const std::optional<ShardRecord>& shard_record() const { return shard_record_; }
  // Returns whether a seal keeps the members from changing.
  bool members_are_frozen() const;
  // Returns whether there is work that does not wait for any event.
  bool has_work() const { return unconfirmed_ != 0 || has_backlog_; }
  bool has_waiting_proposals() const { return !waiting_.empty(); }
  // Returns the size of the entries that were passed, but are not applied yet.
  std::uint64_t unapplied_bytes() const { return unapplied_bytes_; }
  // Returns why the disk has no room for new entries, or for the file NODE that a committed change
  // of the members needs, if that is so.
  const Status& log_space() const { return log_space_.ok() ? node_file_space_ : log_space_; }
  const ClusterCounters& counters() const { return counters_; }

  // Returns the length of a tick. It grows while the syncs of this node, or of a node that its
  // majority needs, are slow. Otherwise such a cluster would hold election after election.
  std::uint64_t TickNanos() const;
  // Returns the median time of the latest three syncs, so that a single stall does not count.
  // A faster latest sync counts instead, so that a disk that has recovered delays no election.
  std::uint64_t RecentSyncNanos() const;
  void SetQuorumSyncNanos(std::uint64_t nanos) { quorum_sync_nanos_ = nanos; }

  void Step(NodeId from, const RaftFrame& frame);
  void OnCommitNotice(NodeId from, const CommitNotice& notice);
  void OnLinkChange(NodeId node);
  // Starts a read round (see Core::Read) that asks only `voters`, or all members if that is empty.
  void StartRead(std::uint64_t number, std::span<const NodeId> voters);
  void Propose(std::vector<ProposedEntry>& proposals);  // may be empty, to retry waiting ones
  // Proposes new members, which differ from the current ones in at most one member. Does nothing if
  // another change or a transfer of leadership is in progress, or if the members are frozen. In a
  // shard, it sets the revision, and the generation of a new member.
  void ProposeMembers(Membership members);
  // Freezes the members for the rest of this term. REQUIRES: leads(), and no change is pending.
  void FreezeMembers() { frozen_term_ = state().term; }
  // Appends an entry without content, if this node leads.
  void ProposeEmpty();
  // Appends the entry that settles the members, if the first attempt has failed. Only a sealed
  // group needs this, because any other soon logs its time.
  void SettleMembers();

  // Does the steps before a Restore that need disk space. After kNoSpace, the group stays usable.
  // A failed write ends the node, and Restore then returns false.
  Status PrepareRestore(const AppliedState& snapshot);
  // Offers a fetched snapshot to the core. If the core wants it, this calls `install`, which must
  // switch the database durably, and returns true. REQUIRES: PrepareRestore has just succeeded.
  bool Restore(const AppliedState& snapshot, const std::function<Status()>& install);
  // Answers a snapshot offer with the entries that this node already has.
  void AcknowledgePassed();
  void DropLogThrough(std::uint64_t index);

  // Buffers the entries that the core wants to store, and sends its messages.
  void Drain();
  // Sends the entries that have waited for their links.
  void SendWaiting();
  // Tells a follower the commit index, unless it knows it. REQUIRES: this node is the leader.
  void AnnounceCommit(NodeId to);
  // Makes everything that is buffered durable, and tells the core.
  void Persist();
  // Lets the node log do the sync of a replica, if it can. While RaftLog::awaits_node_log() holds,
  // the loop must stand still, and Persist must be its next call.
  void BeginPersist();
  // Lets the log record how far it is durable, and settles it once it is at rest. The loop calls
  // this ten times per second, before BeginPersist.
  void MarkLog();
  // Calls RaftLog::Settle, unless entries are buffered.
  void SettleLog();
  // Passes newly committed entries and any change of leadership to the sequencer. A follower's
  // sequencer is not woken for the entries (see CommitPacing).
  void PassCommitted();

  std::vector<Ready::ConfirmedRead> TakeConfirmedReads() { return std::exchange(reads_, {}); }
  // Returns the time of the latest entry or snapshot that has arrived since the last call. The
  // first call returns the last time that the node had stored.
  std::optional<LeaderTime> TakeAppendedTime() { return std::exchange(appended_time_, {}); }
  // Returns the members for which the core has asked for a snapshot since the last call.
  std::vector<NodeId> TakeSnapshotNeeds() { return std::exchange(snapshot_needs_, {}); }

 private:
  RaftGroup(const NodeContext& context, GroupLinks& links, StoredIdentity& identity,
            const AppliedState& applied);

  Status OpenFiles(GroupId group, const AppliedState& applied);
  Result<LeaderTime> LastStoredTime();
  bool Check(const Status& status) const;  // Ends the node after an error, and returns false.
  bool HasRoomFor(std::size_t entries, std::uint64_t bytes);
  // Works like Drain. `payloads` belong to the entries from `first_index` on.
  void DrainWith(std::uint64_t first_index, std::span<const Payload> payloads);
  void Send(const RaftMessage& message);
  void SendKeepAlives();
  Status StoreVote();
  // Returns false if the node has failed, or if the entry must wait for space for the file NODE.
  bool ApplyMembers(const LogEntry& entry);

  const NodeContext& context_;
  GroupLinks& links_;
  StoredIdentity& identity_;
  std::unique_ptr<RaftLog> log_;
  std::unique_ptr<VoteFile> vote_;
  std::optional<Core> core_;
  std::optional<RaftOutbox> outbox_;

  Ready ready_;
  std::uint64_t unconfirmed_ = 0;  // the latest Ready::number that is not persisted yet, or 0
  bool has_unsynced_entries_ = false;
  std::uint64_t synced_at_ = context_.Now();    // when the latest sync ended
  std::optional<std::uint64_t> sync_began_at_;  // is set by BeginPersist
  const Payload empty_payload_ = std::make_shared<const std::string>();
  std::deque<ProposedEntry> waiting_;
  Status log_space_;
  Status node_file_space_;
  std::vector<Ready::ConfirmedRead> reads_;
  std::vector<NodeId> snapshot_needs_;
  bool wants_snapshot_ = false;
  bool steps_commit_notice_ = false;
  std::span<const NodeId> read_voters_;  // is set during StartRead
  std::optional<LeaderTime> appended_time_;

  Membership members_;
  std::set<NodeId> removed_;
  std::uint64_t promoted_at_ = 0;
  std::uint64_t members_index_;
  std::uint64_t members_changed_at_ = 0;  // the index of the latest change that was passed
  std::uint64_t synced_commit_ = 0;       // the highest commit index that the log has on disk
  LogPosition settling_;  // On a leader, this entry is the first one after the latest change.
  std::uint64_t frozen_term_ = 0;
  ShardLife life_;
  std::optional<ShardRecord> shard_record_;
  LogPosition passed_;
  std::uint64_t passed_time_ms_;
  Leadership passed_leadership_;
  // The last index and the size of each batch of entries that the sequencer has not applied yet.
  std::deque<std::pair<std::uint64_t, std::uint64_t>> unapplied_;
  std::uint64_t unapplied_bytes_ = 0;
  bool has_backlog_ = false;

  std::array<std::uint64_t, 3> recent_sync_nanos_{};
  std::uint64_t quorum_sync_nanos_ = 0;
  ClusterCounters counters_;
};

}  // namespace beachdb::cluster
