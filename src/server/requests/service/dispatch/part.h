// A part is a pipeline on its way through one shard. It is the client's own pipeline, unless a
// router has copied some of the commands.
//
//   State           Meaning                                            Next states
//   kNew            Advance has not been called.                       all
//   kAwaitsUsers    The node may have missed a change of the users.    kAwaitsBarrier, kEnded
//   kAwaitsBarrier  The part waits for its read barriers, if any.      all below
//   kAwaitsTime     A local read waits for a time to be logged.        kSubmitted, kEnded
//   kSubmitted      A worker pool, the sequencer or an observer has    kAwaitsTime, kEnded
//                   the pipeline.
//   kEnded          The commands before `to` have replies.             none
//
// The commands from `to` on have not run, and become a new part. That is how a time slice ends, and
// also how a sealed shard or a lost replica returns its commands.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server_base/slots.h"
#include "service/dispatch/dispatch_context.h"
#include "service/pipeline.h"
#include "service/time_units.h"

namespace beachdb::service {

// Returns whether the shard can run the pipeline, or the TRYAGAIN error with the cause.
Status AvailableFor(const Pipeline& pipeline, const Shard& shard);
// Returns whether a replica, although it follows its leader, may not keep up for this read. That
// happens on a full or slow disk.
bool MayMissBarrier(const Pipeline& pipeline, const Shard& replica);
// Returns whether a command from index `from` on subscribes or unsubscribes. Its client must get a
// closed connection instead of TRYAGAIN: libraries such as ioredis subscribe again after a lost
// connection, but give their channels up for good after an error, which Redis never sends here.
bool ChangesSubscriptions(const Pipeline& pipeline, std::size_t from);

class Part {
 public:
  // Says what Pipeline::shard is. Only a sharded cluster has the last four.
  enum class Target : std::uint8_t {
    kOnlyShard,  // It has all data of the server.
    kReplica,    // It is a local replica, which returns the reads that it cannot serve.
    kLeader,     // It is a local replica, which returns the writes if it no longer leads.
    kObserver,   // It sends writes to the leader, and reads to a replica.
    kNode,       // It is the root, and the commands touch no data.
  };

  // The pipeline must have its final shard, route and flags.
  Part(DispatchContext& context, PipelineRef pipeline, Target target);
  // Notes that the pipeline is the client's own, whose replies are next in order.
  void MarkAsOwn() { is_own_ = true; }
  // Makes the part wait for a read barrier of another shard too. Call it before Advance.
  void AwaitBarrierOf(std::shared_ptr<Shard> other);

  // Starts the part, or continues it if its barriers or its time have been reached. If it runs the
  // reads of the client's own pipeline, their replies go directly to the client's queue.
  void Advance();
  void OnComplete();
  // Ends the part if its shard is unavailable.
  void EndIfUnavailable();
  // Answers all commands with `why`, or the writes with `unknown` if they may have run. The
  // pipeline is abandoned.
  void Refuse(const Error& why, const Error& unknown);
  // Ends the wait of a blocking command, or keeps it from beginning.
  void EndWait(WaitEnd why) const;
  // Gives the pipeline up, because its replies are not needed.
  void Abandon() const;

  bool is_own() const { return is_own_; }
  bool has_ended() const { return state_ == State::kEnded; }
  // Returns whether the part waits for something that only Advance notices.
  bool polls() const {
    return state_ == State::kAwaitsUsers || state_ == State::kAwaitsBarrier ||
           state_ == State::kAwaitsTime;
  }
  // Returns the time at which a postponed read runs again, or kForever.
  std::uint64_t due() const {
    const std::uint64_t until =
        state_ == State::kAwaitsTime ? pipeline_->evaluation.postponed_until : 0;
    return until != 0 ? until : kForever;
  }
  // Another thread may still own the pipeline of a refused part, so read only its commands.
  bool was_refused() const { return was_refused_; }
  const PipelineRef& pipeline() const { return pipeline_; }
  cluster::ShardNumber shard() const { return shard_; }  // 0 for Target::kNode
  // The next three functions require has_ended(). replies() answers the commands in [from, to).
  std::size_t from() const { return from_; }
  std::size_t to() const { return was_refused_ ? pipeline_->commands().size() : pipeline_->next; }
  std::string& replies() { return was_refused_ ? refusals_ : pipeline_->replies; }

  // For each command of a router's copy, the index of the client's command that it serves.
  std::vector<std::size_t> origins;

 private:
  enum class State : std::uint8_t {
    kNew,
    kAwaitsUsers,
    kAwaitsBarrier,
    kAwaitsTime,
    kSubmitted,
    kEnded
  };

  void Start();
  void ResumeWithUsers();
  void AwaitBarrier();
  // Ends a part that waits for the users, if the node has lost its cluster or is stopping.
  void EndIfCutOff();
  Status Available() const;
  // Returns whether a barrier may never pass, because its shard has split or stopped its reads.
  bool IsOutdated() const;
  bool HasPassedBarriers();
  void Run();
  // Runs commands on the reactor. Returns false if a worker must continue.
  bool RunHere();
  void Submit();
  void End();

  DispatchContext* context_;
  PipelineRef pipeline_;
  Target target_;
  State state_ = State::kNew;
  bool is_own_ = false;
  bool was_refused_ = false;
  bool is_unavailable_ = false;
  cluster::ShardNumber shard_;
  std::size_t from_;
  std::optional<std::uint64_t> barrier_;  // of Pipeline::shard
  std::vector<std::pair<std::shared_ptr<Shard>, std::uint64_t>> other_barriers_;
  std::string refusals_;
};

}  // namespace beachdb::service
