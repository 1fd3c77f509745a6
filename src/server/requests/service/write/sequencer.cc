#include "service/write/sequencer.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "server_base/time_stamp.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/write/own_writes.h"

namespace beachdb::service {
namespace {

// Returns whether a batch that has failed with `error` may still be in the WAL (see Db::WriteMany).
bool MayBeApplied(const Error& error) {
  return error.code() != Code::kNoSpace && error.code() != Code::kBusy;
}

using Effect = Proposal::Effect;
using MayWrite = Proposal::MayWrite;

// Restricts the attempt after one that has failed with `why`, as the table in sequencer.h says.
void RestrictNextAttempt(Proposal& proposal, const Error& why) {
  const bool is_full = why.code() == Code::kNoSpace;
  if (is_full && proposal.may_write == MayWrite::kRemovals && proposal.rewrites) {
    if (std::exchange(proposal.writes.receipt_bytes_left, 0) > 0) return;
    if (std::exchange(proposal.large_removal_bytes_left, 0) > 0) return;
    proposal.may_write = MayWrite::kDeletions;
  } else if (MayBeApplied(why) || !proposal.failure.ok()) {
    proposal.may_write = MayWrite::kNothing;
  } else if (is_full) {
    proposal.may_write = MayWrite::kRemovals;
  }
}

}  // namespace

bool Sequencer::Step(FairQueue& waiting, std::vector<PipelineRef>& answered) {
  Waiters& waiters = shard_.waiters;
  for (PipelineRef& pipeline : waiters.TakeInterrupted()) {
    if (waiters.Remove(*pipeline)) waiting.Push(std::move(pipeline));
  }
  RecordClocks();
  if (waiting.empty() && !waiters.has_ready()) return false;

  Proposal proposal(shard_);
  Evaluate(proposal, waiting);
  Status written = Write(proposal);
  while (!written.ok() && Redo(proposal, written.error())) written = Write(proposal);
  if (written.ok()) {
    proposal.Commit(answered);
    KeepBatchMemory(proposal);
  } else {
    proposal.Complete(answered);
  }
  log_.EndTurn();
  return true;
}

void Sequencer::RecordClocks() {
  Clock& clock = service_.clock;
  clocks_.Observe({.before_ms = clock.MonotonicNanos() / kMillisecond,
                   .date_ms = clock.WallMicros() / 1000,
                   .after_ms = clock.MonotonicNanos() / kMillisecond,
                   .lead_ms = log_.ClockLeadMs()});
  if (!clocks_.is_due() || !shard_.health.halted().ok()) return;
  Proposal proposal(shard_);
  clocks_.AddTo(proposal.batch);
  proposal.batch.CountAsDeletion();
  proposal.sync = true;
  MarkOwnWrite(shard_, proposal.batch);
  AddTimeStamp(proposal.batch);
  // Write reports a failure, and the next step tries again.
  if (Write(proposal).ok()) clocks_.NoteWritten();
}

void Sequencer::AddTimeStamp(WriteBatch& batch) const {
  if (shard_.archive == nullptr || batch.empty()) return;
  const Status added = batch.Delete(TimeStampKey(clocks_.date_ms()));
  CHECK(added.ok());
}

void Sequencer::Evaluate(Proposal& proposal, FairQueue& waiting) {
  std::swap(proposal.batch, spare_batch_);
  proposal.failure = shard_.health.halted();
  if (!proposal.failure.ok()) proposal.may_write = MayWrite::kNothing;
  proposal.writes.refuses_jobs = GuardsJobQueues(shard_) && free_space_.IsNearlyFull();

  proposal.follows_unsynced = unsynced_;
  Evaluator evaluator(shard_, {.writes = &proposal.writes}, log_.BeginTurn());
  // A turn that takes much longer than its sync saves little by growing. If it ends, the clients
  // that it answers prepare their next requests while the others are served.
  constexpr std::uint64_t kTurnNanosMin = 2 * kMillisecond;
  proposal.Fill(evaluator, waiting,
                std::clamp(3 * apply_nanos_ / 2, kTurnNanosMin, Proposal::kTurnNanosMax));
  BuildBatch(proposal);
}

void Sequencer::BuildBatch(Proposal& proposal) const {
  proposal.BuildBatch();
  if (!proposal.puts) proposal.batch.CountAsDeletion();
  MarkOwnWrite(shard_, proposal.batch,
               proposal.changes_data ? OwnWrite::kChangesData : OwnWrite::kKeepsData);
  AddTimeStamp(proposal.batch);
}

Status Sequencer::Write(const Proposal& proposal) {
  log_.EndCommands();
  const std::shared_ptr<Db> db = shard_.db.Current();
  free_space_.NoteWritten(proposal.batch.bytes().size());
  BatchWrite write{&proposal.batch, {proposal.sync ? Durability::kSync : Durability::kBuffered}};
  const std::uint64_t began = service_.clock.MonotonicNanos();
  db->WriteMany({&write, 1});
  apply_nanos_ = service_.clock.MonotonicNanos() - began;
  if (write.result.ok() && proposal.sync && proposal.batch.empty() && unsynced_)
    write.result = db->SyncWal();
  if (write.result.ok()) unsynced_ = !proposal.sync && (unsynced_ || !proposal.batch.empty());
  // Report the result to the health monitor, unless the batch succeeded and had no puts. Deletes
  // can succeed on a full disk, so their success does not show that writes work again.
  if (proposal.puts || !write.result.ok()) shard_.health.NoteWrite(write.result);
  if (write.result.ok() || !MayBeApplied(write.result.error())) return write.result;
  // Find out whether the write failed while appending to the WAL or while syncing it, by syncing
  // again. The engine recovers from a failed append. After a failed sync it returns kShutDown, and
  // the server must become read-only.
  if (const Status probe = db->SyncWal(); !probe.ok() && probe.error().code() == Code::kShutDown) {
    shard_.health.Halt(probe.error());
  }
  // The WAL may contain the failed batch, so record that there may be unsynced data. From now on,
  // even a write that changes nothing must wait for a successful sync before it is acknowledged.
  unsynced_ = true;
  shard_.cache->Invalidate();
  return write.result;
}

// A batch that grows anew in each turn copies large values twice and causes page faults. The batch
// of a proposal that has failed before may hold more memory than its size shows.
void Sequencer::KeepBatchMemory(Proposal& proposal) {
  constexpr std::size_t kKeptBytesMax = 2 * Proposal::kTurnWorkMax;  // an ordinary turn
  if (!proposal.failure.ok() || proposal.batch.bytes().size() > kKeptBytesMax) return;
  proposal.batch.Clear();
  std::swap(proposal.batch, spare_batch_);
}

bool Sequencer::Redo(Proposal& proposal, const Error& why) {
  proposal.writes.Rewind({});
  const bool gives_up = proposal.may_write == MayWrite::kNothing;
  RestrictNextAttempt(proposal, why);
  if (why.code() == Code::kNoSpace) proposal.writes.refuses_jobs = GuardsJobQueues(shard_);
  proposal.failure = why;
  proposal.batch.Clear();
  proposal.sync = proposal.puts = proposal.rewrites = false;

  proposal.follows_unsynced = unsynced_;
  Evaluator evaluator(shard_, {.writes = &proposal.writes}, log_.BeginTurn());
  auto effect = proposal.effects.begin();
  for (Proposal::PipelineSlice& slice : proposal.slices) {
    Pipeline& pipeline = *slice.pipeline;
    const std::size_t planned = evaluator.Plan(pipeline);
    pipeline.replies.clear();
    for (pipeline.next = slice.from; pipeline.next < slice.to; ++effect) {
      if (*effect == Effect::kWrote && MayBeApplied(why)) {
        *effect = Effect::kUnknown;
        service_.metrics.writes_unknown.Add();
      }
      if (*effect != Effect::kUnknown && !gives_up) {
        // The command must not be put off to a later batch, which would change the order of the
        // commands.
        const std::optional<Effect> redone = proposal.RunNow(evaluator, pipeline, planned);
        *effect = redone.value_or(Effect::kNone);
        if (redone) continue;
        // The data that the command had found is gone. It can wait if nothing else of its pipeline
        // has run.
        if (pipeline.next == pipeline.wait.command && pipeline.After(pipeline.next) == slice.to) {
          effect = proposal.effects.erase(effect);
          proposal.Park(std::move(slice.pipeline));
          break;
        }
      }
      pipeline.Refuse(
          pipeline.next,
          *effect == Effect::kUnknown ? UnknownOutcome(why.ToString()) : RefusalFor(why),
          pipeline.replies);
      pipeline.next = pipeline.After(pipeline.next);
    }
  }
  std::erase_if(proposal.slices, [](const auto& slice) { return slice.pipeline == nullptr; });
  if (!gives_up) BuildBatch(proposal);
  shard_.waiters.NoteAllChanged();
  return !gives_up;
}

}  // namespace beachdb::service
