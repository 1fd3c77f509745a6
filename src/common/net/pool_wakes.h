// Lets the current thread wake several tasks of a pool before any thread of that pool is woken.
// That thread could otherwise preempt the current one, and would find the tasks one by one.
//
// Thread safety: an object belongs to the thread that has created it, which must not block during
// its scope. Lifetime: the pools outlive the scope.
#pragma once

#include <utility>
#include <vector>

#include "base/mutex.h"

namespace beachdb::net {

class PoolWakes {
 public:
  PoolWakes() : outer_(std::exchange(Current(), this)) {}
  PoolWakes(const PoolWakes&) = delete;
  PoolWakes& operator=(const PoolWakes&) = delete;
  ~PoolWakes() {
    Current() = outer_;
    for (CondVar* const wakeup : postponed_) Notify(*wakeup);
  }

  // Notifies a pool's thread at the end of the scope, or at once if there is none.
  static void Notify(CondVar& wakeup) {
    Current() != nullptr ? Current()->postponed_.push_back(&wakeup) : wakeup.NotifyAll();
  }

 private:
  static PoolWakes*& Current() {
    static constinit thread_local PoolWakes* current = nullptr;
    return current;
  }

  PoolWakes* const outer_;
  std::vector<CondVar*> postponed_;
};

}  // namespace beachdb::net
