#include "commands/streams/idle_claims.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/try.h"

namespace beachdb::service {

IdleClaims::IdleClaims(Call& call, std::uint64_t idle_ms_min)
    : call_(call), idle_ms_min_(idle_ms_min) {
  if (call.wait_memo().size() == sizeof paused_until_ms_)
    paused_until_ms_ = types::ReadBigEndian(call.wait_memo());
}

Result<bool> IdleClaims::Poll(const types::StreamGroup& group) {
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> earliest_ms, group.EarliestDeliveryMs());
  if (!earliest_ms) return false;
  const std::uint64_t idle_at_ms = *earliest_ms + idle_ms_min_;
  next_idle_at_ms_ = std::min(next_idle_at_ms_, idle_at_ms);
  return std::max(idle_at_ms, paused_until_ms_) <= NowMs(call_);
}

Result<std::uint64_t> IdleClaims::Deliver(const types::Stream& stream, types::StreamGroup& group,
                                          std::string_view consumer, std::uint64_t count,
                                          DeliveryBudget& budget) {
  const std::uint64_t now_ms = NowMs(call_);
  std::uint64_t claimed = 0;
  if (idle_ms_min_ > now_ms) return claimed;
  has_searched_ = true;
  const auto claim = [&](const types::PendingEntry& pending) -> Result<bool> {
    const auto write = [&](const types::StreamEntry& entry) -> Result<bool> {
      WriteStreamEntry(call_.reply, entry, /*further_items=*/2);
      WriteUnsigned(call_.reply, MsSince(call_, pending.delivered_at_ms));
      WriteUnsigned(call_.reply, pending.deliveries);
      return false;
    };
    RETURN_IF_ERROR(stream.Visit({pending.id, pending.id}, ScanOrder::kForward, write));
    RETURN_IF_ERROR(
        group.Assign({pending.id, std::string(consumer), now_ms, pending.deliveries + 1}));
    budget.NoteEntry(consumer);
    return ++claimed < count && !budget.is_spent();
  };
  RETURN_IF_ERROR(group.VisitIdle(now_ms - idle_ms_min_, claim));
  return claimed;
}

void IdleClaims::AddTo(WaitFor& wanted) const {
  constexpr std::uint64_t kPauseMs = 50;
  const bool pauses = has_searched_ && !call_.wait_memo().empty();
  const std::uint64_t until_ms = pauses ? NowMs(call_) + kPauseMs : paused_until_ms_;
  wanted.memo = types::BigEndian(until_ms);
  wanted.retry_at_ms = std::max(next_idle_at_ms_, until_ms);
}

}  // namespace beachdb::service
