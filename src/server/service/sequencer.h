// Runs the write commands of all connections on one thread, and commits them in batches. Because
// commands run one after another, they need no locks on keys and never conflict. One round of the
// sequencer is called a turn, and has these steps:
//
//   Begin   Takes waiting pipelines, reads the clock once, and evaluates their commands in order
//           against the database and the writes of all pending turns. It then proposes the turn's
//           writes to the commit log as one batch.
//   Finish  Runs when the proposal has a result. It applies a committed batch to the database, with
//           at most one sync, and releases the replies.
//   Redo    Runs if the proposal failed, which also fails all later proposals. It evaluates their
//           commands again.
//
// Each failure restricts what the next attempt of the turn may write (MayWrite):
//
//   Attempt     Failure                    Next attempt
//   kAll        The disk is full.          kDeletions
//   kAll        The proposal was replaced. kAll after the first failure, kNothing after the second
//   kAll        The outcome is unknown.    kNothing; commands that wrote get an UNKNOWN error
//   kDeletions  Any failure.               kNothing
//   kNothing    Any failure.               None; every command gets an error
//
// Invariants:
//   1. Only the sequencer writes to the database, so the values that a turn has read stay current
//      until the turn is applied.
//   2. No reply is sent until its turn is committed and applied. This includes commands that wrote
//      nothing, because they may have read another command's uncommitted write.
//   3. A command whose writes may have been applied is never evaluated again.
//   4. A durable write that changes nothing still makes all earlier writes durable, because its
//      reply depends on them.
//
// Thread safety: none. One thread calls Step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "service/evaluator.h"
#include "service/fair_queue.h"
#include "service/pipeline.h"
#include "service/write_set.h"

namespace beachdb::service {

class Sequencer {
 public:
  static constexpr std::size_t kTurnCommandsMax = 4096;
  // The work limit of one turn (one batch of commands). The sequencer first runs cheap commands and
  // then expensive ones, until it reaches this limit. If expensive commands are waiting, it always
  // runs at least one, so that they do not starve.
  static constexpr std::uint64_t kTurnWorkMax = 2 * kSliceWork;

  explicit Sequencer(Service& service) : service_(service) {}

  // Advances the sequencer by one step, and returns false if there was nothing to do. If the commit
  // log can accept another proposal, it runs pipelines from `waiting` and proposes their writes as
  // one batch. If the oldest proposal has a result, it finishes that batch and appends its
  // pipelines to `answered`. Those pipelines may still have commands left to run.
  bool Step(FairQueue& waiting, std::vector<PipelineRef>& answered);

 private:
  enum class MayWrite : std::uint8_t { kAll, kDeletions, kNothing };
  // The commands of one pipeline that ran as part of a batch. Their indexes are [from, to).
  struct PipelineSlice {
    PipelineRef pipeline;
    std::size_t from = 0;
    std::size_t to = 0;
    bool publishes = false;
  };
  // Records whether a command added writes to the batch. kUnknown means that it did, but that the
  // writes may or may not have been applied.
  enum class Effect : std::uint8_t { kNone, kWrote, kUnknown };
  struct Proposal {
    explicit Proposal(Service& service) : writes(service.watches, service.memory) {}
    WriteSet writes;
    std::vector<PipelineSlice> slices;
    // The pipelines that were taken from the queue for this batch but ran no command. They are kept
    // alive because the evaluator's list of keys to prefetch points into them.
    std::vector<PipelineRef> skipped;
    std::vector<Effect> effects;  // one for each command in `slices`, in order
    WriteBatch batch;
    bool sync = false;
    bool puts = false;
    MayWrite may_write = MayWrite::kAll;
    Status failure;  // why the latest attempt failed; OK if none has failed
  };

  void Begin(FairQueue& waiting);
  void RunSlice(Evaluator& evaluator, Proposal& proposal, PipelineRef taken, std::size_t planned,
                FairQueue& waiting);
  // Runs the pipeline's next command and returns whether it wrote (see Effect). Returns nullopt if
  // the command turned out to be expensive and was undone, so that it can run again with a larger
  // work limit.
  std::optional<Effect> RunNext(Evaluator& evaluator, Proposal& proposal, Pipeline& pipeline,
                                std::size_t planned);
  void Propose(Proposal& proposal);
  void Finish(ProposalResult result, std::vector<PipelineRef>& answered);
  // Writes a committed batch to the database. If that fails, the result tells whether the batch may
  // have been applied.
  ProposalResult Apply(const Proposal& proposal, std::uint64_t index);
  // Runs the commands of a failed proposal again, and proposes the new batch. Returns false if no
  // retry is left, in which case every command gets an error reply.
  bool Redo(Proposal& proposal, const ProposalResult& result);
  // Passes the pub/sub messages of a committed batch to the reactors for delivery. The publishers'
  // pipelines are passed along, so that the publishers get their replies only after the delivery.
  void Publish(Proposal& proposal);
  static void Complete(Proposal& proposal, std::vector<PipelineRef>& answered);

  Service& service_;
  bool unsynced_ = false;  // True if the database may contain writes that are not durable yet.
  std::list<Proposal> proposals_;  // the pending proposals, oldest first
};

}  // namespace beachdb::service
