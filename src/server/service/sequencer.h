// Turns the write commands of all connections into batches: no locks on keys, and no retry.
//
//   Begin     takes pipelines, reads the clock once, evaluates them in order against the database
//   and
//             the turns under way, and proposes what they have written as one batch
//   Finish    a verdict has come: applies the batch, with one sync, and lets the replies go
//   Redo      the turn is lost, and so are all later ones: their commands are evaluated again
//
// What a turn may write, and what a loss makes of it:
//
//   kAll        the disk is full              kDeletions
//               it was replaced               kAll, once; then kNothing
//               its outcome is unknown        kNothing; who wrote in it hears UNKNOWN
//   kDeletions  any loss                      kNothing
//   kNothing    any loss                      every command is refused
//
// Invariants:
//   1. Nobody else writes to the database, so what a turn reads holds until it is applied.
//   2. No reply leaves before its turn is committed and applied, of a command that wrote nothing
//      neither: it may rest on what another has written.
//   3. A command whose writes may have happened is never evaluated again.
//   4. A durable write that changes nothing still makes the writes before it durable, because its
//      reply depends on them.
//
// Thread safety: none; one thread calls Step.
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
  // A turn takes short commands up to this much work, and then long ones: at least one.
  static constexpr std::uint64_t kTurnWorkMax = 2 * kSliceWork;

  explicit Sequencer(Service& service) : service_(service) {}

  // Begins a turn with pipelines from the front of `waiting`, and finishes the oldest, as far as
  // the commit log lets it. An answered pipeline may have commands left. False: there was nothing
  // to do.
  bool Step(FairQueue& waiting, std::vector<PipelineRef>& answered);

 private:
  enum class MayWrite : std::uint8_t { kAll, kDeletions, kNothing };
  // The commands [from, to) of a pipeline.
  struct PipelineSlice {
    PipelineRef pipeline;
    std::size_t from = 0;
    std::size_t to = 0;
    bool publishes = false;
  };
  enum class Effect : std::uint8_t { kNone, kWrote, kUnknown };
  struct Proposal {
    explicit Proposal(Service& service) : writes(service.watches, service.memory) {}
    WriteSet writes;
    std::vector<PipelineSlice> slices;
    std::vector<PipelineRef> skipped;  // planned, but without a share
    std::vector<Effect> effects;       // of each command of the shares
    WriteBatch batch;
    bool sync = false;
    bool puts = false;
    MayWrite may_write = MayWrite::kAll;
    Status failure;  // the latest
  };

  void Begin(FairQueue& waiting);
  void RunSlice(Evaluator& evaluator, Proposal& proposal, PipelineRef taken, std::size_t planned,
                FairQueue& waiting);
  // Returns nullopt if the command is too long for now, and has been undone.
  std::optional<Effect> RunNext(Evaluator& evaluator, Proposal& proposal, Pipeline& pipeline,
                                std::size_t planned);
  void Propose(Proposal& proposal);
  void Finish(ProposalResult result, std::vector<PipelineRef>& answered);
  ProposalResult Apply(const Proposal& proposal, std::uint64_t index);
  // False: it is given up, and its replies say so.
  bool Redo(Proposal& proposal, const ProposalResult& result);
  // Sends the turn's messages on their way, together with the pipelines of their publishers.
  void Publish(Proposal& proposal);
  static void Complete(Proposal& proposal, std::vector<PipelineRef>& answered);

  Service& service_;
  bool unsynced_ = false;          // The database may hold writes that are not durable yet.
  std::list<Proposal> proposals_;  // without a verdict, the oldest first
};

}  // namespace beachdb::service
