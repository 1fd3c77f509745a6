#include "replication/raft/read_rounds.h"

#include <algorithm>
#include <utility>

namespace beachdb::cluster {

void ReadRounds::NoteLeadership() {
  if (leadership_ == group_.leadership()) return;
  leadership_ = group_.leadership();
  request_.reset();
  waiting_.clear();
  in_round_.clear();
  quickest_.clear();
}

void ReadRounds::Advance() {
  NoteLeadership();
  FinishRound();
  Request();
  StartRound();
  FinishRound();  // A sole voter confirms a round at once.
}

// ---- on every node ------------------------------------------------------------------------------

void ReadRounds::Request() {
  const std::uint64_t barrier = context_.shared.barriers.requested();
  if (barrier == confirmed_barrier_ || leadership_.leader == 0) return;
  const std::uint64_t now = context_.Now();
  if (request_ && now < request_->resend_at) return;
  // A request is lost only with its link or its leader, so this timeout is merely a safeguard.
  request_ = {++last_number_, barrier, now + 100 * group_.TickNanos()};
  const ReadRequest request{request_->number};
  leadership_.leader == context_.id ? OnRequest(context_.id, request)
                                    : peers_.Send(leadership_.leader, request);
}

void ReadRounds::OnLinkUp(NodeId node) {
  if (node == leadership_.leader) request_.reset();
}

void ReadRounds::OnReply(const ReadReply& reply) {
  if (!request_ || request_->number != reply.number) return;
  confirmed_barrier_ = request_->barrier;
  request_.reset();
  SharedState& shared = context_.shared;
  if (!shared.barriers.Confirm(confirmed_barrier_, reply.index)) return;
  context_.callbacks.wake_readers();
  if (shared.sequencer.awaits_barrier) shared.sequencer_inbox.Notify();
}

// ---- on the leader ------------------------------------------------------------------------------

void ReadRounds::OnRequest(NodeId from, const ReadRequest& request) {
  NoteLeadership();
  if (leadership_.leader != context_.id) return;
  std::erase_if(waiting_, [from](const Waiter& waiter) { return waiter.node == from; });
  waiting_.push_back({from, request.number});
}

void ReadRounds::StartRound() {
  if (waiting_.empty() || !in_round_.empty() || !group_.leads()) return;
  in_round_.swap(waiting_);
  round_number_ = ++last_number_;
  // A follower that is writing entries would answer only after its sync.
  const auto is_idle = [this](NodeId node) {
    return group_.core().Matched(node) == group_.state().last_index;
  };
  round_asks_all_ = quickest_.size() + 1 < group_.members().majority() ||
                    !std::ranges::all_of(quickest_, is_idle);
  if (round_asks_all_) quickest_.clear();
  group_.StartRead(round_number_, quickest_);
}

void ReadRounds::OnRaftMessage(NodeId from, const RaftMessage& message) {
  const Membership& members = group_.members();
  if (message.type == RaftMessage::Type::kHeartbeatResponse && message.context == round_number_ &&
      !in_round_.empty() && quickest_.size() + 1 < members.majority() && members.IsVoter(from) &&
      std::ranges::count(quickest_, from) == 0)
    quickest_.push_back(from);
}

void ReadRounds::OnTick() {
  quickest_.clear();
  if (!std::exchange(round_asks_all_, true) && !in_round_.empty()) group_.core().Ping();
}

void ReadRounds::FinishRound() {
  for (const auto& [number, index] : group_.TakeConfirmedReads()) {
    if (number != round_number_) continue;
    for (const Waiter& waiter : in_round_) {
      const ReadReply reply{waiter.number, index};
      waiter.node == context_.id ? OnReply(reply) : peers_.Send(waiter.node, reply);
    }
    in_round_.clear();
  }
}

}  // namespace beachdb::cluster
