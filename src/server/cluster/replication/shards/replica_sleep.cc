#include "replication/shards/replica_sleep.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "net/task_pool.h"
#include "replication/shards/shared_links.h"

namespace beachdb::cluster {

bool NeedsTimers(const NodeContext& context) {
  const SharedState& shared = context.shared;
  // The first entry of each day starts a comparison of the replicas.
  constexpr std::uint64_t kMsPerDay = std::uint64_t{24} * 3600 * 1000;
  const bool is_new_day = shared.loop.ClusterMs(context.TtlNow()) / kMsPerDay >
                          shared.sequencer.applied_time_ms / kMsPerDay;
  return is_new_day || shared.handing_over || shared.needs_second_voter ||
         shared.hold.state() != WriteHold::State::kOff ||
         shared.wanted_time_ms > shared.sequencer.applied_time_ms ||
         !context.shard.health.damage().ok();
}

// ---- waking -------------------------------------------------------------------------------------

bool ReplicaSleep::IsRoutine(const PeerMessage& message) const {
  if (const auto* frame = std::get_if<RaftFrame>(&message)) {
    const RaftMessage& header = frame->header;
    return header.term == group_.state().term &&
           (header.type == RaftMessage::Type::kHeartbeatResponse ||
            (header.type == RaftMessage::Type::kHeartbeat && !is_asleep()));
  }
  return std::holds_alternative<HealthReport>(message) ||
         (std::holds_alternative<Observe>(message) && !is_asleep());
}

void ReplicaSleep::OnMessage(NodeId from, const PeerMessage& message) {
  if (const auto* notice = std::get_if<SleepNotice>(&message)) return OnNotice(from, *notice);
  if (!IsRoutine(message)) NoteActivity();
  if (from == group_.state().leader && std::holds_alternative<RaftFrame>(message))
    unheard_since_.reset();
}

void ReplicaSleep::NoteActivity() {
  active_at_ = context_.Now();
  ready_.clear();
  if (!is_asleep()) return;
  unheard_since_ = active_at_;
  TellMembers(SleepNotice::What::kAwake);
  std::vector<OutgoingMessage> notices;
  feed_.Resume(notices);
  context_.links->SendToObservers(context_.shard.number, notices);
  context_.links->Flush();  // The members must hear of it before this replica uses its disk.
  raft_.ResumeTimers();
}

std::uint64_t ReplicaSleep::NextStepAt() const {
  if (!raft_.time_keeper().IsBehind()) return net::PoolTask::kNever;
  // All such leaders of the node share one wake-up.
  return (context_.Now() / RaftLoop::kPeriod + 1) * RaftLoop::kPeriod;
}

void ReplicaSleep::Advance(const LoopInput& input) {
  if (TimeKeeper& time = raft_.time_keeper(); is_asleep() && time.IsBehind()) {
    time.SteerAlone();
    if (!time.IsBehind()) NoteActivity();
  }
  const SharedState& shared = context_.shared;
  const Marks marks{group_.leadership(), group_.state().last_index, shared.barriers.requested(),
                    shared.comparison.checksum.Get().index};
  if (marks != marks_ || input.wakes || !input.proposals.empty() || !input.calls.empty() ||
      !input.steps.empty() || (is_asleep() && NeedsTimers(context_)))
    NoteActivity();
  if (std::exchange(marks_, marks).leadership != marks.leadership) unheard_since_.reset();
  if (is_asleep()) return context_.service.NoteHazard("step-while-asleep");
  if (unheard_since_ && shared.sleep_permit == SleepPermit::kLeaderIsSilent) CatchUpOnTicks();
  if (raft_.IsPeriodicWorkDue()) ConsiderSleep();
}

// The random part of the election timeout remains, so the followers do not split their votes.
void ReplicaSleep::CatchUpOnTicks() {
  const std::uint64_t awake_nanos = context_.Now() - *std::exchange(unheard_since_, std::nullopt);
  for (std::uint64_t ticks = awake_nanos / group_.TickNanos();
       std::cmp_less(ticks, Core::kElectionTicks); ++ticks) {
    group_.core().Tick();
    group_.Drain();
  }
}

// ---- falling asleep -----------------------------------------------------------------------------

bool ReplicaSleep::IsQuiet() const {
  // A leader that is awake logs its time once per second, so the members must agree within that.
  constexpr std::uint64_t kQuietNanos = 500 * kMillisecond;
  return context_.Now() - active_at_ >= kQuietNanos &&
         context_.shared.sleep_permit == SleepPermit::kGranted && raft_.IsAtRest() &&
         !NeedsTimers(context_);
}

void ReplicaSleep::ConsiderSleep() {
  // The sequencer has had a whole period for its timer, so it is busy only with other work.
  if (!IsQuiet() || !context_.shared.sequencer_inbox.IsOwnerIdle()) return;
  group_.SettleLog();  // A replica that sleeps does not use its disk.
  if (!group_.leads())
    return peers_.Send(group_.state().leader, NoticeOf(SleepNotice::What::kReady));
  const auto is_ready = [this](const Member& member) {
    return member.id == context_.id ||
           (member.voter && ready_.contains(member.id) &&
            group_.core().Matched(member.id) == group_.state().last_index);
  };
  if (!std::ranges::all_of(group_.members().members, is_ready)) return;
  context_.service.NoteHazard("shard-sleeps");
  TellMembers(SleepNotice::What::kAsleep);
  FallAsleep();
}

void ReplicaSleep::OnNotice(NodeId from, const SleepNotice& notice) {
  using What = SleepNotice::What;
  const CoreState& state = group_.state();
  const bool is_current = notice.term == state.term && notice.index == state.last_index;
  if (notice.what == What::kReady) {
    if (is_current) ready_.insert(from);
  } else if (notice.what != What::kAsleep) {
    NoteActivity();
  } else if (is_current && from == state.leader && IsQuiet()) {
    FallAsleep();
  } else {
    TellMembers(What::kAwake);
  }
}

void ReplicaSleep::FallAsleep() {
  std::vector<OutgoingMessage> notices;
  if (const Status fed = feed_.Suspend(notices); !fed.ok()) return context_.Fail(fed.error());
  raft_.SuspendTimers();
  context_.links->SendToObservers(context_.shard.number, notices);
}

SleepNotice ReplicaSleep::NoticeOf(SleepNotice::What what) const {
  return {what, group_.state().term, group_.state().last_index};
}

void ReplicaSleep::TellMembers(SleepNotice::What what) {
  for (const Member& member : group_.members().members) {
    if (member.id != context_.id) peers_.Send(member.id, NoticeOf(what));
  }
}

}  // namespace beachdb::cluster
