// Runs the write commands of a standalone server on one thread, and commits them in batches.
// Because commands run one after another, they need no locks on keys and never conflict. One round
// of the sequencer is called a turn, and has these steps:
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

#include <list>
#include <vector>

#include "server_base/commit_log.h"
#include "service/limits/fair_queue.h"
#include "service/pipeline.h"
#include "service/write/proposal.h"

namespace beachdb::service {

class Sequencer {
 public:
  Sequencer(Shard& shard, CommitLog& log) : log_(log), service_(shard.service), shard_(shard) {}

  // Advances the sequencer by one step, and returns false if there was nothing to do. If the commit
  // log can accept another proposal, it runs pipelines from `waiting` and proposes their writes as
  // one batch. If the oldest proposal has a result, it finishes that batch and appends its
  // pipelines to `answered`. Those pipelines may still have commands left to run.
  bool Step(FairQueue& waiting, std::vector<PipelineRef>& answered);

 private:
  void Begin(FairQueue& waiting);
  void Propose(Proposal& proposal);
  void Finish(ProposalResult result, std::vector<PipelineRef>& answered);
  // Writes a committed batch to the database. If that fails, the result tells whether the batch may
  // have been applied.
  ProposalResult Apply(const Proposal& proposal);
  void KeepBatchMemory(Proposal& proposal);
  // Runs the commands of a failed proposal again, and proposes the new batch. Returns false if no
  // retry is left, in which case every command gets an error reply.
  bool Redo(Proposal& proposal, const ProposalResult& result);

  CommitLog& log_;
  Service& service_;
  Shard& shard_;
  bool unsynced_ = false;  // True if the database may contain writes that are not durable yet.
  std::uint64_t apply_nanos_ = 0;  // how long the latest batch took to be written and synced
  std::list<Proposal> proposals_;  // the pending proposals, oldest first
  WriteBatch spare_batch_;         // an empty batch, whose memory the next turn reuses
};

}  // namespace beachdb::service
