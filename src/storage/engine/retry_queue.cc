#include "engine/retry_queue.h"

#include <algorithm>

#include "base/random.h"

namespace beachdb {
namespace {

constexpr std::uint32_t kConflictsBeforeQueue = 4;
// The unit of all sleeps. Linux makes shorter sleeps about this long anyway.
constexpr std::uint64_t kRetryStepNanos = 50'000;
constexpr std::uint64_t kRetrySleepNanosMax = 2'000'000;
constexpr std::uint64_t kAttemptWaitNanosMax = 100'000'000;

}  // namespace

RetryQueue::Call::~Call() {
  if (!queued_ || !queue_.home_.IsHere()) return;
  MutexLock lock(queue_.mu_);
  std::erase(queue_.calls_, this);
  queue_.size_.store(queue_.calls_.size(), std::memory_order_relaxed);
}

std::size_t RetryQueue::Call::CountAhead() const {
  if (!queued_) return queue_.size_.load(std::memory_order_relaxed);
  MutexLock lock(queue_.mu_);
  const auto position = std::find(queue_.calls_.begin(), queue_.calls_.end(), this);
  return static_cast<std::size_t>(position - queue_.calls_.begin());
}

void RetryQueue::Call::AwaitAttempt(std::uint32_t conflicts) {
  Clock& clock = queue_.clock_;
  if (conflicts == kConflictsBeforeQueue) {
    MutexLock lock(queue_.mu_);
    queue_.calls_.push_back(this);
    queue_.size_.store(queue_.calls_.size(), std::memory_order_relaxed);
    queued_ = true;
  } else if (conflicts > 1 && !queued_) {
    // The first retry starts at once, because a single conflict is usually chance.
    clock.SleepNanos(Random(clock.MonotonicNanos()).Uniform(kRetryStepNanos << conflicts));
  }
  std::size_t ahead = CountAhead();
  if (ahead == 0) return;
  const std::uint64_t deadline = clock.MonotonicNanos() + kAttemptWaitNanosMax;
  for (std::uint64_t now = 0; ahead > 0 && (now = clock.MonotonicNanos()) < deadline;) {
    clock.SleepNanos(std::min({ahead * kRetryStepNanos, kRetrySleepNanosMax, deadline - now}));
    ahead = CountAhead();
  }
}

}  // namespace beachdb
