// Keeps background jobs from using the last free disk space while a deletion creates its WAL file.
//
// On a full disk, a flush or compaction takes all free space before it fails and removes its
// output. A deletion that runs at that moment would find no space, even though reserved space was
// just freed for it. SpaceGate prevents this by working like a reader-writer lock. Any number of
// jobs may hold it in shared mode (Inside) while they write, and the deletion holds it exclusively
// (Closed).
//
// Thread safety: thread-safe, but only one thread at a time may close the gate.
#pragma once

#include "base/mutex.h"
#include "io/executor.h"

namespace beachdb {

class SpaceGate {
 public:
  explicit SpaceGate(Executor& executor) : executor_(executor) {}

  // A scoped shared lock on the SpaceGate, which a background job holds while it creates files. The
  // constructor waits while the exclusive lock (Closed) is held.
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

  // A scoped exclusive lock on the SpaceGate, which keeps background jobs from creating files. The
  // constructor waits until all shared locks (Inside) are released. A thread that holds the
  // exclusive lock must not wait for a background job, because that would deadlock.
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
