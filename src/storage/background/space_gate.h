// Keeps threads from taking disk space while another thread frees or uses the disk reserve.
//
// SpaceGate works like a reader-writer lock. Any number of threads may hold it in shared mode
// (Inside) while they create or extend files. A thread that needs the reserved space closes the
// gate (Closed), which waits for those threads and keeps new ones out. Threads that close the gate
// do not exclude each other. ReserveManager describes its two gates.
//
// Thread safety: thread-safe.
#pragma once

#include "base/mutex.h"
#include "io/executor.h"

namespace beachdb {

class SpaceGate {
 public:
  explicit SpaceGate(Executor& executor) : executor_(executor) {}

  // A scoped shared lock on the SpaceGate, which a thread holds while it creates or extends files.
  // The constructor waits while the gate is closed.
  class Inside {
   public:
    explicit Inside(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      while (gate_.closed_ > 0) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
      ++gate_.inside_;
    }
    Inside(const Inside&) = delete;
    Inside& operator=(const Inside&) = delete;
    ~Inside() {
      MutexLock lock(gate_.mu_);
      if (--gate_.inside_ == 0 && gate_.closed_ > 0) gate_.changed_.NotifyAll();
    }

   private:
    SpaceGate& gate_;
  };

  // Closes the gate for the lifetime of the object. The constructor waits until all shared locks
  // (Inside) are released. A thread that has closed the gate must not wait for a background job,
  // because that would deadlock.
  class Closed {
   public:
    explicit Closed(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      ++gate_.closed_;
      while (gate_.inside_ > 0) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
    }
    Closed(const Closed&) = delete;
    Closed& operator=(const Closed&) = delete;
    ~Closed() {
      MutexLock lock(gate_.mu_);
      --gate_.closed_;
      gate_.changed_.NotifyAll();
    }

   private:
    SpaceGate& gate_;
  };

 private:
  Executor& executor_;
  Mutex mu_;
  CondVar changed_;
  int inside_ GUARDED_BY(mu_) = 0;
  int closed_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
