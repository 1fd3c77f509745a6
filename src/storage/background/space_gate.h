// Keeps background jobs from using the last free disk space while a deletion creates its WAL file.
//
// On a full disk, a flush or compaction takes all free space before it fails and removes its
// output. A deletion that runs in that interval would find no space, although the reserve was
// released for it. Jobs therefore write only while they are inside the gate, which admits any
// number of them, and the deletion closes the gate.
//
// Thread safety: thread-safe, but only one thread at a time may close the gate.
#pragma once

#include "base/mutex.h"
#include "io/executor.h"

namespace beachdb {

class SpaceGate {
 public:
  explicit SpaceGate(Executor& executor) : executor_(executor) {}

  // A job holds this guard while it creates files. The constructor waits while the gate is closed.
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

  // Keeps the gate closed for its lifetime. The constructor waits until no job is inside. The
  // holder must not wait for a job, because that would deadlock.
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
