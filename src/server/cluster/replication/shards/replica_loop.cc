#include "replication/shards/replica_loop.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "base/try.h"
#include "net/task_pool.h"
#include "replication/shards/replica_output.h"

namespace beachdb::cluster {

Status ReplicaLoop::Open(const AppliedState& applied, const PeerSecurity& security) {
  context_.shared.loop.diverged = identity_.get().diverged;
  if (identity_.get().diverged) context_.shard.serves_reads = false;
  PeerIdentity self = context_.links->self();
  self.group.group = context_.shard.number;
  ASSIGN_OR_RETURN(
      raft_, RaftLoop::Open({context_, *this, status_, identity_, links_, peers_, self, security},
                            applied));
  links_.SetMembers(raft_->group().members());
  feed_.emplace(context_, raft_->group().log());
  reads_.emplace(context_);
  sleep_.emplace(context_, *raft_, peers_, *feed_);
  raft_->Refresh();
  return OkStatus();
}

std::uint64_t ReplicaLoop::Step() {
  if (!has_ended() && !std::exchange(has_begun_, true)) Begin();
  if (!has_ended() && !input_) BeginIteration();
  if (has_ended() || raft_->group().log().awaits_node_log()) return net::PoolTask::kNever;
  EndIteration();
  if (has_ended()) return net::PoolTask::kNever;
  if (sleep_->is_asleep()) {
    if (!context_.shared.loop_inbox.PrepareToSleep()) return net::PoolTask::kAtOnce;
    return std::min(sleep_->NextStepAt(), reads_->NextStepAt());
  }
  const std::uint64_t nanos = raft_->PlanSleep();
  if (nanos == 0 || !context_.shared.loop_inbox.PrepareToSleep()) return net::PoolTask::kAtOnce;
  return std::min(context_.Now() + nanos, reads_->NextStepAt());
}

void ReplicaLoop::Begin() {
  raft_->group().log().UseNodeLog(context_.output->node_log(),
                                  [&inbox = context_.shared.loop_inbox] { inbox.Interrupt(); });
  raft_->group().core().CampaignIfAlone();
  raft_->group().Drain();
}

void ReplicaLoop::BeginIteration() {
  SharedState& shared = context_.shared;
  shared.loop.progress.Advance();
  LoopInput& input = input_.emplace(shared.loop_inbox.Take());
  for (LinkEvent& event : input.link_events) OnEvent(event);
  sleep_->Advance(input);
  raft_->BeginIteration(input);
  raft_->group().BeginPersist();
}

void ReplicaLoop::EndIteration() {
  raft_->EndIteration(*input_);
  input_.reset();
  if (context_.shared.failed) return;
  std::vector<OutgoingMessage> messages;
  reads_->Advance(messages);
  if (const Status fed = feed_->Advance(messages); !fed.ok()) context_.Fail(fed.error());
  context_.links->SendToObservers(context_.shard.number, messages);
  context_.output->FlushSoon(context_.shard.number);
}

// ---- input --------------------------------------------------------------------------------------

void ReplicaLoop::OnEvent(LinkEvent& event) {
  if (context_.shared.failed) return;
  if (event.what == LinkEvent::What::kFrame) return OnFrame(event);
  sleep_->NoteActivity();
  if (event.what == LinkEvent::What::kChannel) return raft_->OnChannel(std::move(event.channel));
  feed_->OnLinkChange(event.node);
  reads_->OnLinkChange(event.node);
  if (event.node != context_.id) OnLinkChange(event);
}

void ReplicaLoop::OnLinkChange(const LinkEvent& event) {
  if (event.what == LinkEvent::What::kLinkDown) {
    links_.NoteLinkDown(event.node);
    peers_.NoteLinkDown(event.node);
    return raft_->OnLinkDown(event.node);
  }
  links_.NoteLinkUp(event.peer);
  peers_.NoteLinkUp(event.peer);
  raft_->OnLinkUp(event.node);
  if (GetsReports(event.node)) raft_->SendReport(event.node);
}

void ReplicaLoop::OnFrame(const LinkEvent& frame) {
  const bool is_from_observer = frame.generation == 0;
  if (!is_from_observer && !Admit(frame)) return;
  const std::optional<PeerMessage> message = DecodeMessage(frame.bytes);
  if (message) sleep_->OnMessage(frame.node, *message);
  if (message && !is_from_observer) return raft_->Handle(frame.node, *message);
  if (!message || !OnObserverMessage(frame.node, *message))
    context_.logger.Warning("ignoring a malformed message from node " + IdText(frame.node));
}

bool ReplicaLoop::Admit(const LinkEvent& frame) {
  RaftGroup& group = raft_->group();
  if (!generations_.Accepts(group.members(), frame.node, frame.sender_generation, frame.bytes)) {
    context_.service.NoteHazard("outdated-generation");
    return false;
  }
  peers_.NoteHeard(frame.node, context_.Now());
  const std::uint64_t earlier = generations_.HeardOf(frame.node);
  if (earlier == frame.sender_generation) return true;
  // The answers that wait for a write are meant for the earlier generation.
  if (earlier != 0) group.Persist();
  generations_.NoteHeard(frame.node, frame.sender_generation);
  peers_.ForgetReport(frame.node);
  // A new replica has missed the reports so far, and needs one to take over the shard's time.
  if (GetsReports(frame.node)) raft_->SendReport(frame.node);
  return !context_.shared.failed;
}

bool ReplicaLoop::OnObserverMessage(NodeId from, const PeerMessage& message) {
  if (const auto* observe = std::get_if<Observe>(&message)) {
    feed_->OnObserve(from, *observe);
  } else if (const auto* read = std::get_if<RemoteRead>(&message)) {
    reads_->OnRead(from, *read);
  } else if (const auto* ended = std::get_if<EndReads>(&message)) {
    reads_->OnEndReads(from, *ended);
  } else {
    return false;
  }
  return true;
}

void ReplicaLoop::OnInput(LoopInput& input) {
  if (!input.messages.empty())
    context_.links->SendToObservers(context_.shard.number, input.messages);
  for (const ShardStep& step : input.steps) raft_->shard_changes().OnStep(step);
  if (!input.campaign) return;
  raft_->group().core().CampaignIfLeaderless();
  raft_->group().Drain();
  raft_->group().PassCommitted();  // The sequencer must learn of a leadership before any observer.
}

// ---- reports ------------------------------------------------------------------------------------

// An empty replica has no members, and a lagging one may not have its leader among them.
bool ReplicaLoop::GetsReports(NodeId node) const {
  const RaftGroup& group = raft_->group();
  return group.members().Find(node) != nullptr || node == group.state().leader ||
         (group.members().members.empty() && generations_.HeardOf(node) != 0);
}

std::vector<NodeId> ReplicaLoop::ReportReceivers() const {
  std::vector<NodeId> nodes = peers_.Linked();
  std::erase_if(nodes, [this](NodeId node) { return !GetsReports(node); });
  return nodes;
}

void ReplicaLoop::DoPeriodicWork() {
  raft_->retention().KeepForObservers(feed_->IndexNeeded());
  raft_->retention().KeepForSubscribers(feed_->IndexAcknowledged());
}

void ReplicaLoop::Publish() {
  using State = ReplicaReport::State;
  const RaftGroup& group = raft_->group();
  const Condition condition = raft_->health().condition;
  const SnapshotFetcher::Progress fetch = raft_->fetch_progress();
  ReplicaReport report{
      .shard = context_.shard.number,
      .generation = context_.generation,
      .state = group.members().members.empty() ? State::kEmpty : State::kHeld,
      .condition = condition,
      .term = group.state().term,
      // The core of a member that does not campaign remembers a failed leader for ever.
      .leader = peers_.IsLive(group.state().leader) ? group.state().leader : 0,
      .revision = group.members().revision,
      .members_are_settled = group.members_are_settled(),
      .commit_index = group.state().commit,
      .has_committed = raft_->has_committed(),
      .snapshot_bytes_done = fetch.active ? fetch.bytes_done : 0,
      .snapshot_bytes = fetch.active ? fetch.bytes : 0,
      .parent_bytes = group.shard_record() ? group.shard_record()->parent_bytes : 0,
      .is_sealed = raft_->applied_life() != ShardLife::kOpen};
  if (condition == Condition::kDiverged || condition == Condition::kDamaged)
    report.state = State::kDiverged;
  for (const Member& member : group.members().members)
    report.members.push_back({member.id, member.generation, member.voter});
  context_.shared.loop.report.Set(std::move(report));
}

}  // namespace beachdb::cluster
