#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <deque>
#include <new>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/cpu_relax.h"
#include "base/try.h"
#include "io/executor.h"
#include "io/lane_priority.h"
#include "io/posix_error.h"
#include "io/stream_guard.h"
#include "io/thread_inheritance.h"
#include "io/word_sleepers.h"

namespace beachdb {

namespace {

const char* NameOf(Lane lane) {
  switch (lane) {
    case Lane::kLog:
      return "beach-log";
    case Lane::kFlush:
      return "beach-flush";
    case Lane::kRemove:
      return "beach-remove";
    case Lane::kCompact:
      return "beach-comp-";
    case Lane::kLoad:
      return "beach-load-";
    case Lane::kFetch:
      return "beach-fetch";
  }
  __builtin_unreachable();
}

// Blocks signals in the calling thread for the duration of a scope, so that threads started in that
// scope inherit the signal mask. Signals are then delivered to the application's own threads, and
// the application's handlers never run on our threads. Signals caused by a thread's own faults, and
// the profiling signal, stay unblocked.
class WithoutSignals {
 public:
  WithoutSignals() {
    sigset_t blocked;
    ::sigfillset(&blocked);
    for (const int signal : {SIGBUS, SIGSEGV, SIGFPE, SIGILL, SIGSYS, SIGTRAP, SIGABRT, SIGPROF}) {
      ::sigdelset(&blocked, signal);
    }
    ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~WithoutSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  WithoutSignals(const WithoutSignals&) = delete;
  WithoutSignals& operator=(const WithoutSignals&) = delete;

 private:
  sigset_t before_{};
};

// The Executor that uses real threads. Each lane (task queue) has its own threads, which start when
// there is work for them. The thread of Lane::kLog always exists. If no thread can be started for
// another lane, the kLog thread runs that lane's tasks too, one at a time.
class ThreadExecutor final : public Executor {
 public:
  explicit ThreadExecutor(int compaction_threads) : compaction_threads_(compaction_threads) {
    threads_.reserve(kLanes + kLoadThreads + static_cast<std::size_t>(compaction_threads));
  }
  ThreadExecutor(const ThreadExecutor&) = delete;
  ThreadExecutor& operator=(const ThreadExecutor&) = delete;

  ~ThreadExecutor() override {
    std::vector<std::thread> threads;
    {
      MutexLock lock(mu_);
      stopping_ = true;
      WakeThreads();
      threads.swap(threads_);
    }
    for (std::thread& thread : threads) thread.join();
  }

  // Starts the thread that prepares WAL files (Lane::kLog). That thread must always exist, so call
  // this method before any other.
  Status Start() {
    MutexLock lock(mu_);
    const int error = StartThread(Lane::kLog);
    if (error == 0) return OkStatus();
    return PosixError("starting a thread", error)
        .WithContext("the limit of tasks may be reached (ulimit -u, or that of the container): ");
  }

  void Schedule(Lane lane, std::function<void()> task) override {
    MutexLock lock(mu_);
    LaneQueue& queue = QueueOf(lane);
    queue.tasks.push_back(std::move(task));
    ++unfinished_;
    // Start another thread if there are more queued tasks than idle threads. If no thread can be
    // started, an existing thread runs the task later, so the error is ignored.
    if (queue.tasks.size() > queue.idle && !stopping_) {
      if (has_own_scheduling) {
        RequestThread(lane);
      } else {
        StartThread(lane);
      }
    }
    (queue.threads > 0 ? queue : QueueOf(Lane::kLog)).changed.NotifyAll();
  }

  void SetAlarm(std::uint64_t nanos, const std::function<void()>& ring) override {
    MutexLock lock(mu_);
    alarm_ = ring;
    alarm_at_ = std::chrono::steady_clock::now() + std::chrono::nanoseconds(nanos);
    QueueOf(Lane::kLog).changed.NotifyAll();
  }

  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { cv.Wait(mu); }

  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor what) override {
    for (int i = 0; i < spins_; ++i) {
      if (word.load(std::memory_order_acquire) != value) return;
      CpuRelax();
    }
    for (int i = 0; what == WaitFor::kProcessor && i < kYields; ++i) {
      ::sched_yield();
      if (word.load(std::memory_order_acquire) != value) return;
    }
    sleepers_.SleepWhile(word, value);
  }
  void WakeAll(std::atomic<std::uint32_t>& word) override { sleepers_.WakeAll(word); }

  bool Yield() override {
    const auto begun = std::chrono::steady_clock::now();
    ::sched_yield();
    return std::chrono::steady_clock::now() - begun < std::chrono::microseconds(200);
  }

 private:
  struct LaneQueue {
    std::deque<std::function<void()>> tasks;
    CondVar changed;
    int threads = 0;
    int requested = 0;     // number of threads that the kLog thread is yet to start
    std::size_t idle = 0;  // number of this queue's threads that are waiting for work
  };

  LaneQueue& QueueOf(Lane lane) REQUIRES(mu_) { return lanes_[static_cast<std::size_t>(lane)]; }

  void WakeThreads() REQUIRES(mu_) {
    for (LaneQueue& lane : lanes_) lane.changed.NotifyAll();
  }

  int ThreadsMax(Lane lane) const {
    if (lane == Lane::kCompact) return compaction_threads_;
    return lane == Lane::kLoad ? kLoadThreads : 1;
  }

  // Asks the kLog thread, whose scheduling is that of the process, to start a thread for `lane`.
  void RequestThread(Lane lane) REQUIRES(mu_) {
    LaneQueue& queue = QueueOf(lane);
    if (queue.threads + queue.requested >= ThreadsMax(lane)) return;
    ++queue.requested;
    QueueOf(Lane::kLog).changed.NotifyAll();
  }

  void StartRequestedThreads() REQUIRES(mu_) {
    for (std::size_t i = 0; i < kLanes; ++i) {
      for (; lanes_[i].requested > 0; --lanes_[i].requested) {
        if (!stopping_) StartThread(static_cast<Lane>(i));
      }
    }
  }

  // Starts another thread for the task queue `lane`, unless the queue already has its maximum
  // number of threads. Returns 0 or an errno value. This method must not throw, because its caller
  // Schedule has already queued the task.
  int StartThread(Lane lane) noexcept REQUIRES(mu_) {
    int& count = QueueOf(lane).threads;
    if (count == ThreadsMax(lane)) return 0;
    try {
      const WithoutSignals none;
      threads_.emplace_back([this, lane] { Work(lane); });
    } catch (const std::system_error& refused) {
      return refused.code().value();
    } catch (const std::bad_alloc&) {
      return ENOMEM;
    }
    // Thread names fit in std::string's inline buffer, so building the name cannot throw.
    std::string name = NameOf(lane);
    if (name.back() == '-') name += std::to_string(count);
    // pthread_setname_np opens a file in /proc. The StreamGuard keeps that file from getting
    // descriptor 0, 1 or 2.
    const StreamGuard guard;
    ::pthread_setname_np(threads_.back().native_handle(), name.c_str());
    ++count;
    return 0;
  }

  // Returns the queue from which a thread of `lane` should take its next task, or nullptr if there
  // is no work for it. The kLog thread also serves the queues that have no thread of their own.
  LaneQueue* FindWork(Lane lane) REQUIRES(mu_) {
    if (!QueueOf(lane).tasks.empty()) return &QueueOf(lane);
    if (lane != Lane::kLog) return nullptr;
    const auto left = std::find_if(lanes_.begin(), lanes_.end(), [](const LaneQueue& queue) {
      return queue.threads == 0 && !queue.tasks.empty();
    });
    return left == lanes_.end() ? nullptr : &*left;
  }

  void AwaitAlarm() REQUIRES(mu_) {
    if (std::chrono::steady_clock::now() < alarm_at_) {
      return QueueOf(Lane::kLog).changed.WaitUntil(mu_, alarm_at_);
    }
    const std::function<void()> ring = std::exchange(alarm_, nullptr);
    ++unfinished_;
    {
      MutexUnlock unlock(mu_);
      ring();
    }
    if (--unfinished_ == 0 && stopping_) WakeThreads();
  }

  // The main loop of a worker thread. During shutdown, the thread exits only when no task is queued
  // or running on any thread, because a running task may schedule another task.
  void Work(Lane lane) {
    TakePriorityOf(lane);
    MutexLock lock(mu_);
    LaneQueue& own = QueueOf(lane);
    for (;;) {
      if (lane == Lane::kLog) StartRequestedThreads();
      LaneQueue* const queue = FindWork(lane);
      if (queue == nullptr) {
        if (stopping_ && unfinished_ == 0) return;
        ++own.idle;
        if (lane == Lane::kLog && alarm_ && !stopping_) {
          AwaitAlarm();
        } else {
          own.changed.Wait(mu_);
        }
        --own.idle;
        continue;
      }
      std::function<void()> task = std::move(queue->tasks.front());
      queue->tasks.pop_front();
      {
        MutexUnlock unlock(mu_);
        task();
        // Destroy the task's closure, including all captured objects, before counting the task as
        // finished.
        task = nullptr;
      }
      if (--unfinished_ == 0 && stopping_) WakeThreads();
    }
  }

  WordSleepers sleepers_;

  // The number of times that WaitWhile yields the CPU before it puts the thread to sleep. Sleeping
  // is costly for a writer in a group commit, because the next group has already started by the
  // time the writer wakes up. Yielding keeps the writer runnable, and still gives the CPU to the
  // thread that the writer is waiting for. The value was chosen by benchmarking values from 0 to
  // 500.
  static constexpr int kYields = 20;

  // The number of iterations for which WaitWhile spins before it yields or sleeps. The spinning
  // takes about 2 microseconds, which is enough for a nearly finished commit to complete. On a
  // single core the value is 0, because spinning would only take the CPU away from the thread that
  // we are waiting for.
  const int spins_ = std::thread::hardware_concurrency() > 1 ? 50 : 0;

  const int compaction_threads_;
  Mutex mu_;
  std::array<LaneQueue, kLanes> lanes_ GUARDED_BY(mu_);
  std::size_t unfinished_ GUARDED_BY(mu_) = 0;  // queued and running tasks in all task queues
  bool stopping_ GUARDED_BY(mu_) = false;
  // The callback of the timer that SetAlarm has set, or an empty function if no timer is set.
  std::function<void()> alarm_ GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point alarm_at_ GUARDED_BY(mu_);
  std::vector<std::thread> threads_ GUARDED_BY(mu_);
};

}  // namespace

Result<std::unique_ptr<Executor>> MakeThreadExecutor(int compaction_threads) {
  CHECK(compaction_threads >= 1);
  auto executor = std::make_unique<ThreadExecutor>(compaction_threads);
  RETURN_IF_ERROR(executor->Start());
  return std::unique_ptr<Executor>(std::move(executor));
}

}  // namespace beachdb
