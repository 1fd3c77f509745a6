// A part is a pipeline on its way through one shard. It is either a copy of some commands, or the
// client's own pipeline if all remaining commands go to one shard.
//
//   State           Meaning                                            Next states
//   kNew            Advance has not been called.                       all
//   kAwaitsBarrier  A read on this node waits for its barriers.        all below
//   kAwaitsTime     A local read waits for Pipeline::awaited_time_ms.  kSubmitted, kEnded
//   kSubmitted      A worker pool or the observer has the pipeline.    kAwaitsTime, kEnded
//   kEnded          The commands in [from, to) have replies.           none
//
// The commands from `to` on have not run, and the router places them again. That is how a time
// slice ends, and also how a sealed shard or a lost replica returns its commands.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "service/pipeline.h"
#include "service/routing/routing_context.h"

namespace beachdb::service {

// Returns whether the shard has split, so that its commands must wait for the next view.
bool HasSplit(const ShardRoute& route);
// Returns an empty pipeline with the client and the modes of `parent`.
PipelineRef NewPartOf(const Pipeline& parent, const RoutingContext& context);

// Returns the error for a command whose reply from another node cannot be parsed.
Error MalformedReplyError();

class Part {
 public:
  // Creates a part that touches no data. If it has Pipeline::reads_latest, as SUBSCRIBE does, it
  // first waits until this node has caught up with every available shard of the view.
  Part(RoutingContext& context, PipelineRef pipeline, const ShardView* view);
  // Creates a part for a shard. The pipeline must have its final route and flags.
  Part(RoutingContext& context, PipelineRef pipeline, const ShardRoute& route);

  // Starts the part, or continues it if its barriers or its time have been reached.
  void Advance();
  void OnComplete();
  // Ends the part if its shard is unavailable, and returns whether it has done so.
  bool EndIfUnavailable();
  // Answers all commands with `why`, or the writes with `unknown` if they may have run. The
  // pipeline is abandoned.
  void Refuse(const Error& why, const Error& unknown);
  // Ends the wait of a blocking command, or keeps it from beginning.
  void EndWait(WaitEnd why) const;
  // Gives the pipeline up, because its replies are not needed.
  void Abandon() const;

  bool has_ended() const { return state_ == State::kEnded; }
  // Returns whether the part waits for something that only Advance notices.
  bool polls() const { return state_ == State::kAwaitsBarrier || state_ == State::kAwaitsTime; }
  // If it is true, another thread may still own the pipeline, and only its commands may be read.
  bool was_refused() const { return was_refused_; }
  // Returns whether the part was refused because its shard is unavailable.
  bool was_unavailable() const { return was_unavailable_; }
  const PipelineRef& pipeline() const { return pipeline_; }
  cluster::ShardNumber shard() const { return shard_; }  // 0 if the part touches no data
  std::size_t from() const { return from_; }
  // The next two functions require has_ended().
  std::size_t to() const { return was_refused_ ? pipeline_->commands().size() : pipeline_->next; }
  std::string& replies() { return was_refused_ ? refusals_ : pipeline_->replies; }

  // For each command of a copy, the index of the client's command that it serves.
  std::vector<std::size_t> origins;

 private:
  enum class State : std::uint8_t { kNew, kAwaitsBarrier, kAwaitsTime, kSubmitted, kEnded };

  Status Available() const;
  void Start();
  bool HasPassedBarriers();
  void Run();
  // Runs commands on the reactor. Returns false if a worker must continue.
  bool RunHere();
  void Submit();
  void End();

  RoutingContext* context_;
  PipelineRef pipeline_;
  cluster::ShardNumber shard_ = 0;
  std::size_t from_;
  State state_ = State::kNew;
  bool was_refused_ = false;
  bool was_unavailable_ = false;
  std::vector<std::pair<std::shared_ptr<Shard>, std::uint64_t>> barriers_;
  std::string refusals_;
};

}  // namespace beachdb::service
