// The leader's side of forwarding (see forwarder.h). It turns forwards into pipelines, holds the
// watches of other nodes' clients, and answers fences.
//
// Only the sequencer's thread uses this class.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "replication/forwarding/forwarder.h"
#include "replication/messages.h"
#include "service/limits/fair_queue.h"
#include "service/write/proposal.h"

namespace beachdb::cluster {

class ForwardReceiver {
 public:
  // `runnable` is the queue from which the leader's turns take their pipelines.
  ForwardReceiver(const NodeContext& context, StepOutput& output, service::FairQueue& runnable)
      : context_(context), output_(output), runnable_(runnable) {}

  // Forgets everything that other nodes have sent. `term` is the term in which this node now leads,
  // or 0 if it does not lead.
  void Reset(std::uint64_t term);

  void OnForward(NodeId from, const Forward& forward, std::uint64_t arrived_at);
  // `last_proposal` is the number of the sequencer's latest proposal.
  void OnFence(NodeId from, const Fence& fence, std::uint64_t last_proposal);
  void OnEndWatches(NodeId from, const EndWatches& ended);
  void OnEndWait(NodeId from, const EndWait& end);
  // Drops the node's watches and waits, because its clients may be gone. If the node is still
  // there, it sends a fence and then the waits again.
  void OnLinkChange(NodeId node);

  // Returns whether a forwarded pipeline that returns from a cold read may still run.
  bool MayRun(const service::Pipeline& pipeline) const;
  void AnnounceWait(const service::Pipeline& pipeline);

  // Returns what a log entry records about the forwarded pipelines that its turn has run.
  static std::vector<ForwardResult> RecordsOf(const service::Proposal& proposal);
  // Tells the other nodes about the keys of their watches in `begun`.
  void AnnounceWatches(const service::Proposal& proposal, const WatchesBegun& begun);
  void Reply(const service::Pipeline& pipeline);

  // Answers the fences that waited for the proposals up to `finished_proposal`.
  void AnswerFences(std::uint64_t finished_proposal, std::uint64_t applied_index);

 private:
  struct Origin {
    ForwardId fence;
    std::uint64_t link = 0;  // see Pipeline::Origin; 0 until a forward has arrived on this link
    std::map<std::uint64_t, std::shared_ptr<service::Watch>> watches;
    // The forwards that may block, by their sequence numbers.
    std::map<std::uint64_t, std::weak_ptr<service::Pipeline>> waits;
    // The pipelines and the unsent replies of a node share the memory of one connection.
    std::shared_ptr<service::ConnectionMemory> memory =
        std::make_shared<service::ConnectionMemory>();
  };
  struct WaitingFence {
    NodeId node;
    Fence fence;
    std::uint64_t proposal;
  };

  // Drops the forwards that `selects` chooses, unless a turn has already run them.
  void Drop(const std::function<bool(const service::Pipeline&)>& selects);
  std::shared_ptr<service::Watch> WatchFor(Origin& origin, const Forward& forward,
                                           const Forward::Item& item);

  const NodeContext& context_;
  StepOutput& output_;
  service::FairQueue& runnable_;
  std::uint64_t term_ = 0;
  std::uint64_t last_link_ = 0;
  std::uint64_t last_writer_ = std::uint64_t{1} << 63;  // see Pipeline::Origin
  std::map<NodeId, Origin> origins_;
  std::vector<WaitingFence> fences_;
};

}  // namespace beachdb::cluster
