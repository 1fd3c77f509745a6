#include "service/write/proposal.h"

#include <algorithm>
#include <deque>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/strings.h"
#include "search/index_state.h"
#include "server_base/cleanup_note.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/keyspace.h"
#include "service/notify/tracking.h"
#include "service/sharded/ownership.h"
#include "service/write/low_space.h"
#include "service/write/own_writes.h"

namespace beachdb::service {
namespace {

// Disconnects the subscribers that will miss a message.
void DropSubscribers(Service& service, const Audiences& audiences) {
  for (const auto& audience : audiences) {
    service.logger.Warning(
        fmt::format("dropping the {} subscribers of '{}', because messages arrive faster than "
                    "this node delivers them, and fill a quarter of client-memory",
                    audience->connections.size(), EscapeBytes(audience->subscription.name)));
    for (const std::uint64_t connection : audience->connections) {
      service.metrics.dropped_stalled.Add();
      service.channels.Remove(audience->subscription, connection);
      service.host.Disconnect(connection);
    }
  }
}

// Returns whether the size of its arguments explains why the pipeline's next command is long work.
bool IsLongOnlyBySize(const Pipeline& pipeline) {
  const Command& command = pipeline.commands()[pipeline.next];
  return command.members == 0 && command.spec != nullptr && !command.spec->has(kScripting) &&
         pipeline.SizeOf(pipeline.next) >= kShortCommandWork / 4;
}

}  // namespace

Error RefusalFor(const Error& cause) {
  const bool persistent = cause.code() == Code::kNoSpace || cause.code() == Code::kShutDown;
  return persistent ? cause : TryAgain(cause.ToString());
}

bool Proposal::Fill(Evaluator& evaluator, FairQueue& waiting, std::uint64_t nanos_max) {
  // The waiters that are left from earlier turns must not use up the share of the other commands.
  ServeWaiters(evaluator);
  AddServedSlices();
  const std::uint64_t work_end = evaluator.work() + kTurnWorkMax;
  const std::size_t first_slice = slices.size();
  const std::uint64_t began = service_.clock.MonotonicNanos();
  const auto has_capacity = [&] {
    return evaluator.work() < work_end &&
           (slices.size() == first_slice || slices.back().pipeline->timing.run - began < nanos_max);
  };
  std::deque<PipelineRef>& short_work = waiting.short_work();
  std::vector<std::size_t> planned;
  std::size_t commands = 0;
  const auto prefetch = [&](std::size_t i, void (Pipeline::*load)() const) {
    if (i < short_work.size()) (*short_work[i].*load)();
  };
  while (planned.size() < short_work.size() && commands < kTurnCommandsMax) {
    prefetch(planned.size() + 2, &Pipeline::Prefetch);
    prefetch(planned.size() + 1, &Pipeline::PrefetchBuffers);
    commands += short_work[planned.size()]->commands().size();
    planned.push_back(evaluator.Plan(*short_work[planned.size()]));
  }
  writes.Expect(2 * commands);
  for (std::size_t i = 0; i < planned.size() && has_capacity(); ++i) {
    PipelineRef pipeline = std::move(short_work.front());
    short_work.pop_front();
    RunSlice(evaluator, std::move(pipeline), planned[i], waiting);
  }
  for (bool first = true; waiting.has_long() && (first || has_capacity()); first = false) {
    if (writes.below != nullptr && !IsLongOnlyBySize(waiting.PeekLong())) return false;
    PipelineRef pipeline = waiting.PopLong();
    const std::size_t long_plan = evaluator.Plan(*pipeline);
    // The first slice gets the credit of a full cache with which the turn began. Otherwise the
    // short commands could use it up in every turn.
    const std::uint64_t spent = first ? std::exchange(writes.cache_bytes, 0) : 0;
    RunSlice(evaluator, std::move(pipeline), long_plan, waiting);
    writes.cache_bytes += spent;
  }
  return true;
}

void Proposal::RunSlice(Evaluator& evaluator, PipelineRef taken, std::size_t planned,
                        FairQueue& waiting) {
  Pipeline& pipeline = *taken;
  // Take fails if the connection no longer waits for this pipeline. Its commands are then skipped,
  // but it must stay alive until this batch is finished, because the evaluator's list of keys to
  // prefetch points into it.
  if (!pipeline.Take()) return skipped_.push_back(std::move(taken));
  pipeline.timing.taken = pipeline.timing.run = service_.clock.MonotonicNanos();
  evaluator.BeginSlice();
  const std::size_t from = pipeline.next;
  const std::size_t changes = writes.changes().size();
  do {
    const std::optional<Effect> effect =
        RunNext(evaluator, pipeline, planned, IfCacheIsFull::kWait);
    if (!effect) break;
    effects.push_back(*effect);
    if (shard_.waiters.empty()) {
      changes_shown_to_waiters_ = writes.changes().size();
    } else {
      ServeWaiters(evaluator);
    }
  } while (!pipeline.done() && !evaluator.IsSliceOver(pipeline) &&
           pipeline.replies.size() < Pipeline::kBytesMax);
  if (pipeline.next > from) {
    const auto own = std::span(writes.changes()).subspan(changes);
    const bool publishes = std::any_of(own.begin(), own.end(), [](const Change& change) {
      return change.what == Change::What::kPublish;
    });
    pipeline.evaluation.cold_read.reset();
    slices.push_back({std::move(taken), from, pipeline.next, publishes});
    return AddServedSlices();
  }
  skipped_.push_back(taken);
  PutOff(std::move(taken), evaluator.blocked(), waiting);
}

void Proposal::PutOff(PipelineRef pipeline, bool is_blocked, FairQueue& waiting) {
  if (is_blocked) return Park(std::move(pipeline));
  if (!pipeline->Requeue()) return;
  if (awaits_eviction_) return shard_.cache->Hold(std::move(pipeline), writes);
  if (pipeline->evaluation.cold_read == nullptr) return waiting.Push(std::move(pipeline));
  pipeline->evaluation.cold_tries +=
      pipeline->evaluation.work_class == WorkClass::kShort ? 1 : ColdRead::kLongWorkTries;
  service_.metrics.writes_deferred.Add();
  service_.host.Prefetch(std::move(pipeline));
}

void Proposal::Park(PipelineRef pipeline) {
  if (!pipeline->Requeue()) return;
  shard_.waiters.Park(pipeline);
  parked.push_back(std::move(pipeline));
}

// A turn serves waiters for a limited time. The next turn continues with the queues that are left.
void Proposal::ServeWaiters(Evaluator& evaluator) {
  Waiters& waiters = shard_.waiters;
  for (;;) {
    while (changes_shown_to_waiters_ < writes.changes().size())
      waiters.NoteWrite(writes.changes()[changes_shown_to_waiters_++]);
    if (!waiters.has_ready() || evaluator.work() >= 2 * kTurnWorkMax) return;
    PipelineRef waiter = waiters.NextReady(writes);
    if (waiter == nullptr) return;
    std::optional<Effect> effect;
    const std::size_t from = waiter->next;
    if (waiter->Take()) {
      waiter->timing.taken = waiter->timing.run = service_.clock.MonotonicNanos();
      effect = RunNow(evaluator, *waiter, Evaluator::kUnplanned);
      if (!effect && waiter->Requeue()) continue;
    }
    waiters.Remove(*waiter);
    if (effect) served_.push_back({{waiter, from, waiter->next}, *effect});
  }
}

void Proposal::AddServedSlices() {
  for (auto& [slice, effect] : served_) {
    slices.push_back(std::move(slice));
    effects.push_back(effect);
  }
  served_.clear();
}

std::optional<Proposal::Effect> Proposal::RunNow(Evaluator& evaluator, Pipeline& pipeline,
                                                 std::size_t planned) {
  pipeline.evaluation.work_class = WorkClass::kLong;
  pipeline.evaluation.cold_tries = ColdRead::kTriesMax;
  return RunNext(evaluator, pipeline, planned, IfCacheIsFull::kWrite);
}

std::optional<Proposal::Effect> Proposal::RunNext(Evaluator& evaluator, Pipeline& pipeline,
                                                  std::size_t planned, IfCacheIsFull if_full) {
  awaits_eviction_ = false;
  const std::size_t index = pipeline.next;
  const std::size_t replied = pipeline.replies.size();
  const WriteSet::Mark mark = writes.mark();
  const CommandSpec* const spec = pipeline.commands()[index].spec;
  if (!evaluator.Run(pipeline, planned, pipeline.replies)) {
    // Only a blocked command can have left writes.
    if (writes.changes().size() > mark.changes && !Admit(spec, mark).ok()) writes.Rewind(mark);
    if (writes.changes().size() > mark.changes) sync = true;
    return std::nullopt;
  }

  bool stores = false;
  bool syncs = !pipeline.commands()[index].buffered;
  for (const Change& change : std::span(writes.changes()).subspan(mark.changes)) {
    stores = stores || change.what != Change::What::kPublish;
    syncs = syncs || change.what == Change::What::kSync;
  }
  const Status admitted = stores ? Admit(spec, mark) : failure;
  if (!stores) {
    // The command changed nothing. If it is a durable write, such as a DEL of a missing key, its
    // reply still depends on earlier writes, so those must be synced first (invariant 4 in
    // sequencer.h).
    if (spec == nullptr || !spec->writes() || !syncs) return Effect::kNone;
    if (may_write != MayWrite::kNothing) sync = true;
    if (may_write != MayWrite::kNothing || !follows_unsynced) return Effect::kNone;
  } else if (admitted.ok() && (!shard_.cache->is_on() || if_full == IfCacheIsFull::kWrite ||
                               shard_.cache->Admit(writes, mark))) {
    sync = sync || syncs;
    writes.DropOverwritten({}, mark);
    return Effect::kWrote;
  }
  writes.Rewind(mark);
  pipeline.replies.resize(replied);
  if (admitted.ok()) {
    awaits_eviction_ = true;
    pipeline.next = index;
    return std::nullopt;
  }
  // An earlier failure or a lack of space has restricted what this batch may write, and the
  // command breaks that restriction.
  pipeline.Refuse(index, RefusalFor(admitted.error()), pipeline.replies);
  service_.metrics.writes_refused.Add();
  return Effect::kNone;
}

Status Proposal::Admit(const CommandSpec* spec, WriteSet::Mark mark) {
  using enum Change::Purpose;
  if (may_write == MayWrite::kNothing) return failure;
  if (!client_refusal.ok() &&
      (spec == nullptr || !(spec->has(kServerOnly) || spec->name == "beach.sweep")))
    return client_refusal;
  bool adds = false;
  bool has_put = false;
  bool rewrites_index = false;
  std::uint64_t removal_bytes = 0;
  for (const Change& change : std::span(writes.changes()).subspan(mark.changes)) {
    // The purge frees space, so it may store its position on a full disk.
    if (change.what != Change::What::kPut || change.key == kPurgeKey) continue;
    // Deleting an indexed key must be possible wherever deleting another key is.
    if (search::IsRewrittenByDeletions(change.key)) {
      rewrites_index = true;
      continue;
    }
    if (change.purpose == kRefusedJob) return NoSpaceForJobs();
    has_put = true;
    adds = adds || change.purpose == kNewData || change.purpose == kPush;
    if (change.purpose == kRemoval) removal_bytes += change.key.size() + change.value.size();
  }
  if ((adds && may_write != MayWrite::kAll) || (has_put && may_write == MayWrite::kDeletions))
    return failure;
  if (removal_bytes > kSmallRemovalBytes) {
    if (removal_bytes > large_removal_bytes_left) {
      return Error(Code::kNoSpace,
                   "the disk is too full for the data that this command writes; move fewer "
                   "elements at once, or free disk space");
    }
    large_removal_bytes_left -= removal_bytes;
  }
  puts = puts || adds;
  changes_data =
      changes_data || ChangesData(spec, std::span(writes.changes()).subspan(mark.changes));
  rewrites = rewrites || ((has_put || rewrites_index) && !adds);
  return OkStatus();
}

void Proposal::BuildBatch() {
  writes.body_cache().Clear();  // No further command uses it, so free its memory.
  const Status built = writes.WriteTo(batch);
  // Building the batch cannot fail, because the server's size limits are lower than those of a
  // WriteBatch.
  CHECK(built.ok());
  writes_in_batch_ = batch.count();
  if (service_.settings.archive.empty()) return;
  std::uint64_t cleaned = 0;
  for (const Change& change : writes.changes()) {
    if ((change.is_cleanup || change.is_eviction) && change.what == Change::What::kDelete &&
        IsClientKey(change.key) && shard_.Owns(change.key))
      ++cleaned;
  }
  const Status noted = cleaned > 0 ? batch.Delete(CleanupNoteKey(cleaned)) : OkStatus();
  CHECK(noted.ok());
}

void Proposal::Commit(std::vector<PipelineRef>& answered) {
  const std::vector<bool> is_outdated = writes.FindReplacedByMetadata();
  for (std::size_t i = 0; i < is_outdated.size(); ++i) {
    if (!is_outdated[i]) shard_.body_schedule.NoteWrite(writes.changes()[i]);
  }
  // In a cluster, each replica counts the changes when it applies them.
  if (shard_.group == nullptr) service_.metrics.changes.Add(writes_in_batch_);
  service_.metrics.turns.Add();
  writes.RunCommitHooks();
  if (shard_.cache->is_on()) shard_.cache->NoteCommitted(writes);
  // In a sharded cluster, the observers learn of the writes and messages from the log.
  if (!shard_.layout) {
    InvalidateCaches();
    Publish();
  }
  Complete(answered);
}

void Proposal::InvalidateCaches() {
  Tracking& tracking = *service_.tracking;
  if (!tracking.IsInUse()) return;
  for (const Change& change : writes.changes()) tracking.NoteWrite(change);
  tracking.EndBatch();
}

void AddDeliveries(Service& service, std::string_view channel, std::string_view text,
                   bool is_sharded, std::shared_ptr<Broadcast>& broadcast) {
  std::uint64_t work = 0;
  Audiences audiences = service.channels.AudiencesOf(channel, is_sharded, work, UINT64_MAX);
  if (audiences.empty()) return;
  // A publisher on another node does not wait for this node's subscribers, so nothing else limits
  // the messages that wait here.
  if (service.cluster != nullptr && service.undelivered_bytes > service.settings.client_memory / 4)
    return DropSubscribers(service, audiences);
  if (broadcast == nullptr)
    broadcast = std::make_shared<Broadcast>(service.memory, service.undelivered_bytes);
  broadcast->Add(std::make_shared<const Message>(service.memory, channel, text),
                 std::move(audiences));
}

// Passes the pub/sub messages to the reactors for delivery. The publishers' pipelines are passed
// along, so that the publishers get their replies only after the delivery.
void Proposal::Publish() {
  // Look up the subscribers after the commit, not when PUBLISH ran. A client may have subscribed in
  // between and read values from before this batch, and that client must still get the message.
  std::shared_ptr<Broadcast> broadcast;
  for (const Change& change : writes.changes()) {
    if (change.what == Change::What::kPublish)
      AddDeliveries(service_, change.key, change.value, change.is_sharded, broadcast);
  }
  if (broadcast == nullptr) return;
  for (PipelineSlice& slice : slices) {
    if (!slice.publishes || slice.pipeline->is_forwarded()) continue;
    slice.pipeline->Account();
    broadcast->publishers.push_back(std::move(slice.pipeline));
  }
  service_.host.Deliver(broadcast);
}

void Proposal::Complete(std::vector<PipelineRef>& answered) {
  for (PipelineSlice& slice : slices) {
    if (slice.pipeline == nullptr) continue;
    slice.pipeline->Account();
    answered.push_back(std::move(slice.pipeline));
  }
}

}  // namespace beachdb::service
