#include "replication/replicated_sequencer.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "protocol/batch_steps.h"
#include "service/evaluator.h"
#include "service/notify/key_events.h"
#include "service/notify/tracking.h"
#include "service/write/watches.h"

namespace beachdb::cluster {
namespace {

// The commands that arrive while this many turns are pending share the next turn.
constexpr std::size_t kPendingTurnsMax = 2;
// An idle leader logs its time this often, so that stale reads and compactions see keys expire.
constexpr std::uint64_t kIdleEntryMs = 1000;
constexpr std::uint64_t kDayMs = std::uint64_t{24} * 3600 * 1000;

// Ties the pipeline's watches to `term`. A watch of an earlier term has missed the writes since.
void BindWatches(const service::Pipeline& pipeline, std::uint64_t term) {
  for (const service::Command& command : pipeline.commands()) {
    if (command.watch == nullptr) continue;
    if (command.watch->term == 0) command.watch->term = term;
    if (command.watch->term != term) command.watch->broken = true;
  }
}

// Refuses a turn that is too large for the disk. Once proposed, it would block all later entries.
void RefuseForSpace(service::Proposal& proposal) {
  const Error why(Code::kNoSpace, "the disk of the cluster's leader has no room for this write");
  proposal.writes.Rewind({});
  proposal.batch.Clear();
  for (const service::Proposal::PipelineSlice& slice : proposal.slices) {
    service::Pipeline& pipeline = *slice.pipeline;
    pipeline.replies.clear();
    for (std::size_t i = slice.from; i < slice.to; i = pipeline.After(i))
      pipeline.Refuse(i, why, pipeline.replies);
  }
}

// Reports the writes of an applied entry to the clients of this node that cache keys.
void InvalidateCaches(service::Tracking& tracking, const Entry& entry, const Forwarder& forwarder) {
  using Step = protocol::BatchStep::What;
  using What = service::Change::What;
  if (entry.batch.empty() || !tracking.IsInUse()) return;
  const Forwarder::Writers writers = forwarder.WritersOf(entry);
  protocol::VisitWrites(entry.batch, [&](const protocol::BatchStep& step) {
    const What what = step.what == Step::kPut      ? What::kPut
                      : step.what == Step::kDelete ? What::kDelete
                                                   : What::kDeleteRange;
    service::Change change{what, step.key, step.value, step.expires_at_ms};
    if (const auto found = writers.find(step.key); found != writers.end())
      change.writer = found->second;
    tracking.NoteWrite(change);
  });
  tracking.EndBatch();
}

}  // namespace

ReplicatedSequencer::ReplicatedSequencer(const NodeContext& context, AppliedState applied,
                                         LogPosition replay_end)
    : context_(context),
      service_(context.service),
      replay_end_(replay_end),
      applier_(context, std::move(applied)) {}

bool ReplicatedSequencer::Step(service::FairQueue& waiting,
                               std::vector<service::PipelineRef>& answered) {
  SharedState& shared = context_.shared;
  shared.sequencer_progress.Advance();
  if (shared.failed) {
    waiting.RemoveAbandoned();
    return false;
  }
  output_.waiting = &waiting;
  output_.answered = &answered;
  Handle(shared.sequencer_inbox.Take());

  const bool applied = applier_.ApplySome(
      [this](const LogEntry& entry, const Entry& content) { OnApplied(entry, content); });
  if (std::exchange(reloads_event_state_, false)) {
    if (const Status loaded = service::LoadKeyEventState(service_); !loaded.ok())
      context_.Fail(loaded.error());
  }
  forwarder_.OnApplied(applier_.state().position);
  // A barrier that another leader has confirmed passes only after this node has applied an entry of
  // that leader, which has failed the turn.
  while (!turns_.empty() && turns_.front().barrier != 0 &&
         shared.barriers.HasPassed(turns_.front().barrier))
    CommitOldestTurn();
  receiver_.AnswerFences(turns_.empty() ? last_number_ : turns_.front().number - 1,
                         applier_.state().position.index);

  RouteInterrupted();
  RouteWaiting();
  // Replies go out before the next turn begins, because a turn can take milliseconds.
  const bool begun = answered.empty() && BeginTurn();
  if (turns_.empty() && !forwarder_.awaits_barrier()) shared.sequencer_awaits_barrier = false;
  PostToLoop();
  return applied || begun || !answered.empty() || !shared.sequencer_inbox.PrepareToSleep();
}

void ReplicatedSequencer::PostToLoop() {
  LoopInput& own = output_.to_loop;
  if (own.proposals.empty() && own.messages.empty() && !own.announce_commit) return;
  context_.shared.loop_inbox.Post([&own](LoopInput& input) {
    std::move(own.proposals.begin(), own.proposals.end(), std::back_inserter(input.proposals));
    std::move(own.messages.begin(), own.messages.end(), std::back_inserter(input.messages));
    input.announce_commit = input.announce_commit || own.announce_commit;
  });
  own.proposals.clear();
  own.messages.clear();
  own.announce_commit = false;
}

// ---- input from the Raft loop -------------------------------------------------------------------

void ReplicatedSequencer::Handle(SequencerInput input) {
  if (input.leadership && *input.leadership != leadership_) SetLeadership(*input.leadership);
  for (const PeerEvent& event : input.peer_events) OnPeerEvent(event);
  if (input.installed) {
    applier_.Restart(*std::move(input.installed));
    service_.tracking->InvalidateAll();
    service_.message_gaps.Add();
    FailTurns(Failure::kUnknown);
    reloads_event_state_ = true;
    forwarder_.OnSnapshot(applier_.state().position);
  }
  applier_.Add(input.committed);
  if (leadership_.leader == context_.id) {
    wanted_time_ms_ = std::max(wanted_time_ms_, input.wanted_time_ms);
    wants_comparison_ = wants_comparison_ || input.compare;
  }
  if (!input.timer) return;
  applier_.AllowRetry();
  output_.waiting->RemoveAbandoned();
  runnable_.RemoveAbandoned();
  forwarder_.Sweep(leadership_);
  NoteSpace();
}

void ReplicatedSequencer::SetLeadership(Leadership leadership) {
  leadership_ = leadership;
  receiver_.Reset(leadership.leader == context_.id ? leadership.term : 0);
  while (!runnable_.empty()) output_.waiting->Push(runnable_.Pop());
  for (service::PipelineRef& pipeline :
       service_.waiters.RemoveIf([](const auto&) { return true; })) {
    pipeline->wait.order = 0;
    output_.waiting->Push(std::move(pipeline));
  }
  proposed_time_ms_ = wanted_time_ms_ = 0;
  wants_comparison_ = false;
}

void ReplicatedSequencer::NoteSpace() {
  if (context_.shared.low_on_space != space_.ok()) return;
  space_ = space_.ok() ? Error(Code::kNoSpace, "the disk of the cluster's leader is almost full")
                       : OkStatus();
  service_.health.NoteWrite(space_.ok() ? space_ : Error(Code::kNoSpace, "it is almost full"));
}

void ReplicatedSequencer::OnPeerEvent(const PeerEvent& event) {
  if (event.what == PeerEvent::What::kPeerHangs) return receiver_.OnLinkChange(event.node);
  if (event.what == PeerEvent::What::kRecovered) return forwarder_.SendFences(event.node);
  if (event.what != PeerEvent::What::kMessage) {
    receiver_.OnLinkChange(event.node);
    return event.what == PeerEvent::What::kLinkUp ? forwarder_.OnLinkUp(event.node)
                                                  : forwarder_.OnLinkDown(event.node);
  }
  const std::optional<PeerMessage> message = DecodeMessage(event.bytes);
  if (!message) {
    service_.logger.Warning("ignoring a malformed message from node " + IdText(event.node));
  } else if (const auto* forward = std::get_if<Forward>(&*message)) {
    receiver_.OnForward(event.node, *forward);
  } else if (const auto* result = std::get_if<ForwardResult>(&*message)) {
    forwarder_.OnResult(*result, Forwarder::Source::kLeader);
  } else if (const auto* fence = std::get_if<Fence>(&*message)) {
    receiver_.OnFence(event.node, *fence, last_number_);
  } else if (const auto* reply = std::get_if<FenceReply>(&*message)) {
    forwarder_.OnFenceReply(*reply);
  } else if (const auto* ended = std::get_if<EndWatches>(&*message)) {
    receiver_.OnEndWatches(event.node, *ended);
  } else if (const auto* begun = std::get_if<WaitBegun>(&*message)) {
    forwarder_.OnWaitBegun(*begun);
  } else if (const auto* end = std::get_if<EndWait>(&*message)) {
    receiver_.OnEndWait(event.node, *end);
  }
}

void ReplicatedSequencer::OnApplied(const LogEntry& entry, const Entry& content) {
  if (!turns_.empty() && entry.term > turns_.front().term) FailTurns(Failure::kNotApplied);
  if (!turns_.empty() && entry.term == turns_.front().term) {
    while (!turns_.empty() && turns_.front().number <= content.number) CommitOldestTurn();
    // The subscribers of the followers get the messages when those nodes apply the entry.
    if (!content.messages.empty()) output_.to_loop.announce_commit = true;
    return;
  }
  if (content.batch.find(service::kEventStatePrefix) != std::string_view::npos)
    reloads_event_state_ = true;
  InvalidateCaches(*service_.tracking, content, forwarder_);
  for (const ForwardResult& result : content.forwards)
    forwarder_.OnResult(result, Forwarder::Source::kAppliedEntry);
  if (entry.index <= replay_end_.index && entry.term <= replay_end_.term) return;
  std::shared_ptr<service::Broadcast> broadcast;
  for (const auto& [channel, text, is_sharded] : content.messages)
    service::AddDeliveries(service_, channel, text, is_sharded, broadcast);
  if (broadcast != nullptr) service_.host.Deliver(broadcast);
}

// ---- turns --------------------------------------------------------------------------------------

bool ReplicatedSequencer::leads() const {
  return leadership_.leader == context_.id && applier_.state().position.term == leadership_.term &&
         !context_.shared.diverged;
}

void ReplicatedSequencer::RouteWaiting() {
  const bool is_local = leadership_.leader == context_.id;
  if (!is_local && !forwarder_.IsLinked(leadership_.leader)) return;
  while (!output_.waiting->empty()) {
    service::PipelineRef pipeline = output_.waiting->Pop();
    if (pipeline->is_forwarded()) {
      if (receiver_.MayRun(*pipeline)) runnable_.Push(std::move(pipeline));
      continue;
    }
    BindWatches(*pipeline, leadership_.term);
    is_local ? runnable_.Push(std::move(pipeline))
             : forwarder_.Send(std::move(pipeline), leadership_);
  }
}

void ReplicatedSequencer::RouteInterrupted() {
  for (service::PipelineRef& pipeline : service_.waiters.TakeInterrupted()) {
    service_.waiters.Remove(*pipeline) ? runnable_.Push(std::move(pipeline))
                                       : forwarder_.OnInterrupted(*pipeline);
  }
}

bool ReplicatedSequencer::BeginTurn() {
  if (!leads()) return false;
  const std::uint64_t cluster_ms = context_.shared.ClusterMs(service_.clock);
  const std::uint64_t logged_ms = std::max(proposed_time_ms_, applier_.state().time_ms);
  const std::uint64_t now_ms = std::max({cluster_ms, logged_ms, wanted_time_ms_});
  const bool needs_entry = wanted_time_ms_ > logged_ms || wants_comparison_ ||
                           (turns_.empty() && now_ms >= logged_ms + kIdleEntryMs);
  // An entry for the time ignores the limit, because the pending turns may be waiting for it.
  const bool has_room = turns_.size() < kPendingTurnsMax;
  const bool has_work = !runnable_.empty() || service_.waiters.has_ready();
  if (cluster_ms == 0 || !(needs_entry || (has_room && has_work))) return false;

  service::WriteSet* const below = turns_.empty() ? nullptr : &turns_.back().proposal.writes;
  Turn& turn = turns_.emplace_back(service_);
  turn.number = ++last_number_;
  turn.term = leadership_.term;
  service::Proposal& proposal = turn.proposal;
  proposal.writes.below = below;
  proposal.failure = space_;
  if (!space_.ok()) proposal.may_write = service::Proposal::MayWrite::kDeletions;
  service::Evaluator evaluator(service_, {.writes = &proposal.writes, .logged_ms = logged_ms},
                               now_ms);
  context_.shared.sequencer_progress.Advance(service_.settings.script_time);
  if (has_room) proposal.Fill(evaluator, runnable_);
  context_.shared.sequencer_progress.Advance();
  for (const service::PipelineRef& pipeline : proposal.parked) {
    if (pipeline->is_forwarded()) receiver_.AnnounceWait(*pipeline);
  }
  proposal.BuildBatch();
  if (proposal.batch.bytes().size() > context_.shared.free_bytes / 2 && proposal.puts) {
    RefuseForSpace(proposal);
    service_.waiters.NoteAllChanged();
  }
  proposal.sync = true;  // A cluster has no buffered writes.

  Entry entry{.time_ms = now_ms, .number = turn.number};
  for (const service::Change& change : proposal.writes.changes()) {
    if (change.what == service::Change::What::kPublish)
      entry.messages.push_back({change.key, change.value, change.is_sharded});
  }
  if (needs_entry || !proposal.batch.empty() || !entry.messages.empty() ||
      evaluator.saw_new_expiry()) {
    std::pair<std::string, std::string> range;
    const bool is_new_day = logged_ms != 0 && now_ms / kDayMs != logged_ms / kDayMs;
    if (is_new_day && !wants_comparison_) range = RangeOfDay(applier_.db(), now_ms / kDayMs);
    if (std::exchange(wants_comparison_, false) || is_new_day)
      entry.compare = {range.first, range.second};
    Propose(turn, std::move(entry));
  } else {
    context_.shared.sequencer_awaits_barrier = true;
    turn.barrier = service_.log.RequestBarrier();
  }
  return true;
}

void ReplicatedSequencer::Propose(Turn& turn, Entry entry) {
  entry.forwards = ForwardReceiver::RecordsOf(turn.proposal);
  if (!turn.proposal.batch.empty()) entry.batch = turn.proposal.batch.bytes();
  output_.to_loop.proposals.push_back({turn.term, EncodeEntry(entry)});
  proposed_time_ms_ = entry.time_ms;
  turn.proposed_at = context_.Now();
}

void ReplicatedSequencer::CommitOldestTurn() {
  Turn& turn = turns_.front();
  if (turn.barrier == 0) service_.metrics.commit_latency.Add(context_.Now() - turn.proposed_at);
  std::vector<service::PipelineRef> finished;
  turn.proposal.Commit(finished);
  for (service::PipelineRef& pipeline : finished) {
    pipeline->is_forwarded() ? receiver_.Reply(*pipeline)
                             : output_.answered->push_back(std::move(pipeline));
  }
  turns_.pop_front();
  if (!turns_.empty()) turns_.front().proposal.writes.below = nullptr;
}

// A forwarded pipeline is simply dropped, because its own node draws the same conclusion from the
// log.
void ReplicatedSequencer::FailTurns(Failure failure) {
  for (auto turn = turns_.rbegin(); turn != turns_.rend(); ++turn) turn->proposal.writes.Rewind({});
  service_.waiters.NoteAllChanged();
  for (Turn& turn : turns_) {
    for (service::Proposal::PipelineSlice& slice : turn.proposal.slices) {
      service::Pipeline& pipeline = *slice.pipeline;
      if (pipeline.is_forwarded()) continue;
      pipeline.replies.clear();
      pipeline.next = slice.from;
      if (failure == Failure::kUnknown && turn.barrier == 0) {
        AnswerUnknown(service_, pipeline, slice.to,
                      "this node has lost the leadership, and has installed a snapshot");
        output_.answered->push_back(std::move(slice.pipeline));
      } else if (pipeline.Requeue()) {
        output_.waiting->Push(std::move(slice.pipeline));
      }
    }
  }
  turns_.clear();
}

}  // namespace beachdb::cluster
