// Takes the pipelines of one client to the threads that run them, and queues the replies. Every
// server uses this one path: a standalone server, a node of a cluster, and a sharded node.
//
//   run.h     covers a pipeline's next commands with one deadline, and times a blocking command.
//   part.h    takes commands through one shard: it awaits the read barrier, and then runs the
//             commands or submits them.
//   router.h  is the interface through which a sharded cluster divides a run into several parts.
//             Without sharding, a run has one part.
//
// Without sharding, most reads finish as soon as their barrier has passed, and get no run (see
// ReadAtOnce).
//
// Invariants:
//   1. Each command gets one reply, unless its client has left or its connection must close.
//   2. The next run of a pipeline begins only after all parts of the previous one have ended.
//   3. A command is submitted again only if its shard has returned it without running it.
//
// Thread safety: none. Only the thread that owns the session uses its dispatcher.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "service/dispatch/dispatch_context.h"
#include "service/dispatch/router.h"
#include "service/dispatch/run.h"
#include "service/pipeline.h"

namespace beachdb::service {

class Evaluator;

class Dispatcher {
 public:
  // The arguments must outlive the dispatcher. Its destructor abandons the commands in progress.
  Dispatcher(Service& service, Session& session, DispatchLoop& loop, ReplyQueue& replies)
      : context_{service, session, loop, replies} {}

  // If a run finishes, the next three functions return its pipeline, for reuse or, if commands are
  // left, for the next call of Begin. Otherwise, and if it was abandoned, they return null.
  //
  // Begins a run for the pipeline's next commands. REQUIRES: !has_ordered_run().
  PipelineRef Begin(PipelineRef pipeline);
  // Takes back a pipeline that the loop has submitted, unless it was abandoned in the meantime.
  PipelineRef OnComplete(const Pipeline& completed);
  // Continues the runs that do not wait for another thread. It stops after the first that finishes,
  // so that the caller can account for its replies.
  PipelineRef Poll();

  // Returns whether the pipeline only reads, and needs no run once its barrier has passed.
  // REQUIRES: DispatchLoop::MayReadWithoutRun is true.
  bool MayReadAtOnce(const Pipeline& pipeline) const;
  // Runs a time slice of such a pipeline at the time `now`, and queues its replies. The caller
  // passes the pipeline to Begin if commands are left. See Evaluator::RunSome for the arguments.
  void ReadAtOnce(Evaluator& evaluator, Pipeline& pipeline, std::size_t planned, std::uint64_t now);

  // Enforces the timeouts, and notices unavailable shards. Returns true if Poll must be called.
  bool Expire();
  // Ends the waits of the blocking commands that are in progress.
  void EndWaits(WaitEnd why);
  // Gives the token to the writes that are in progress, except those that wait for data.
  void MarkUnfinishedWrites(const Pause::Token& token);
  // Notes that the client will send nothing more. No command waits for data from now on.
  void OnClientLeft();
  // Notes that the client has probably left because it waited too long. From now on, each command
  // that reads many keys gets only a short time.
  void OnClientGaveUp();
  // Notes that the connection is broken. The runs that only read are dropped, and no blocking
  // command takes data from now on. The other writes still run.
  void OnPeerLost();
  // Notes a time in which the client had all its replies, and had begun no further request.
  void NoteSilence(std::uint64_t nanos) { context_.recent_writes.NoteSilence(nanos); }
  // Returns whether the client could send its present pipeline again without harm.
  bool may_repeat_writes() const { return context_.recent_writes.are_safe_to_repeat(); }

  std::size_t runs() const { return runs_.size(); }
  bool has_ordered_run() const { return !runs_.empty() && !runs_.back().is_unordered(); }
  // Returns whether the ordered run is a write that does not wait for data.
  bool runs_plain_write() const {
    return has_ordered_run() && runs_.back().pipeline()->route == Route::kWrite &&
           !runs_.back().may_block();
  }
  // Returns whether later commands of the pipeline have already run on other shards.
  bool holds_replies_of(const Pipeline& pipeline) const { return router_ && pipeline.next > 0; }
  // Returns whether Poll must be called each time that the loop is woken.
  bool polls() const { return polls_; }
  // Returns whether a run waits only for other threads to complete its parts.
  bool awaits_workers() const;
  // Returns when the oldest run began that is not a blocking command, or kForever.
  std::uint64_t busy_since() const;
  // Returns null until a command of this client has got a receipt.
  ReceiptNews* receipt_news() const { return context_.receipts.get(); }
  std::uint64_t due() const;  // Returns when Expire must be called, or kForever.
  // Returns whether invalidations must wait, because the reply to a tracked read is not sent yet.
  bool reads_tracked_keys() const { return context_.reads_tracked_keys; }
  // Returns whether this node of a cluster cannot serve the client, which should try another one.
  bool closes_when_answered() const { return context_.closes_when_answered; }

 private:
  bool Advance(Run& run);  // Returns true if the run has finished.
  // Removes a finished run, and returns its pipeline.
  PipelineRef Remove(std::list<Run>::iterator run);

  DispatchContext context_;
  std::list<Run> runs_;  // Only the last run can be ordered.
  // Between two runs of a pipeline, its router is kept here if it holds replies of later commands.
  std::unique_ptr<Router> router_;
  bool polls_ = false;
};

// Dispatches the remaining commands of the pipeline for a caller without an event loop, and returns
// their replies. It blocks the calling thread, for at most Pipeline::client.timeout in each run.
// The pipeline must not be reused. REQUIRES: the service is sharded, and the pipeline's route is
// kRead or kScan.
std::string DispatchAndWait(Service& service, Session& session, PipelineRef pipeline);

}  // namespace beachdb::service
