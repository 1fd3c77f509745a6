// Runs the reads that observers send to a replica (see remote_reader.h). A read waits for a barrier
// of this replica unless it follows READONLY, and then runs in the pools like a local pipeline.
//
// Only the replica's Raft loop uses this class.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "replication/inbox.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/pipeline.h"

namespace beachdb::cluster {

class RemoteReadServer {
 public:
  explicit RemoteReadServer(const NodeContext& context);
  ~RemoteReadServer();

  void OnRead(NodeId from, const RemoteRead& read);
  void OnEndReads(NodeId from, const EndReads& ended);
  // Drops the node's reads. If the node is still there, it sends them again.
  void OnLinkChange(NodeId node);
  // Submits the reads that may run now, and appends the results of finished ones to `out`.
  void Advance(std::vector<OutgoingMessage>& out);
  // Returns the monotonic time at which a postponed read needs Advance, or UINT64_MAX.
  std::uint64_t NextStepAt() const;

 private:
  struct Origin {
    std::map<std::uint64_t, service::PipelineRef> reads;  // by sequence number
    // The reads and the unsent replies of a node share the memory of one connection.
    std::shared_ptr<service::ConnectionMemory> memory =
        std::make_shared<service::ConnectionMemory>();
  };
  struct AwaitsBarrier {
    service::PipelineRef pipeline;
    std::uint64_t barrier = 0;
  };

  // Returns whether this replica can answer the read, now or after a wait.
  bool Serves(const service::Pipeline& pipeline) const;
  void Submit(const service::PipelineRef& pipeline);
  // Sends the replies that the pipeline has. Without any, `if_none` tells the observer why.
  void Finish(const service::Pipeline& pipeline, RemoteReadResult::IfNone if_none);
  // Returns whether the read is over because it was dropped, or because this call has returned it.
  bool EndIfHopeless(const service::Pipeline& pipeline);

  const NodeContext& context_;
  // The pools post finished pipelines here. They may do so after this object is gone.
  const std::shared_ptr<Inbox<std::vector<service::PipelineRef>>> completed_;
  std::map<NodeId, Origin> origins_;
  std::deque<AwaitsBarrier> awaits_barrier_;  // in the order of their barriers
  std::vector<service::PipelineRef> awaits_time_;
  std::vector<OutgoingMessage> results_;
  std::uint64_t sweep_at_ = 0;
};

}  // namespace beachdb::cluster
