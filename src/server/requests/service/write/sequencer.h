// Runs the write commands of a standalone server on one thread, and commits them in batches.
// Because commands run one after another, they need no locks on keys and never conflict. One round
// of the sequencer is called a turn, and has these steps:
//
//   Evaluate  Takes waiting pipelines, reads the clock once, and runs their commands in order
//             against the database and the writes of the turn.
//   Write     Writes the turn's batch to the database, with at most one sync.
//   Redo      Runs if that write has failed. It undoes the commands and runs them again, and the
//             turn continues with Write.
//
// Each failure restricts what the next attempt of the turn may write (MayWrite):
//
//   Attempt     Failure                    Next attempt
//   kAll        The disk is full.          kRemovals
//   kAll        An error before the WAL.   kAll after the first failure, kNothing after the second
//   kAll        The outcome is unknown.    kNothing; commands that wrote get an UNKNOWN error
//   kRemovals   The reserve is too small.  kRemovals without receipts, then also without large
//                                          removals, then kDeletions
//   kRemovals   Any other failure.         kNothing
//   kDeletions  Any failure.               kNothing
//   kNothing    Any failure.               None; every command gets an error
//
// Invariants:
//   1. Only the sequencer writes to the database, so the values that a turn has read stay current
//      until the turn is applied.
//   2. No reply is sent until the batch of its turn is written. This includes commands that wrote
//      nothing, because they may have read another command's uncommitted write.
//   3. A command whose writes may have been applied is never evaluated again.
//   4. A durable write that changes nothing still makes all earlier writes durable, because its
//      reply depends on them.
//
// Thread safety: none. One thread calls Step.
#pragma once

#include <cstdint>
#include <vector>

#include "server_base/clock_records.h"
#include "server_base/standalone_log.h"
#include "service/limits/fair_queue.h"
#include "service/pipeline.h"
#include "service/write/low_space.h"
#include "service/write/proposal.h"

namespace beachdb::service {

class Sequencer {
 public:
  Sequencer(Shard& shard, StandaloneLog& log) : log_(log), service_(shard.service), shard_(shard) {}

  // Runs one turn with pipelines from `waiting`, and returns false if there was nothing to do. It
  // appends the pipelines of the turn to `answered`. They may still have commands left to run.
  bool Step(FairQueue& waiting, std::vector<PipelineRef>& answered);

 private:
  // Reads the date of the next turn, and writes the records of the clocks if they are due.
  void RecordClocks();
  // Appends that date for the archive, unless the batch is empty.
  void AddTimeStamp(WriteBatch& batch) const;
  void Evaluate(Proposal& proposal, FairQueue& waiting);
  void BuildBatch(Proposal& proposal) const;
  Status Write(const Proposal& proposal);
  // Returns false if no attempt is left, in which case every command has an error reply.
  bool Redo(Proposal& proposal, const Error& why);
  void KeepBatchMemory(Proposal& proposal);

  StandaloneLog& log_;
  Service& service_;
  Shard& shard_;
  ClockRecorder clocks_{*shard_.db.Current(), service_.logger};
  FreeSpaceMeter free_space_{shard_};
  bool unsynced_ = false;  // True if the database may contain writes that are not durable yet.
  std::uint64_t apply_nanos_ = 0;  // how long the latest batch took to be written and synced
  WriteBatch spare_batch_;         // an empty batch, whose memory the next turn reuses
};

}  // namespace beachdb::service
