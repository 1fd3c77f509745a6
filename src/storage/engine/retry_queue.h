// Decides when each attempt of Db::Transact may start.
//
// Backoff alone does not ensure progress. The thread that has just committed starts its next
// transaction at once, so on a contended key it beats every thread that has slept. A call that has
// conflicted several times therefore joins a queue, and each call waits for the queued calls ahead
// of it before it starts an attempt. The first queued call then competes only with attempts that
// were already running.
//
// A transaction's function may block or call Transact itself, so every wait has a time limit. The
// waits are sleeps, because the Executor has no wait with a timeout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/home_process.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "io/clock.h"

namespace beachdb {

// The class is thread-safe.
class RetryQueue {
 public:
  explicit RetryQueue(Clock& clock) : clock_(clock) {}

  // Represents one call of Transact, and leaves the queue when it is destroyed.
  class Call {
   public:
    explicit Call(RetryQueue& queue) : queue_(queue) {}
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call();

    // Waits until the call may start an attempt. `conflicts` counts its earlier attempts.
    void AwaitAttempt(std::uint32_t conflicts);

   private:
    // Returns the number of queued calls that have priority over this one.
    std::size_t CountAhead() const;

    RetryQueue& queue_;
    bool queued_ = false;
  };

 private:
  Clock& clock_;
  const HomeProcess home_;
  Mutex mu_;
  std::vector<const Call*> calls_ GUARDED_BY(mu_);  // oldest first
  SharedAtomic<std::size_t> size_{0};               // the size of calls_
};

}  // namespace beachdb
