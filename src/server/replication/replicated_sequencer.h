// The sequencer of a cluster's node. Its thread applies the committed entries. On the leader it
// also runs the write commands of all nodes in turns (see service/write/proposal.h), and on a
// follower it forwards them. While there is no leader, the commands wait.
//
// Invariants:
//   1. A leader runs no turn until it has applied an entry of its own term, and knows the time.
//   2. Several turns may be pending. Each reads the writes of those before it.
//   3. A turn has succeeded when its entry is applied. It has failed when an entry of a later term
//      is applied first. A truncation of the log decides nothing, because the entry can return.
//   4. A turn that has written nothing, and has seen no key expire, needs no entry. It waits for
//   the
//      earlier turns, and for a barrier or a later entry that shows that this node was still
//      leading.
//   5. The commands of a failed turn run again, under whichever leader follows.
//
// Thread safety: none. One thread calls Step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <vector>

#include "replication/applier.h"
#include "replication/forward_receiver.h"
#include "replication/forwarder.h"
#include "replication/shared_state.h"
#include "service/write/proposal.h"

namespace beachdb::cluster {

class ReplicatedSequencer {
 public:
  // The pub/sub messages of the entries up to `replay_end` are from before this start of the node,
  // and are not delivered.
  ReplicatedSequencer(const NodeContext& context, AppliedState applied, LogPosition replay_end);

  Status Start() { return applier_.Start(); }

  // Works like service::Sequencer::Step.
  bool Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered);

 private:
  struct Turn {
    explicit Turn(service::Service& service) : proposal(service) {}

    service::Proposal proposal;
    std::uint64_t number = 0;
    std::uint64_t term = 0;
    std::uint64_t barrier = 0;  // 0 if the turn has a log entry
    std::uint64_t proposed_at = 0;
  };
  enum class Failure : std::uint8_t { kNotApplied, kUnknown };

  void Handle(SequencerInput input);
  void OnPeerEvent(const PeerEvent& event);
  void OnApplied(const LogEntry& entry, const Entry& content);
  void SetLeadership(Leadership leadership);
  void NoteSpace();

  bool leads() const;
  void RouteWaiting();
  void RouteInterrupted();
  bool BeginTurn();
  void Propose(Turn& turn, Entry entry);
  void CommitOldestTurn();
  void FailTurns(Failure failure);
  void PostToLoop();

  const NodeContext& context_;
  service::Service& service_;
  const LogPosition replay_end_;
  Applier applier_;
  StepOutput output_;
  service::FairQueue runnable_;  // on the leader, the pipelines of all nodes that wait for a turn
  Forwarder forwarder_{context_, output_};
  ForwardReceiver receiver_{context_, output_, runnable_};

  Leadership leadership_;
  std::list<Turn> turns_;  // the pending turns, oldest first
  std::uint64_t last_number_ = 0;
  std::uint64_t proposed_time_ms_ = 0;  // of the latest entry that this leader has proposed
  std::uint64_t wanted_time_ms_ = 0;
  bool wants_comparison_ = false;
  // True if entries of other leaders may have changed the state of keyspace notifications.
  bool reloads_event_state_ = true;
  Status space_;  // an error while the disk is almost full
};

}  // namespace beachdb::cluster
