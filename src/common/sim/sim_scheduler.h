// A deterministic thread scheduler. It runs threads one at a time in an order that a seed
// determines, so the same seed always produces the same interleaving.
//
//   SimScheduler scheduler(seed);
//   scheduler.Run([&] {
//     auto writer = scheduler.Spawn([&] { db.Put("a", "1"); });
//     db.Put("b", "2");
//     scheduler.Join(writer);
//   });
//
// The threads are fibers (fiber.h), and only the one that holds a token, called the baton, runs. A
// thread passes the baton on whenever it would block: in an Executor wait, on a held mutex, in
// Join, or to sleep. It may also pass the baton, at random, at these switch points:
//   - every call to Yield, which the simulated disk makes for each I/O operation;
//   - before every lock and every access to a SharedAtomic (base/shared_atomic.h), so that another
//     thread can run between two steps that are in the wrong order.
//
// The next thread is chosen at random from the runnable ones. If none is runnable, time advances to
// the earliest wake-up of a sleeping thread. If none is sleeping either, the scheduler reports a
// deadlock, lists what each thread waits for, and aborts. A futex waiter wakes only on an explicit
// wake-up, not when its word changes.
//
// The seed also sets how often threads switch, because some bugs need frequent switches and others
// need long uninterrupted runs. In half of the runs, threads also get unequal scheduling weights,
// which change from time to time. This lets a flush fall behind the writers, or a writer stall in
// the middle of a commit.
//
// Instead of searching for a seed that triggers a race, a test can use StandStillAt. It pauses one
// thread at a chosen switch point and lets all other threads run as far as they can. Repeating this
// for each switch point tests every gap between two steps of that thread.
//
// Only the scheduler's own threads may call its methods. Every switch checks the wait of every
// thread, so use RunInRounds for more than a few hundred. The baton design follows PCT (Burckhardt
// et al. 2010) and loom.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/shared_atomic.h"

namespace beachdb {

class Fiber;

// The class needs no virtual destructor, because it is final and is never deleted through a base.
class SimScheduler final  // NOLINT(cppcoreguidelines-virtual-class-destructor)
    : private BlockingHook,
      private MeetingHook {
 public:
  using ThreadId = std::size_t;
  using Condition = std::function<bool()>;

  explicit SimScheduler(std::uint64_t seed);
  ~SimScheduler();

  // Runs `body` on the calling thread, which becomes the first simulated thread. Returns when
  // `body` and all spawned threads have finished.
  void Run(const std::function<void()>& body);
  ThreadId Spawn(std::string name, std::function<void()> body);
  void Join(ThreadId thread);

  // Blocks the calling thread until the predicate `reached` returns true. Any simulated thread may
  // evaluate the predicate. The predicate must therefore be cheap, and must depend only on what
  // simulated threads do. `what` describes the wait in a deadlock report.
  void WaitUntil(const char* what, const Condition& reached);
  // Blocks the calling thread until `flag` is true. This is much cheaper than a predicate.
  void WaitForFlag(const char* what, const bool& flag);
  // Works like CondVar::Wait, including occasional spurious wake-ups.
  void Wait(Mutex& mu, CondVar& cv) REQUIRES(mu);
  // Sleeps until the simulated time `nanos`, or until the optional condition `sooner` is true.
  void SleepUntil(std::uint64_t nanos, const Condition& sooner = nullptr);
  // Sleeps until the simulated time `nanos`, which other threads may change during the sleep. This
  // is much cheaper than a condition.
  void SleepUntilVariable(const std::uint64_t& nanos);

  // Arranges to pause the thread named `thread` at a chosen switch point, which is a place where
  // the scheduler may switch threads (an I/O call, a lock or an atomic access). `chance` selects
  // the switch point: 1 is the thread's next one, 2 the one after that, and so on. The thread stays
  // paused until no other thread can run. A later call replaces the request.
  void StandStillAt(std::string thread, std::uint64_t chance);
  // Returns how many times StandStillAt has paused a thread.
  std::uint64_t standstills() const { return standstills_; }

  // Makes a simulation with thousands of threads affordable, at the price of fewer interleavings.
  // From now on, each runnable thread runs until it blocks before the scheduler looks for others,
  // and the sleeps end only at multiples of `tick_nanos`, so that many sleeping threads wake
  // together.
  void RunInRounds(std::uint64_t tick_nanos);

  // Lets the scheduler switch to another simulated thread at this point, at random. Does nothing if
  // the calling thread is not a simulated thread.
  static void Yield();

  // Returns the simulated time in nanoseconds since the start of the simulation. Each call advances
  // the time by a small step. The time also jumps forward when all threads are sleeping.
  std::uint64_t Now() { return now_ += kNanosPerLook; }
  std::uint64_t switches() const { return switches_; }
  std::size_t threads_alive() const { return alive_.size(); }

  // Prints what each thread waits for, and aborts. The scheduler calls this in a deadlock.
  [[noreturn]] void AbortWithThreads() const;

 private:
  static constexpr std::uint64_t kNanosPerLook = 100;

  static constexpr bool kSet = true;
  static constexpr bool kNotSet = false;
  static constexpr std::uint64_t kNever = UINT64_MAX;

  // The events that can unblock a thread. Only `condition` may be null, so that checking the other
  // events needs no branch. A thread that is not blocked has the flag kSet.
  struct Wakeup {
    const bool* flag = &kNotSet;
    std::uint64_t time = kNever;
    const std::uint64_t* variable_time = &kNever;
    const Condition* condition = nullptr;
  };

  struct Thread {
    std::string name;
    std::unique_ptr<Fiber> fiber;  // null once the thread has been joined
    std::uint64_t turns = 1;       // scheduling weight, relative to the other threads
    // A description of the thread's current wait, for deadlock reports. It is "" if the thread is
    // not blocked.
    const char* waits_for = "";
    bool notified = false;  // the mutex, condition variable or futex has woken the thread
    ThreadId id = 0;
    std::size_t position = 0;  // the index in `alive_`, until the thread is done
    // True while this thread is paused because a test called StandStillAt. The pause lasts until no
    // other thread can run.
    bool still = false;
    bool done = false;
  };

  struct AliveThread {
    Wakeup wakeup;
    Thread* thread = nullptr;
  };

  // The threads that wait for a mutex, a condition variable or a futex, each with its address.
  using Waiters = std::multimap<const void*, Thread*>;

  // These methods implement BlockingHook, for mutexes and condition variables.
  void Lock(std::mutex& mu) override;
  void Unlocked(std::mutex& mu) override;
  void Notified(const CondVar& cv) override;
  // These methods implement MeetingHook, for atomics and futexes.
  void Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) override;
  void Woken(const std::atomic<std::uint32_t>& word) override;
  void Point() override;
  void GiveWay() override;

  void Enter();
  std::uint64_t DrawTurns();
  Thread& AddThread(std::string name);
  void Retire(Thread& thread);
  static bool IsRunnable(const AliveThread& alive, std::uint64_t now);
  // Fills `ready_` and returns the sum of the weights of its threads.
  std::uint64_t FindRunnable();
  // Pauses the running thread if a test has called StandStillAt to request a pause at the current
  // point. Returns true if the thread was paused.
  bool StoodStill();
  // Resumes all threads that StandStillAt has paused. Returns whether there were any.
  bool EndStandstills();
  // Picks a runnable thread and lets it run. Returns when the scheduler picks the calling thread
  // again.
  void PassBaton();
  std::size_t PickNext();
  std::size_t PickNextInRound();
  // Ends the standstills if there are any, and otherwise advances the time to the next wake-up.
  void MakeThreadsRunnable();
  void Block(const char* what, Wakeup wakeup);
  void BlockOn(const char* what, Waiters& waiters, const void* object);
  static void Wake(Waiters& waiters, const void* object);

  const std::uint64_t seed_;
  Random random_;
  // The scheduler may switch threads at one in this many I/O operations (calls to Yield), on
  // average.
  const std::uint64_t switch_one_in_;
  // The scheduler may switch threads at one in this many mutex locks and atomic accesses (calls to
  // Point), on average.
  const std::uint64_t point_switch_one_in_;
  const bool some_are_slow_;
  std::uint64_t now_ = 0;
  std::uint64_t tick_nanos_ = 0;  // It is 0 unless the threads run in rounds
  std::uint64_t switches_ = 0;
  std::string stops_;  // name of the thread that StandStillAt will pause
  // A countdown to the pause that StandStillAt has requested for the thread named `stops_`. The
  // count decreases each time that thread reaches a point where the scheduler may switch threads.
  // The value is 0 if no pause is requested.
  std::uint64_t stops_in_ = 0;
  std::uint64_t standstills_ = 0;

  std::vector<std::unique_ptr<Thread>> threads_;
  // The unfinished threads, in the order of their IDs. Every switch scans them, so their waits are
  // stored side by side.
  std::vector<AliveThread> alive_;
  Waiters mutex_waiters_;  // separate because it is usually empty, and every unlock searches it
  Waiters other_waiters_;
  std::size_t running_ = 0;
  // The threads that FindRunnable has found. In a round, each one is removed when it runs.
  std::vector<const Thread*> ready_;
};

}  // namespace beachdb
