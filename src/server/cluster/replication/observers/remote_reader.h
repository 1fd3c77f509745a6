// Sends an observer's reads to a replica (see remote_read_server.h), and fills in their replies. A
// read changes nothing, so it may be repeated at any time and on any replica. Like a local
// pipeline, it may return to its connection with only its first commands answered.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "replication/forwarding/forwarder.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/limits/fair_queue.h"

namespace beachdb::cluster {

// Returns whether any replica that has data may answer the read. The reply to a client that caches
// it must include every write whose invalidation has already passed its node.
inline bool MayBeStale(const service::Pipeline& pipeline) {
  return !pipeline.reads.latest && pipeline.client.tracker == nullptr;
}

class RemoteReader {
 public:
  // The reads that must be sent again are pushed to `waiting`.
  RemoteReader(const NodeContext& context, StepOutput& output, service::FairQueue& waiting)
      : context_(context), output_(output), waiting_(waiting) {}

  void Send(service::PipelineRef pipeline, NodeId to);
  void OnResult(NodeId from, const RemoteReadResult& answer);
  // Repeats the open reads that `selects` chooses.
  void RepeatIf(const std::function<bool(const service::Pipeline&, NodeId to)>& selects);
  // Drops the reads whose clients no longer wait, and repeats those that a replica has returned.
  // Call this ten times per second.
  void Sweep();

 private:
  struct Sent {
    service::PipelineRef pipeline;
    NodeId to = 0;
    bool is_returned = false;
  };

  // Ends the selected reads on their replicas, and repeats those whose clients still wait.
  void TakeBack(const std::function<bool(const Sent&)>& selects);

  const NodeContext& context_;
  StepOutput& output_;
  service::FairQueue& waiting_;
  std::uint64_t last_sequence_ = 0;
  std::map<std::uint64_t, Sent> sent_;  // by sequence number
};

}  // namespace beachdb::cluster
