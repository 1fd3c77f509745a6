// Postpones the wake-ups that the current thread causes until the end of a scope. A thread that is
// woken for the first of several posts may preempt the poster, and then needs a wake-up for each.
//
// Thread safety: a batch belongs to the thread that has created it. That thread must not wait for
// the work of another one during the scope.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "net/pool_wakes.h"

namespace beachdb::cluster {

class WakeBatch {
 public:
  WakeBatch() : outer_(std::exchange(Current(), this)) {}
  WakeBatch(const WakeBatch&) = delete;
  WakeBatch& operator=(const WakeBatch&) = delete;
  ~WakeBatch() {
    Current() = nullptr;  // An outer batch may outlive the objects that these functions use.
    const net::PoolWakes together;
    for (const Postponed& one : postponed_) one.wake();
    Current() = outer_;
  }

  // Calls `wake` at the end of the thread's batch, once for each `key`, or at once without a batch.
  template <typename Function>
  static void Wake(const void* key, Function wake) {
    WakeBatch* const batch = Current();
    if (batch == nullptr) return wake();
    if (std::ranges::count(batch->postponed_, key, &Postponed::key) == 0)
      batch->postponed_.push_back({key, std::move(wake)});
  }

 private:
  struct Postponed {
    const void* key;
    std::function<void()> wake;
  };

  static WakeBatch*& Current() {
    static constinit thread_local WakeBatch* current = nullptr;
    return current;
  }

  WakeBatch* const outer_;
  std::vector<Postponed> postponed_;
};

}  // namespace beachdb::cluster
