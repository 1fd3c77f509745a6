// Collects the input of one thread from other threads, and wakes that thread only if it may be
// asleep. Thread safety: thread-safe, but only the owning thread calls Take and PrepareToSleep.
#pragma once

#include <functional>
#include <utility>

#include "base/mutex.h"
#include "replication/wake_batch.h"

namespace beachdb::cluster {

template <typename Input>
class Inbox {
 public:
  // Sets the function that wakes the owner. Once this call returns, the old one is no longer used.
  void SetWake(std::function<void()> wake) EXCLUDES(wake_mu_) {
    MutexLock lock(wake_mu_);
    wake_ = std::move(wake);
  }

  // Calls `add` with the collected input.
  template <typename Add>
  void Post(Add add) EXCLUDES(mu_, wake_mu_) {
    {
      MutexLock lock(mu_);
      add(input_);
      has_input_ = true;
      if (!std::exchange(asleep_, false)) return;
    }
    WakeBatch::Wake(this, [this] {
      MutexLock lock(wake_mu_);
      if (wake_) wake_();
    });
  }

  // Works like Post, but leaves a sleeping owner asleep until the next Post or Notify.
  template <typename Add>
  void PostQuietly(Add add) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    add(input_);
    has_input_ = true;
  }

  // Makes the owner look at the shared state again.
  void Notify() {
    Post([](Input& /*input*/) {});
  }

  // Wakes the owner even if it waits for something other than input.
  void Interrupt() EXCLUDES(wake_mu_) {
    MutexLock lock(wake_mu_);
    if (wake_) wake_();
  }

  Input Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    asleep_ = has_input_ = false;
    return std::exchange(input_, {});
  }

  // Returns false if there is input. Otherwise the next Post wakes the owner.
  bool PrepareToSleep() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    asleep_ = !has_input_;
    return asleep_;
  }

  // Returns whether the owner has handled all input, and waits for more.
  bool IsOwnerIdle() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return asleep_ && !has_input_;
  }

 private:
  Mutex mu_;
  Input input_ GUARDED_BY(mu_);
  bool has_input_ GUARDED_BY(mu_) = false;
  bool asleep_ GUARDED_BY(mu_) = true;
  Mutex wake_mu_;
  std::function<void()> wake_ GUARDED_BY(wake_mu_);
};

}  // namespace beachdb::cluster
