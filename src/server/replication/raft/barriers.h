// Tracks the read barriers of one node. A barrier is first requested. It is confirmed once a leader
// has named a commit index in a round that began after the request, and it has passed once this
// node has applied that index. Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>

#include "base/mutex.h"

namespace beachdb::cluster {

class Barriers {
 public:
  std::uint64_t Request() { return ++requested_; }
  std::uint64_t requested() const { return requested_; }
  bool HasPassed(std::uint64_t barrier) const { return passed_ >= barrier; }

  // Confirm and NoteApplied return whether any barrier has passed because of the call. Confirm
  // covers all barriers up to `barrier`.
  bool Confirm(std::uint64_t barrier, std::uint64_t index) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    confirmed_.push_back({barrier, index});
    return Pass();
  }
  bool NoteApplied(std::uint64_t index) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    applied_ = index;
    return Pass();
  }

 private:
  struct Confirmed {
    std::uint64_t barrier;
    std::uint64_t index;
  };

  bool Pass() REQUIRES(mu_) {
    const std::uint64_t before = passed_;
    for (; !confirmed_.empty() && confirmed_.front().index <= applied_; confirmed_.pop_front())
      passed_ = confirmed_.front().barrier;
    return passed_ != before;
  }

  std::atomic<std::uint64_t> requested_{0};
  std::atomic<std::uint64_t> passed_{0};
  Mutex mu_;
  std::uint64_t applied_ GUARDED_BY(mu_) = 0;
  std::deque<Confirmed> confirmed_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster
