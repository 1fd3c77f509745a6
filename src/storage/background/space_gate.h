// Keeps jobs away from the last room of a full disk while a deletion makes its log.
//
// A flush or a merge that is going to fail takes all the room that there is, and gives it back when
// it has failed. A deletion that looks in between finds none, although the reserve was given up for
// it. So jobs write inside the gate, any number of them at once, and the deletion closes it.
//
// Thread safety: all of it; one thread at a time closes it.
#pragma once

#include "base/mutex.h"
#include "io/executor.h"

namespace beachdb {

class SpaceGate {
 public:
  explicit SpaceGate(Executor& executor) : executor_(executor) {}

  // Held by a job while it makes files. Waits while the gate is closed.
  class Inside {
   public:
    explicit Inside(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      while (gate_.closed_) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
      ++gate_.inside_;
    }
    Inside(const Inside&) = delete;
    Inside& operator=(const Inside&) = delete;
    ~Inside() {
      MutexLock lock(gate_.mu_);
      if (--gate_.inside_ == 0 && gate_.closed_) gate_.changed_.NotifyAll();
    }

   private:
    SpaceGate& gate_;
  };

  // Waits until no job is inside, and lets none in while it lives. Its holder waits for no job.
  class Closed {
   public:
    explicit Closed(SpaceGate& gate) : gate_(gate) {
      MutexLock lock(gate_.mu_);
      gate_.closed_ = true;
      while (gate_.inside_ > 0) gate_.executor_.Wait(gate_.mu_, gate_.changed_);
    }
    Closed(const Closed&) = delete;
    Closed& operator=(const Closed&) = delete;
    ~Closed() {
      MutexLock lock(gate_.mu_);
      gate_.closed_ = false;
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
  bool closed_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb
