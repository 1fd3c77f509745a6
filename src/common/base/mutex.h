// Wraps std::mutex with clang's thread-safety annotations. Under `make check`, accessing a field
// that is marked GUARDED_BY(mu) without holding mu is a compile error.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#if defined(__clang__)
#define BEACHDB_TSA(x) __attribute__((x))
#else
#define BEACHDB_TSA(x)
#endif

#define CAPABILITY(x) BEACHDB_TSA(capability(x))
#define SCOPED_CAPABILITY BEACHDB_TSA(scoped_lockable)
#define GUARDED_BY(x) BEACHDB_TSA(guarded_by(x))
#define PT_GUARDED_BY(x) BEACHDB_TSA(pt_guarded_by(x))
#define REQUIRES(...) BEACHDB_TSA(requires_capability(__VA_ARGS__))
#define ACQUIRE(...) BEACHDB_TSA(acquire_capability(__VA_ARGS__))
#define RELEASE(...) BEACHDB_TSA(release_capability(__VA_ARGS__))
#define TRY_ACQUIRE(...) BEACHDB_TSA(try_acquire_capability(__VA_ARGS__))
#define EXCLUDES(...) BEACHDB_TSA(locks_excluded(__VA_ARGS__))
#define NO_THREAD_SAFETY_ANALYSIS BEACHDB_TSA(no_thread_safety_analysis)

namespace beachdb {

class CondVar;

// An interface through which the deterministic test scheduler (sim/sim_scheduler.h) intercepts
// mutex and condition variable operations. The scheduler can then switch to another simulated
// thread instead of blocking.
class BlockingHook {
 public:
  virtual void Lock(std::mutex& mu) = 0;  // returns once the calling thread holds `mu`
  virtual void Unlocked(std::mutex& mu) = 0;
  virtual void Notified(const CondVar& cv) = 0;

 protected:
  ~BlockingHook() = default;
};
// Points to the test scheduler if the calling thread is a simulated thread. It is nullptr on all
// other threads.
inline constinit thread_local BlockingHook* blocking_hook = nullptr;

class CAPABILITY("mutex") Mutex {
 public:
  Mutex() = default;
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;

  void Lock() ACQUIRE() {
    if (blocking_hook == nullptr) [[likely]] {
      mu_.lock();
    } else {
      blocking_hook->Lock(mu_);
    }
  }
  void Unlock() RELEASE() {
    mu_.unlock();
    if (blocking_hook != nullptr) [[unlikely]]
      blocking_hook->Unlocked(mu_);
  }
  bool TryLock() TRY_ACQUIRE(true) { return mu_.try_lock(); }

 private:
  friend class CondVar;
  std::mutex mu_;
};

class SCOPED_CAPABILITY MutexLock {
 public:
  explicit MutexLock(Mutex& mu) ACQUIRE(mu) : mu_(mu) { mu_.Lock(); }
  ~MutexLock() RELEASE() { mu_.Unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mu_;
};

// Unlocks a held mutex for a scope, for example to do I/O in the middle of a locked function.
class SCOPED_CAPABILITY MutexUnlock {
 public:
  explicit MutexUnlock(Mutex& mu) RELEASE(mu) : mu_(mu) { mu_.Unlock(); }
  // The destructor locks the mutex again, so the RELEASE annotation may look wrong. However, on the
  // destructor of a scoped class, clang takes RELEASE to mean "undo what the constructor did". Here
  // the constructor unlocked the mutex.
  ~MutexUnlock() RELEASE() { mu_.Lock(); }
  MutexUnlock(const MutexUnlock&) = delete;
  MutexUnlock& operator=(const MutexUnlock&) = delete;

 private:
  Mutex& mu_;
};

// A condition variable. Do not call Wait directly. Call Executor::Wait (io/executor.h) instead, so
// that simulation tests can run other tasks during the wait. Only the executor that uses real
// threads calls Wait itself.
class CondVar {
 public:
  void Wait(Mutex& mu) REQUIRES(mu) {
    std::unique_lock<std::mutex> lock(mu.mu_, std::adopt_lock);
    cv_.wait(lock);
    lock.release();
  }
  void WaitUntil(Mutex& mu, std::chrono::steady_clock::time_point deadline) REQUIRES(mu) {
    std::unique_lock<std::mutex> lock(mu.mu_, std::adopt_lock);
    cv_.wait_until(lock, deadline);
    lock.release();
  }
  void NotifyAll() {
    cv_.notify_all();
    if (blocking_hook != nullptr) [[unlikely]]
      blocking_hook->Notified(*this);
  }

 private:
  std::condition_variable cv_;
};

}  // namespace beachdb
