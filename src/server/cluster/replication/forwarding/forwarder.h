// Sends the write pipelines of this node's clients to the leader, and finds out what became of
// them. Only this node, which holds the client's connection, ever sends a pipeline again.
//
// A forward names a term, and the leader runs it at most once, in one turn of that term. If the
// turn writes anything, its log entry records the forward. A forward ends in the first of these
// ways:
//
//   Event                                       Outcome
//   The leader's reply arrives.                 The commands that have run are answered.
//   An entry records it with its replies.       The same.
//   An entry of a later term, the index of a    It is sent again if no entry has recorded it.
//   fence or the shard's seal is applied.       Otherwise its writes are answered with UNKNOWN.
//   A snapshot skips the entries of its term.   Its writes are answered with UNKNOWN.
//
// A blocked command has no entry until it is served, so it is sent again to each new leader.
//
// A fence is sent when a link is replaced within a term, because messages may have been lost. It is
// also sent after this node's engine has hung, because the leader then drops the node's waits.
//
// While clients of this node cache keys, a reply from the leader is held back until this node has
// applied the writes. As on the leader, their invalidations are then queued before the reply is
// sent.
//
// Thread safety: none (see client_side.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/limits/fair_queue.h"
#include "service/pipeline.h"

namespace beachdb::cluster {

// Where the parts of the sequencer put their results during one step.
struct StepOutput {
  service::FairQueue* waiting = nullptr;  // this node's pipelines that no leader has yet
  std::vector<service::PipelineRef>* answered = nullptr;
  LoopInput to_loop;
};

// Answers the commands from `pipeline.next` up to `end`: the writes with UNKNOWN, and the other
// commands with TRYAGAIN.
void AnswerUnknown(service::Service& service, service::Pipeline& pipeline, std::size_t end,
                   const std::string& why);

// Returns the forward of the commands from `pipeline->next` on, whose views point into the
// pipeline. It ends before an EXEC whose watch is lost. The watches then count as known to the
// leader.
Forward ForwardOf(const service::PipelineRef& pipeline, ForwardId id, std::uint64_t term);

class Forwarder {
 public:
  enum class Source : std::uint8_t { kLeader, kAppliedEntry };
  using Writers = std::map<std::string_view, std::uint64_t>;

  Forwarder(const NodeContext& context, StepOutput& output) : context_(context), output_(output) {}

  bool empty() const { return sent_.empty() && held_.empty(); }
  bool IsLinked(NodeId node) const { return linked_.contains(node); }
  void Send(service::PipelineRef pipeline, Leadership to);

  void OnLinkUp(NodeId node);
  void OnLinkDown(NodeId node) { linked_.erase(node); }
  // Finds out which forwards to `node` were lost or dropped, so that they are sent again.
  void SendFences(NodeId node);
  void OnResult(const ForwardResult& result, Source source);
  // Maps each key of the entry that only a NOLOOP client of this node has written to the client's
  // connection. Call it before OnResult for that entry.
  Writers WritersOf(const Entry& entry) const;
  bool awaits_barrier() const { return !held_.empty(); }
  void OnWaitBegun(const WaitBegun& begun);
  // Asks the leader to end the pipeline's wait, if the pipeline has been forwarded.
  void OnInterrupted(const service::Pipeline& pipeline);
  void OnFenceReply(const FenceReply& reply) { fences_.push_back(reply); }
  // Call this after OnResult for all entries up to `applied`.
  void OnApplied(LogPosition applied);
  void OnSnapshot(LogPosition position);
  // Call this after OnResult for all entries up to the seal.
  void OnSeal();

  // Drops the forwards whose clients no longer wait.
  void Sweep();

 private:
  struct Uncount {
    void operator()(service::RelaxedAtomic* count) const { count->Subtract(); }
  };
  struct Sent {
    service::PipelineRef pipeline;
    Leadership to;
    std::uint64_t recorded_commands = 0;  // set if an entry has recorded it without its replies
    std::uint64_t give_up_at = UINT64_MAX;
    // Counts the client as blocked for as long as it is not null.
    std::unique_ptr<service::RelaxedAtomic, Uncount> blocked = {};
    std::uint64_t barrier = 0;  // A held reply is released when this read barrier has passed.
  };

  using IsDecided = std::function<bool(std::uint64_t sequence, std::uint64_t term)>;

  // Resends the forwards that `is_decided` selects, unless an entry has recorded them.
  void Decide(const IsDecided& is_decided);
  void EndWaitOnLeader(std::uint64_t sequence, const Sent& sent, service::WaitEnd why);
  void Answer(Sent& sent) const;
  void HoldReply(std::uint64_t sequence, Sent sent);
  void ReleaseReplies();
  void Resend(Sent& sent) const;
  void AnswerLost(Sent& sent, std::size_t commands, const char* why);

  const NodeContext& context_;
  StepOutput& output_;
  std::set<NodeId> linked_;
  std::uint64_t last_sequence_ = 0;
  std::map<std::uint64_t, Sent> sent_;  // by sequence number
  std::map<std::uint64_t, Sent> held_;  // the forwards whose replies are held back
  std::vector<FenceReply> fences_;
  std::uint64_t applied_term_ = 0;
};

}  // namespace beachdb::cluster
