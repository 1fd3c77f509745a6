// Releases Python's global interpreter lock (GIL) during calls that may wait, and lets other
// threads wait for such calls.
#pragma once

#include <Python.h>

#include <atomic>

namespace beachdb::python {

// Releases the GIL for the lifetime of the object. The thread must not use Python objects then.
class GilRelease {
 public:
  GilRelease() : thread_(PyEval_SaveThread()) {}
  GilRelease(const GilRelease&) = delete;
  GilRelease& operator=(const GilRelease&) = delete;
  // Acquires the GIL again. In a daemon thread, it blocks forever if the interpreter is exiting.
  ~GilRelease();

 private:
  PyThreadState* thread_;
};

// Calls `function` without the GIL, and returns its result.
template <typename Function>
auto WithoutGil(Function function) {
  const GilRelease release;
  return function();
}

// Counts the calls that are using an object without the GIL. All methods require the GIL.
class CallCount {
 public:
  // Counts one call for the lifetime of the object.
  class Scope {
   public:
    explicit Scope(CallCount& count) : count_(count) { count_.Add(1); }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope() {
      count_.Add(-1);
      if (count_.waiters_ != 0) count_.calls_.notify_all();
    }

   private:
    CallCount& count_;
  };

  bool idle() const { return calls_.load(std::memory_order_relaxed) == 0; }

  // Waits without the GIL until no call is running, and returns true. Returns false if the calls
  // can never finish, because they belong to daemon threads and the interpreter is exiting.
  [[nodiscard]] bool WaitUntilIdle();

 private:
  // The GIL orders all changes, so they need no atomic read-modify-write instruction. The fence
  // orders the change before notify_all's check for sleeping threads.
  void Add(int change) {
    const int calls = calls_.load(std::memory_order_relaxed) + change;
    calls_.store(calls, std::memory_order_relaxed);
    if (waiters_ != 0) std::atomic_thread_fence(std::memory_order_seq_cst);
  }

  std::atomic<int> calls_ = 0;
  int waiters_ = 0;
};

}  // namespace beachdb::python
