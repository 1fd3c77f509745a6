#include "service/sequencer.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/check.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Returns the error for a command that was not applied because of `cause`. A full disk and a
// shutdown keep their own error codes, and any other cause becomes TRYAGAIN.
Error RefusalFor(const Error& cause) {
  const bool persistent = cause.code() == Code::kNoSpace || cause.code() == Code::kShutDown;
  return persistent ? cause : TryAgain(cause.ToString());
}

}  // namespace

bool Sequencer::Step(FairQueue& waiting, std::vector<PipelineRef>& answered) {
  const bool begins = !waiting.empty() && proposals_.size() < service_.log.depth();
  if (begins) Begin(waiting);
  std::optional<ProposalResult> result =
      proposals_.empty() ? std::nullopt : service_.log.TakeResult();
  if (!result) return begins;
  Finish(*std::move(result), answered);
  if (proposals_.empty()) service_.log.NoteIdle();
  return true;
}

void Sequencer::Begin(FairQueue& waiting) {
  WriteSet* const below = proposals_.empty() ? nullptr : &proposals_.back().writes;
  Proposal& proposal = proposals_.emplace_back(service_);
  proposal.writes.below = below;
  proposal.failure = service_.health.halted();
  if (!proposal.failure.ok()) proposal.may_write = MayWrite::kNothing;

  Evaluator evaluator(service_, {.writes = &proposal.writes}, service_.log.BeginTurn());
  const std::uint64_t began = service_.clock.MonotonicNanos();
  const auto has_capacity = [&] {
    return evaluator.work() < kTurnWorkMax &&
           (proposal.slices.empty() ||
            proposal.slices.back().pipeline->timing.run - began < 5 * kSliceNanos);
  };
  std::deque<PipelineRef>& short_work = waiting.short_work();
  std::vector<std::size_t> planned;
  for (std::size_t commands = 0;
       planned.size() < short_work.size() && commands < kTurnCommandsMax;) {
    commands += short_work[planned.size()]->commands().size();
    planned.push_back(evaluator.Plan(*short_work[planned.size()]));
  }
  for (std::size_t i = 0; i < planned.size() && has_capacity(); ++i) {
    PipelineRef pipeline = std::move(short_work.front());
    short_work.pop_front();
    RunSlice(evaluator, proposal, std::move(pipeline), planned[i], waiting);
  }
  for (bool first = true; waiting.has_long() && (first || has_capacity()); first = false) {
    PipelineRef pipeline = waiting.PopLong();
    const std::size_t its_plan = evaluator.Plan(*pipeline);
    RunSlice(evaluator, proposal, std::move(pipeline), its_plan, waiting);
  }
  Propose(proposal);
}

void Sequencer::RunSlice(Evaluator& evaluator, Proposal& proposal, PipelineRef taken,
                         std::size_t planned, FairQueue& waiting) {
  Pipeline& pipeline = *taken;
  // Take fails if the connection no longer waits for this pipeline. Its commands are then skipped,
  // but it must stay alive until this batch is finished, because the evaluator's list of keys to
  // prefetch points into it.
  if (!pipeline.Take()) return proposal.skipped.push_back(std::move(taken));
  pipeline.timing.taken = pipeline.timing.run = service_.clock.MonotonicNanos();
  evaluator.BeginSlice();
  const std::size_t from = pipeline.next;
  const std::size_t changes = proposal.writes.changes().size();
  do {
    const std::optional<Effect> effect = RunNext(evaluator, proposal, pipeline, planned);
    if (!effect) break;
    proposal.effects.push_back(*effect);
  } while (!pipeline.done() && !evaluator.IsSliceOver(pipeline) &&
           pipeline.replies.size() < Pipeline::kBytesMax);
  if (pipeline.next > from) {
    const auto own = std::span(proposal.writes.changes()).subspan(changes);
    const bool publishes = std::any_of(own.begin(), own.end(), [](const Change& change) {
      return change.what == Change::What::kPublish;
    });
    return proposal.slices.push_back({std::move(taken), from, pipeline.next, publishes});
  }
  if (pipeline.Requeue()) waiting.Push(taken);
  proposal.skipped.push_back(std::move(taken));
}

std::optional<Sequencer::Effect> Sequencer::RunNext(Evaluator& evaluator, Proposal& proposal,
                                                    Pipeline& pipeline, std::size_t planned) {
  const std::size_t index = pipeline.next;
  const std::size_t replied = pipeline.replies.size();
  const WriteSet::Mark mark = proposal.writes.mark();
  if (!evaluator.Run(pipeline, planned, pipeline.replies)) return std::nullopt;

  bool stores = false;
  bool puts = false;
  bool syncs = !pipeline.commands()[index].buffered;
  for (const Change& change : std::span(proposal.writes.changes()).subspan(mark.changes)) {
    stores = stores || change.what != Change::What::kPublish;
    puts = puts || change.what == Change::What::kPut;
    syncs = syncs || change.what == Change::What::kSync;
  }
  if (!stores) {
    // The command changed nothing. If it is a durable write, such as a DEL of a missing key, its
    // reply still depends on earlier writes, so those must be synced first (invariant 4 in
    // sequencer.h).
    const CommandSpec* const spec = pipeline.commands()[index].spec;
    if (spec == nullptr || !spec->writes() || !syncs) return Effect::kNone;
    if (proposal.may_write != MayWrite::kNothing) proposal.sync = true;
    if (proposal.may_write != MayWrite::kNothing || !unsynced_) return Effect::kNone;
  } else if (proposal.may_write == MayWrite::kAll ||
             (proposal.may_write == MayWrite::kDeletions && !puts)) {
    proposal.sync = proposal.sync || syncs;
    proposal.puts = proposal.puts || puts;
    return Effect::kWrote;
  }
  // An earlier failure, such as a full disk, has restricted what this batch may write, and the
  // command breaks that restriction. Undo the command and reply with an error.
  proposal.writes.Rewind(mark);
  pipeline.replies.resize(replied);
  pipeline.Refuse(index, RefusalFor(proposal.failure.error()), pipeline.replies);
  service_.metrics.writes_refused.Add();
  return Effect::kNone;
}

void Sequencer::Propose(Proposal& proposal) {
  const Status built = proposal.writes.WriteTo(proposal.batch);
  // Building the batch cannot fail, because the server's size limits are lower than those of a
  // WriteBatch.
  CHECK(built.ok());
  service_.log.Propose(proposal.batch);
}

ProposalResult Sequencer::Apply(const Proposal& proposal, std::uint64_t index) {
  const std::shared_ptr<Db> db = service_.db.Current();
  BatchWrite write{&proposal.batch,
                   {proposal.sync ? Durability::kSync : Durability::kBuffered, index}};
  db->WriteMany({&write, 1});
  if (write.result.ok() && proposal.sync && proposal.batch.empty() && unsynced_)
    write.result = db->SyncWal();
  if (write.result.ok()) unsynced_ = !proposal.sync && (unsynced_ || !proposal.batch.empty());
  // Report the result to the health monitor, unless the batch succeeded and had no puts. Deletes
  // can succeed on a full disk, so their success does not show that writes work again.
  if (proposal.puts || !write.result.ok()) service_.health.NoteWrite(write.result);
  if (write.result.ok()) return {};
  // The database failed to apply the batch. The code below handles this only for a server without
  // replication, which has one pending proposal at a time. With replication, the batch would
  // already be committed in the replicated log and could not be undone.
  CHECK(proposals_.size() == 1);
  if (const Code code = write.result.error().code(); code == Code::kNoSpace || code == Code::kBusy)
    return {.outcome = ProposalOutcome::kReplaced, .why = write.result};
  // Find out whether the write failed while appending to the WAL or while syncing it, by syncing
  // again. The engine recovers from a failed append. After a failed sync it returns kShutDown, and
  // the server must become read-only.
  if (const Status probe = db->SyncWal(); !probe.ok() && probe.error().code() == Code::kShutDown) {
    service_.health.Halt(probe.error());
  }
  // The WAL may contain the failed batch, so record that there may be unsynced data. From now on,
  // even a write that changes nothing must wait for a successful sync before it is acknowledged.
  unsynced_ = true;
  return {.outcome = ProposalOutcome::kUnknown, .why = write.result};
}

void Sequencer::Finish(ProposalResult result, std::vector<PipelineRef>& answered) {
  if (result.outcome == ProposalOutcome::kCommitted)
    result = Apply(proposals_.front(), result.index);
  if (result.outcome == ProposalOutcome::kCommitted) {
    for (const Change& change : proposals_.front().writes.changes()) {
      if (change.what == Change::What::kSync) service_.last_save = service_.log.NowMs() / 1000;
    }
    service_.metrics.NoteCommitted(proposals_.front().batch.count(), proposals_.front().sync);
    service_.metrics.turns.Add();
    proposals_.front().writes.RunCommitHooks();
    Publish(proposals_.front());
    Complete(proposals_.front(), answered);
    proposals_.pop_front();
    if (!proposals_.empty()) proposals_.front().writes.below = nullptr;
    return;
  }
  // The proposal failed, and so did all later ones. Undo them, newest first, and then evaluate them
  // again in their original order.
  for (auto proposal = proposals_.rbegin(); proposal != proposals_.rend(); ++proposal)
    proposal->writes.Rewind({});
  WriteSet* below = nullptr;
  proposals_.remove_if([&](Proposal& proposal) {
    proposal.writes.below = below;
    const bool reproposed = Redo(proposal, result);
    if (reproposed) below = &proposal.writes;
    if (!reproposed) Complete(proposal, answered);
    return !reproposed;
  });
}

bool Sequencer::Redo(Proposal& proposal, const ProposalResult& result) {
  const bool gives_up = proposal.may_write == MayWrite::kNothing;
  if (result.outcome == ProposalOutcome::kUnknown || !proposal.failure.ok()) {
    proposal.may_write = MayWrite::kNothing;
  } else if (result.why.error().code() == Code::kNoSpace) {
    proposal.may_write = MayWrite::kDeletions;
  }
  proposal.failure = result.why;
  proposal.batch.Clear();
  proposal.sync = proposal.puts = false;

  Evaluator evaluator(service_, {.writes = &proposal.writes}, service_.log.BeginTurn());
  auto effect = proposal.effects.begin();
  for (const PipelineSlice& slice : proposal.slices) {
    Pipeline& pipeline = *slice.pipeline;
    const std::size_t planned = evaluator.Plan(pipeline);
    pipeline.replies.clear();
    for (pipeline.next = slice.from; pipeline.next < slice.to; ++effect) {
      if (*effect == Effect::kWrote && result.outcome == ProposalOutcome::kUnknown) {
        *effect = Effect::kUnknown;
        service_.metrics.writes_unknown.Add();
      }
      if (*effect != Effect::kUnknown && !gives_up) {
        // Run the command with the large work limit of a long command. With the small limit it
        // could be deferred to a later batch, which would change the order of the commands.
        pipeline.work_class = WorkClass::kLong;
        *effect = *RunNext(evaluator, proposal, pipeline, planned);
        continue;
      }
      const Error& why = result.why.error();
      pipeline.Refuse(
          pipeline.next,
          *effect == Effect::kUnknown ? UnknownOutcome(why.ToString()) : RefusalFor(why),
          pipeline.replies);
      pipeline.next = pipeline.After(pipeline.next);
    }
  }
  if (!gives_up) Propose(proposal);
  return !gives_up;
}

void Sequencer::Publish(Proposal& proposal) {
  std::shared_ptr<Broadcast> broadcast;
  for (const Change& change : proposal.writes.changes()) {
    if (change.what != Change::What::kPublish) continue;
    // Look up the subscribers after the commit, not when PUBLISH ran. A client may have subscribed
    // in between and read values from before this batch, and that client must still get the
    // message.
    std::uint64_t work = 0;
    Audiences audiences = service_.channels.AudiencesOf(change.key, work, UINT64_MAX);
    if (audiences.empty()) continue;
    if (broadcast == nullptr) broadcast = std::make_shared<Broadcast>(service_.memory);
    const auto message = std::make_shared<const Message>(service_.memory, change.key, change.value);
    for (auto& audience : audiences)
      broadcast->deliveries.push_back({message, std::move(audience)});
  }
  if (broadcast == nullptr) return;
  broadcast->charge.Set(broadcast->deliveries.capacity() * sizeof(Broadcast::Delivery));
  for (PipelineSlice& slice : proposal.slices) {
    if (!slice.publishes) continue;
    slice.pipeline->Account();
    broadcast->publishers.push_back(std::move(slice.pipeline));
  }
  service_.host.Deliver(broadcast);
}

void Sequencer::Complete(Proposal& proposal, std::vector<PipelineRef>& answered) {
  for (PipelineSlice& slice : proposal.slices) {
    if (slice.pipeline == nullptr) continue;
    slice.pipeline->Account();
    answered.push_back(std::move(slice.pipeline));
  }
}

}  // namespace beachdb::service
