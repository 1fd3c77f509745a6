// The sequencer of a cluster's node. Its thread applies the committed entries, and routes the write
// commands of this node's clients. On the leader they run in turns (see leader_turns.h), and a
// follower forwards them (see forwarder.h). While there is no leader, the commands wait.
//
// In a sharded cluster, only observers forward writes. A shard's replica that does not lead returns
// a client's commands to the router, and the sealed root runs no commands.
//
// Thread safety: none. One thread calls Step.
#pragma once

#include <vector>

#include "replication/forwarding/client_side.h"
#include "replication/forwarding/forward_receiver.h"
#include "replication/forwarding/forwarder.h"
#include "replication/forwarding/watch_keeper.h"
#include "replication/node_context.h"
#include "replication/turns/applier.h"
#include "replication/turns/leader_turns.h"

namespace beachdb::cluster {

class ReplicatedSequencer {
 public:
  ReplicatedSequencer(const NodeContext& context, AppliedState applied);
  ~ReplicatedSequencer();

  Status Start() { return applier_.Start(); }

  // Works like service::Sequencer::Step.
  bool Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered);

 private:
  void Handle(SequencerInput input);
  void OnPeerEvent(const PeerEvent& event);
  void OnApplied(const LogEntry& entry, const Entry& content);
  void SetLeadership(Leadership leadership);
  void OnSeal();
  // Moves the runnable and the blocked pipelines back to StepOutput::waiting.
  void TakeBackRunnable();
  void NoteSpace();

  void RouteWaiting();
  void RefuseWaiting() const;
  void RouteInterrupted();
  void PostToLoop();

  const NodeContext& context_;
  service::Shard& shard_;
  const bool has_observers_ = shard_.layout.has_value();
  Applier applier_;
  StepOutput output_;
  service::FairQueue runnable_;  // on the leader, the pipelines of all nodes that wait for a turn
  ClientSide client_{context_, output_};
  Forwarder& forwarder_ = client_.forwarder();
  WatchKeeper& watches_ = client_.watches();
  ForwardReceiver receiver_{context_, output_, runnable_};
  LeaderTurns turns_{context_, output_, applier_, receiver_, watches_};

  Leadership leadership_;
  // True if entries of other leaders may have changed the state of keyspace notifications, or that
  // of a migration.
  bool reloads_state_ = true;
  bool was_low_on_space_ = false;
  bool is_sealed_ = false;
};

}  // namespace beachdb::cluster
