#include "replication/turns/replicated_sequencer.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "replication/shards/replica_output.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/jobs/shard_jobs.h"
#include "service/notify/key_events.h"
#include "service/search/index_updates.h"
#include "service/write/follow_guard.h"
#include "types/transfer/follow_state.h"

namespace beachdb::cluster {
namespace {

// Only the root learns the values of the options that have no record yet. A replica copies them
// regularly, and before its first turn.
void AdoptUnstoredOptions(service::Shard& replica) {
  constexpr auto kNode = service::StoredOptions::Source::kNode;
  replica.stored_options.Merge(kNode, replica.service.shard().stored_options.ValuesFrom(kNode));
}

}  // namespace

ReplicatedSequencer::ReplicatedSequencer(const NodeContext& context, AppliedState applied)
    : context_(context), shard_(context.shard), applier_(context, std::move(applied)) {}

// The blocked forwards of a replica and its Shard would keep each other alive.
ReplicatedSequencer::~ReplicatedSequencer() {
  if (!has_observers_) return;
  shard_.waiters.RemoveIf([](const service::Pipeline& /*pipeline*/) { return true; });
  shard_.waiters.TakeInterrupted();
}

bool ReplicatedSequencer::Step(service::FairQueue& waiting,
                               std::vector<service::PipelineRef>& answered) {
  SharedState& shared = context_.shared;
  shared.sequencer.progress.Advance();
  if (shared.failed) {
    waiting.RemoveAbandoned();
    return false;
  }
  output_.waiting = &waiting;
  output_.answered = &answered;
  Handle(shared.sequencer_inbox.Take());

  const bool applied = applier_.ApplySome([this](const LogEntry& entry, const Entry& content) {
    OnApplied(entry, content);
    // The observers of the children may start as soon as the applier has published the seal.
    if (content.seal && !is_sealed_) OnSeal();
  });
  if (std::exchange(reloads_state_, false)) {
    if (has_observers_) AdoptUnstoredOptions(shard_);
    if (const Status loaded = service::LoadKeyEventState(shard_); !loaded.ok())
      context_.Fail(loaded.error());
    if (const Status loaded = shard_.stored_options.Load(); !loaded.ok())
      context_.Fail(loaded.error());
    if (const Status loaded = shard_.jobs->Load(); !loaded.ok()) context_.Fail(loaded.error());
    if (const Status loaded = service::LoadIndexes(shard_); !loaded.ok())
      context_.Fail(loaded.error());
    if (const Status loaded = service::LoadFollowState(shard_); !loaded.ok())
      context_.Fail(loaded.error());
  }
  if (!is_sealed_ && applier_.state().seal) OnSeal();
  forwarder_.OnApplied(applier_.state().position);
  turns_.CommitConfirmed();
  receiver_.AnswerFences(turns_.finished_number(), applier_.state().position.index);
  watches_.Advance();

  RouteInterrupted();
  RouteWaiting();
  // Replies go out before the next turn begins, because a turn can take milliseconds.
  if (has_observers_) {
    PostToLoop();
    if (applied) shared.loop_inbox.Notify();
  }
  const bool begun = answered.empty() && turns_.Begin(runnable_);
  if (turns_.empty() && !client_.awaits_barrier()) shared.sequencer.awaits_barrier = false;
  PostToLoop();
  return applied || begun || !answered.empty() || !shared.sequencer_inbox.PrepareToSleep();
}

void ReplicatedSequencer::PostToLoop() {
  LoopInput& own = output_.to_loop;
  if (context_.links != nullptr && !own.messages.empty()) {
    context_.links->SendToObservers(context_.shard.number, own.messages);
    context_.output->FlushSoon(context_.shard.number);
  }
  if (own.proposals.empty() && own.messages.empty()) return;
  context_.shared.loop_inbox.Post([&own](LoopInput& input) {
    std::move(own.proposals.begin(), own.proposals.end(), std::back_inserter(input.proposals));
    std::move(own.messages.begin(), own.messages.end(), std::back_inserter(input.messages));
  });
  own.proposals.clear();
  own.messages.clear();
}

// ---- input from the Raft loop -------------------------------------------------------------------

void ReplicatedSequencer::Handle(SequencerInput input) {
  if (input.leadership && *input.leadership != leadership_) SetLeadership(*input.leadership);
  for (const PeerEvent& event : input.peer_events) OnPeerEvent(event);
  if (input.installed) {
    applier_.Restart(*std::move(input.installed));
    turns_.Fail(LeaderTurns::Failure::kUnknown);
    shard_.cache->Invalidate();
    shard_.jobs->records.Invalidate();
    reloads_state_ = true;
    if (!has_observers_ && !is_sealed_) client_.OnGap(applier_.state().position);
  }
  applier_.Add(input.committed);
  turns_.NoteRequests(input);
  if (!input.timer) return;
  applier_.AllowRetry();
  runnable_.RemoveAbandoned();
  client_.Sweep(leadership_.leader != context_.id ? leadership_.leader : 0);
  NoteSpace();
  if (has_observers_) AdoptUnstoredOptions(shard_);
}

void ReplicatedSequencer::SetLeadership(Leadership leadership) {
  leadership_ = leadership;
  const std::uint64_t own_term = leadership.leader == context_.id ? leadership.term : 0;
  turns_.SetTerm(own_term);
  shard_.leads = own_term != 0;
  shard_.scripts.reset();  // The variables of libraries lack the calls of other leaders.
  receiver_.Reset(is_sealed_ ? 0 : own_term);
  watches_.NoteLeaderHasForgotten();
  TakeBackRunnable();
}

void ReplicatedSequencer::OnSeal() {
  is_sealed_ = true;
  receiver_.Reset(0);
  TakeBackRunnable();
  context_.shared.sequencer.open_watches.Set(client_.OnSeal());
}

void ReplicatedSequencer::TakeBackRunnable() {
  shard_.cache->Invalidate();
  shard_.cache->ReleaseWriters();
  while (!runnable_.empty()) output_.waiting->Push(runnable_.Pop());
  for (service::PipelineRef& pipeline : shard_.waiters.RemoveIf([](const auto&) { return true; })) {
    pipeline->wait.order = 0;
    output_.waiting->Push(std::move(pipeline));
  }
}

void ReplicatedSequencer::NoteSpace() {
  const bool is_low = context_.shared.loop.low_on_space;
  if (std::exchange(was_low_on_space_, is_low) != is_low)
    shard_.health.NoteWrite(is_low ? Error(Code::kNoSpace, "it is almost full") : OkStatus());
}

void ReplicatedSequencer::OnPeerEvent(const PeerEvent& event) {
  if (event.what == PeerEvent::What::kPeerHangs) return receiver_.OnLinkChange(event.node);
  if (event.what != PeerEvent::What::kMessage && event.node == leadership_.leader)
    watches_.NoteLeaderHasForgotten();
  if (event.what == PeerEvent::What::kRecovered) return forwarder_.SendFences(event.node);
  if (event.what != PeerEvent::What::kMessage) {
    receiver_.OnLinkChange(event.node);
    return event.what == PeerEvent::What::kLinkUp ? forwarder_.OnLinkUp(event.node)
                                                  : forwarder_.OnLinkDown(event.node);
  }
  const std::optional<PeerMessage> message = DecodeMessage(event.bytes);
  if (!message) {
    context_.logger.Warning("ignoring a malformed message from node " + IdText(event.node));
  } else if (const auto* forward = std::get_if<Forward>(&*message)) {
    receiver_.OnForward(event.node, *forward, event.arrived_at);
  } else if (const auto* fence = std::get_if<Fence>(&*message)) {
    receiver_.OnFence(event.node, *fence, turns_.last_number());
  } else if (const auto* ended = std::get_if<EndWatches>(&*message)) {
    receiver_.OnEndWatches(event.node, *ended);
  } else if (const auto* end = std::get_if<EndWait>(&*message)) {
    receiver_.OnEndWait(event.node, *end);
  } else {
    client_.OnMessage(*message);
  }
}

void ReplicatedSequencer::OnApplied(const LogEntry& entry, const Entry& content) {
  watches_.OnApplied(entry.term, content);
  if (turns_.OnApplied(entry, content)) return;
  if (!content.batch.empty()) {
    shard_.cache->Invalidate();
    shard_.jobs->records.Invalidate();
  }
  if (content.batch.find(service::kEventStatePrefix) != std::string_view::npos ||
      content.batch.find(types::kFollowKey) != std::string_view::npos ||
      service::MayChangeDefinitions(content.batch))
    reloads_state_ = true;
  if (!has_observers_) client_.Announce(content);
}

// ---- routing ------------------------------------------------------------------------------------

void ReplicatedSequencer::RouteWaiting() {
  if (is_sealed_) return client_.ReturnWaiting();
  const bool is_local = leadership_.leader == context_.id;
  if (!is_local && has_observers_) return RefuseWaiting();
  if (!is_local && !forwarder_.IsLinked(leadership_.leader)) return;
  while (!output_.waiting->empty()) {
    service::PipelineRef pipeline = output_.waiting->Pop();
    if (pipeline->is_forwarded()) {
      if (receiver_.MayRun(*pipeline)) runnable_.Push(std::move(pipeline));
      continue;
    }
    if (!client_.Admit(pipeline)) continue;
    // A leader of release 0.5.0 keeps the first version for as long as a member is silent.
    if (!is_local && applier_.state().members.version == kFirstVersion)
      watches_.NoteUnreported(*pipeline);
    is_local ? runnable_.Push(std::move(pipeline))
             : forwarder_.Send(std::move(pipeline), leadership_);
  }
}

void ReplicatedSequencer::RefuseWaiting() const {
  while (!output_.waiting->empty()) {
    service::PipelineRef pipeline = output_.waiting->Pop();
    if (pipeline->is_forwarded() || !pipeline->Take()) continue;
    const Error why = service::TryAgain("this node does not lead the shard");
    for (; !pipeline->routing.is_direct && !pipeline->done();
         pipeline->next = pipeline->After(pipeline->next))
      pipeline->Refuse(pipeline->next, why, pipeline->replies);
    output_.answered->push_back(std::move(pipeline));
  }
}

void ReplicatedSequencer::RouteInterrupted() {
  for (service::PipelineRef& pipeline : shard_.waiters.TakeInterrupted()) {
    shard_.waiters.Remove(*pipeline) ? runnable_.Push(std::move(pipeline))
                                     : forwarder_.OnInterrupted(*pipeline);
  }
}

}  // namespace beachdb::cluster
