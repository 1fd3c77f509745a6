// Holds the rule for retries, which the public class Retries offers to all languages.
//
// Backoff alone does not ensure progress. The thread that has just committed starts its next
// transaction at once, so on a contended key it beats every thread that has paused. A call that
// keeps conflicting therefore joins a queue, with a claim on the reads of its latest attempt.
// Before any call commits, it waits for the claims ahead of it that its writes would invalidate.
//
// Invariants:
//   1. A call waits only for claims with a lower ticket than its own, so no waits form a cycle.
//   2. A claim lapses kClaimNanos after its call has last had to wait, because the call may be
//      slow, abandoned, or beaten by plain writes. The call's next attempt takes a new ticket.
//   3. A call that blocks its thread waits neither for a claim of that thread nor for a later one.
//      The owner of that claim cannot run during the wait.
//
// Nothing here sleeps. The methods return how long their caller should pause before it asks again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "base/home_process.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "beachdb/transaction.h"
#include "write/read_set.h"

namespace beachdb {

// Holds the claims of one database. The class is thread-safe.
class RetryQueue {
 public:
  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }

 private:
  friend class RetryCall;

  struct Claim {
    std::unique_ptr<const ReadSet> reads;  // sealed
    std::uint32_t thread = 0;              // see ThreadNumber
    std::uint64_t lapses_at_nanos = 0;
  };

  Mutex mu_;
  std::map<std::uint64_t, Claim> claims_ GUARDED_BY(mu_);  // by ticket
  std::uint64_t next_ticket_ GUARDED_BY(mu_) = 1;
  SharedAtomic<std::size_t> size_{0};  // the size of claims_
};

// Represents the attempts of one transaction, and leaves the queue when it is destroyed. The class
// is not thread-safe. It may outlive the database.
class RetryCall {
 public:
  // An attempt that is ready to commit.
  struct Attempt {
    const ReadSet& reads;     // not sealed
    std::string_view writes;  // an encoded batch
    std::uint32_t earlier_conflicts;
  };

  RetryCall(std::shared_ptr<RetryQueue> queue, std::uint64_t seed);
  RetryCall(const RetryCall&) = delete;
  RetryCall& operator=(const RetryCall&) = delete;
  ~RetryCall();

  bool IsHere() const { return home_.IsHere(); }

  // These methods implement those of Retries. `conflicts` includes the latest one.
  std::uint64_t PauseBeforeCommit(const Attempt& attempt, PauseKind kind, std::uint64_t now_nanos);
  std::uint64_t PauseAfterConflict(std::uint32_t conflicts);

 private:
  // Makes `reads` the claim of this call. The call keeps its ticket unless its claim has lapsed.
  void Claim(const ReadSet& reads, std::uint64_t now_nanos);
  // Returns the ticket of the first claim that `attempt` must wait for.
  std::optional<std::uint64_t> FindRival(const Attempt& attempt, PauseKind kind,
                                         std::uint64_t now_nanos) const REQUIRES(queue_->mu_);

  const std::shared_ptr<RetryQueue> queue_;
  const HomeProcess home_;
  const std::uint64_t seed_;
  std::uint64_t ticket_ = 0;  // 0 while the call has no claim
  // The current attempt waits only for tickets below this one. It is 0 until the attempt asks.
  std::uint64_t rank_ = 0;
};

}  // namespace beachdb
