#include "engine/retry_queue.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "base/thread_number.h"

namespace beachdb {
namespace {

// A call makes its first claim at the commit of its fourth attempt, which protects the fifth.
constexpr std::uint32_t kConflictsBeforeClaim = 3;
// The unit of all pauses. Linux makes shorter sleeps about this long anyway.
constexpr std::uint64_t kRetryStepNanos = 50'000;
constexpr std::uint64_t kClaimNanos = 100'000'000;

// Returns true if `attempt` would invalidate a repetition of the sealed reads `claimed`.
//
// A scan may reach further when it is repeated. For example, a consumer's next scan ends at the
// next head of its queue. A write inside a scan that overlaps a claimed scan therefore counts too.
bool WouldInvalidate(const RetryCall::Attempt& attempt, const ReadSet& claimed) {
  if (claimed.IsTouchedBy(attempt.writes)) return true;
  ReadSet overlapping;
  for (const ScannedRange& range : attempt.reads.ranges()) {
    const ScannedRange* const other = claimed.FirstEndingAfter(range.begin);
    if (other != nullptr && range.EndsAfter(other->begin)) overlapping.AddRange(range);
  }
  overlapping.Seal();
  return !overlapping.ranges().empty() && overlapping.IsTouchedBy(attempt.writes);
}

}  // namespace

RetryCall::RetryCall(std::shared_ptr<RetryQueue> queue, std::uint64_t seed)
    : queue_(std::move(queue)), seed_(seed) {}

RetryCall::~RetryCall() {
  if (ticket_ == 0) return;
  MutexLock lock(queue_->mu_);
  queue_->claims_.erase(ticket_);
  queue_->size_.store(queue_->claims_.size(), std::memory_order_relaxed);
}

void RetryCall::Claim(const ReadSet& reads, std::uint64_t now_nanos) {
  std::unique_ptr<const ReadSet> claimed = reads.SealedCopy();
  MutexLock lock(queue_->mu_);
  auto& claims = queue_->claims_;
  if (ticket_ == 0 || claims.at(ticket_).lapses_at_nanos <= now_nanos) {
    claims[queue_->next_ticket_].lapses_at_nanos = now_nanos + kClaimNanos;
    claims.erase(std::exchange(ticket_, queue_->next_ticket_++));
    queue_->size_.store(claims.size(), std::memory_order_relaxed);
  }
  RetryQueue::Claim& claim = claims.at(ticket_);
  claim.reads.swap(claimed);
  claim.thread = ThreadNumber();
}

std::optional<std::uint64_t> RetryCall::FindRival(const Attempt& attempt, PauseKind kind,
                                                  std::uint64_t now_nanos) const {
  for (const auto& [ticket, claim] : queue_->claims_) {
    if (ticket >= rank_) break;
    if (claim.lapses_at_nanos <= now_nanos) continue;
    if (kind == PauseKind::kBlocking && claim.thread == ThreadNumber()) break;
    if (WouldInvalidate(attempt, *claim.reads)) return ticket;
  }
  return std::nullopt;
}

std::uint64_t RetryCall::PauseBeforeCommit(const Attempt& attempt, PauseKind kind,
                                           std::uint64_t now_nanos) {
  const bool has_waited = rank_ != 0;
  if (!has_waited && attempt.earlier_conflicts >= kConflictsBeforeClaim) {
    Claim(attempt.reads, now_nanos);
  }
  MutexLock lock(queue_->mu_);
  if (!has_waited) rank_ = ticket_ != 0 ? ticket_ : queue_->next_ticket_;
  std::uint64_t pause = 0;
  if (const std::optional<std::uint64_t> rival = FindRival(attempt, kind, now_nanos)) {
    // The pause grows with the calls ahead, so that a long queue spends little time on asking.
    pause = kRetryStepNanos * std::min<std::uint64_t>(rank_ - *rival, queue_->claims_.size());
  }
  if (ticket_ != 0 && (has_waited || pause != 0)) {
    queue_->claims_.at(ticket_).lapses_at_nanos = now_nanos + pause + kClaimNanos;
  }
  return pause;
}

std::uint64_t RetryCall::PauseAfterConflict(std::uint32_t conflicts) {
  rank_ = 0;
  // The first retry starts at once, because a single conflict is usually chance.
  if (conflicts == 1 || conflicts > kConflictsBeforeClaim) return 0;
  return Random(seed_ + conflicts).Uniform(kRetryStepNanos << conflicts);
}

}  // namespace beachdb
