// Lets the group of an idle shard sleep. A sleeping replica runs no timer, so it has no ticks,
// heartbeats, reports, digests or entries for the time. Raft's safety depends on no timer, and the
// node (sharding/sleep_supervisor.h) wakes the replica if anything happens that one would notice.
//
//   from     to      when                                                        function
//   awake    awake   a quiet follower tells its leader that it is ready          ConsiderSleep
//   awake    asleep  a quiet leader has heard that from all followers            ConsiderSleep
//   awake    asleep  a quiet follower hears that its leader sleeps               OnNotice
//   asleep   awake   anything but a late report or heartbeat response arrives    NoteActivity
//
// Invariant: no member stays asleep while another is awake. A replica that wakes, or that refuses
// to sleep, tells all members before it uses its disk. A lost link wakes both of its ends.
//
// Only the replica's Raft loop uses this class.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "replication/messages.h"
#include "replication/node_context.h"
#include "replication/observers/digest_feed.h"
#include "replication/raft/raft_loop.h"

namespace beachdb::cluster {

// Returns whether the group has work for its timers that no input announces. It is thread-safe.
bool NeedsTimers(const NodeContext& context);

class ReplicaSleep {
 public:
  ReplicaSleep(const NodeContext& context, RaftLoop& raft, PeerTable& peers, DigestFeed& feed)
      : context_(context), raft_(raft), group_(raft.group()), peers_(peers), feed_(feed) {}

  bool is_asleep() const { return context_.shared.loop.is_asleep; }
  // Returns when a sleeping replica needs its next step. Only a leader whose time is a little
  // behind needs any, until it has caught up. It then wakes the followers to tell them the time.
  std::uint64_t NextStepAt() const;

  // The loop calls one of these two functions before it handles an event.
  void OnMessage(NodeId from, const PeerMessage& message);
  void NoteActivity();
  // The loop calls this after the events, and before RaftLoop::Iterate.
  void Advance(const LoopInput& input);

 private:
  // A change of any of these values counts as activity.
  struct Marks {
    Leadership leadership;
    std::uint64_t last_index = 0;
    std::uint64_t barrier = 0;
    std::uint64_t checksum_index = 0;

    friend bool operator==(const Marks&, const Marks&) = default;
  };

  // Returns whether the members and observers of an idle group that is awake send such a message.
  bool IsRoutine(const PeerMessage& message) const;
  bool IsQuiet() const;
  void OnNotice(NodeId from, const SleepNotice& notice);
  void ConsiderSleep();
  void FallAsleep();
  SleepNotice NoticeOf(SleepNotice::What what) const;
  void TellMembers(SleepNotice::What what);
  // Runs the ticks that this follower has missed since its leader's node fell silent.
  void CatchUpOnTicks();

  const NodeContext& context_;
  RaftLoop& raft_;
  RaftGroup& group_;
  PeerTable& peers_;
  DigestFeed& feed_;
  Marks marks_;
  std::uint64_t active_at_ = 0;
  std::set<NodeId> ready_;  // the followers that have been ready since the latest activity
  // The time at which this replica woke, until it hears its leader or has another.
  std::optional<std::uint64_t> unheard_since_;
};

}  // namespace beachdb::cluster
