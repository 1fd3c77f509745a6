// The leader's side of forwarding (see forwarder.h). It turns forwards into pipelines, holds the
// watches of other nodes' clients, and answers fences.
//
// Only the sequencer's thread uses this class.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "replication/forwarder.h"
#include "replication/messages.h"
#include "service/fair_queue.h"

namespace beachdb::cluster {

class ForwardReceiver {
 public:
  // `runnable` is the queue from which the leader's turns take their pipelines.
  ForwardReceiver(const NodeContext& context, StepOutput& output, service::FairQueue& runnable)
      : context_(context), output_(output), runnable_(runnable) {}

  // Forgets everything that other nodes have sent. `term` is the term in which this node now leads,
  // or 0 if it does not lead.
  void Reset(std::uint64_t term);

  void OnForward(NodeId from, const Forward& forward);
  // `last_proposal` is the number of the sequencer's latest proposal.
  void OnFence(NodeId from, const Fence& fence, std::uint64_t last_proposal);
  void OnEndWatches(NodeId from, const EndWatches& ended);
  void OnLinkChange(NodeId node) { origins_[node].watches.clear(); }

  // Returns what a log entry records about a forwarded pipeline that its turn has run.
  static ForwardResult RecordOf(const service::Pipeline& pipeline);
  void Reply(const service::Pipeline& pipeline);

  // Answers the fences that waited for the proposals up to `finished_proposal`.
  void AnswerFences(std::uint64_t finished_proposal, std::uint64_t applied_index);

 private:
  struct Origin {
    ForwardId fence;
    std::map<std::uint64_t, std::shared_ptr<service::Watch>> watches;
  };
  struct WaitingFence {
    NodeId node;
    Fence fence;
    std::uint64_t proposal;
  };

  Status Fill(service::Pipeline& pipeline, Origin& origin, const Forward& forward);
  std::shared_ptr<service::Watch> WatchFor(Origin& origin, const Forward::Item& item);

  const NodeContext& context_;
  StepOutput& output_;
  service::FairQueue& runnable_;
  std::uint64_t term_ = 0;
  std::map<NodeId, Origin> origins_;
  std::vector<WaitingFence> fences_;
};

}  // namespace beachdb::cluster
