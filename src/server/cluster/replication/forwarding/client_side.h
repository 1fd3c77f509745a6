// The part of replication that serves a node's own clients. It forwards their writes, keeps their
// watches, and turns applied entries into pub/sub messages and invalidations. A sequencer gives it
// the entries that it applies, and an observer gives it the entries of its digests.
//
// Thread safety: none. Only the thread of that sequencer or observer uses it.
#pragma once

#include <vector>

#include "replication/forwarding/forwarder.h"
#include "replication/forwarding/watch_keeper.h"
#include "replication/messages.h"
#include "replication/node_context.h"

namespace beachdb::cluster {

class ClientSide {
 public:
  ClientSide(const NodeContext& context, StepOutput& output) : context_(context), output_(output) {}

  Forwarder& forwarder() { return forwarder_; }
  const Forwarder& forwarder() const { return forwarder_; }
  WatchKeeper& watches() { return watches_; }
  bool awaits_barrier() const { return forwarder_.awaits_barrier() || watches_.awaits_barrier(); }
  // Returns whether the clients need to know which keys the entries write.
  bool NeedsKeys() const;

  // Prepares a pipeline for a leader. Returns false if it must wait (see WatchKeeper::Admit).
  bool Admit(const service::PipelineRef& pipeline);
  // Handles a leader's answer to a forward or a fence, and ignores any other message.
  void OnMessage(const PeerMessage& message);

  // Queues the invalidations of an applied entry, answers its forwards, and delivers its messages.
  void Announce(const Entry& entry);
  // Notes that this node will never see some of the entries up to `position`.
  void OnGap(LogPosition position);
  // Moves every pipeline that has not run to StepOutput::waiting. Only the forwards whose large
  // replies are still under way remain. Call this after Announce for all entries up to the seal.
  // Returns the watches that the children continue.
  std::vector<OpenWatch> OnSeal();
  // Returns the waiting pipelines of a sealed shard to their connections, which route them again.
  void ReturnWaiting() const;

  // Forgets the pipelines and the watches that have ended, and tells `leader` unless that is 0.
  void Sweep(NodeId leader);

 private:
  void InvalidateCaches(const Entry& entry);

  const NodeContext& context_;
  StepOutput& output_;
  Forwarder forwarder_{context_, output_};
  WatchKeeper watches_{context_, output_};
};

}  // namespace beachdb::cluster
