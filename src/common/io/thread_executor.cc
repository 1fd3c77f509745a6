#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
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
#include "base/try.h"
#include "io/executor.h"
#include "io/posix_error.h"
#include "io/stream_guard.h"
#include "io/word_sleepers.h"

namespace beachdb {

namespace {

// Returns the amount to add to the nice value of the threads that run the tasks of `lane`.
//
// The threads that prepare WAL files or load tables into the page cache keep normal priority,
// because user operations wait for them. Compaction threads keep it too, because read performance
// may come to depend on any compaction, and a thread cannot raise its priority again after lowering
// it. Flushes can run at a lower priority. If they fall behind, writers are delayed, which frees
// the CPU for the flushes.
int NiceOf(Lane lane) {
  switch (lane) {
    case Lane::kLog:
    case Lane::kFetch:
    case Lane::kCompact:
      return 0;
    case Lane::kFlush:
    case Lane::kLoad:
      return 5;
    case Lane::kRemove:
      return 10;
  }
  __builtin_unreachable();
}

// Lowers the calling thread's priority for `lane`. A failure is ignored, because it affects only
// performance.
void GiveWay(Lane lane) {
  if (NiceOf(lane) == 0) return;
  errno = 0;
  const int now = ::getpriority(PRIO_PROCESS, 0);  // on Linux, the nice value is per thread
  if (now != -1 || errno == 0)
    static_cast<void>(::setpriority(PRIO_PROCESS, 0, now + NiceOf(lane)));
}

void CpuRelax() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#endif
}

// Returns the maximum number of threads for `lane`. It is not used for Lane::kCompact, whose number
// of threads is configurable.
int ThreadsOf(Lane lane) { return lane == Lane::kLoad ? kLoadThreads : 1; }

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

// Blocks signals in the calling thread for a scope, so that threads started in that scope inherit
// the blocked mask. Signals then go to the application's own threads, and its handlers never run on
// our stacks. Signals caused by the thread's own faults, and the profiling signal, stay unblocked.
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

  // Starts the thread of Lane::kLog, which must always exist. Call this method before any other.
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
    // Start another thread if there are more queued tasks than idle threads. A failure can be
    // ignored, because an existing thread then runs the task.
    if (queue.tasks.size() > queue.idle && !stopping_) StartThread(lane);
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
    std::size_t idle = 0;  // number of this lane's threads that are waiting for work
  };

  LaneQueue& QueueOf(Lane lane) REQUIRES(mu_) { return lanes_[static_cast<std::size_t>(lane)]; }

  void WakeThreads() REQUIRES(mu_) {
    for (LaneQueue& lane : lanes_) lane.changed.NotifyAll();
  }

  // Starts another thread for `lane` unless the lane is at its limit. Returns 0 or an errno value.
  // It must not throw, because Schedule has already queued the task.
  int StartThread(Lane lane) noexcept REQUIRES(mu_) {
    const int most = lane == Lane::kCompact ? compaction_threads_ : ThreadsOf(lane);
    int& count = QueueOf(lane).threads;
    if (count == most) return 0;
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
    // pthread_setname_np opens a file in /proc. The guard keeps that file from getting descriptor
    // 0, 1 or 2.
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

  // The main loop of a worker thread. During shutdown, the thread exits only when all lanes are
  // idle, because a running task may schedule another one.
  void Work(Lane lane) {
    GiveWay(lane);
    MutexLock lock(mu_);
    LaneQueue& own = QueueOf(lane);
    for (;;) {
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
        // Destroy the objects that the task has captured before the task counts as finished.
        task = nullptr;
      }
      if (--unfinished_ == 0 && stopping_) WakeThreads();
    }
  }

  WordSleepers sleepers_;

  // The number of times that WaitWhile yields the CPU before it sleeps. A writer that sleeps during
  // a group commit must be woken up, and by the time it runs, the next group has already started.
  // Yielding keeps the writer runnable, and gives the CPU to the thread that it is waiting for. The
  // value was chosen by benchmarking values from 0 to 500.
  static constexpr int kYields = 20;

  // The number of iterations for which WaitWhile spins before it yields or sleeps. They take about
  // 2 microseconds, which is enough for a nearly finished commit to complete. It is 0 on a single
  // core, where spinning would only delay the thread that is being waited for.
  const int spins_ = std::thread::hardware_concurrency() > 1 ? 50 : 0;

  const int compaction_threads_;
  Mutex mu_;
  std::array<LaneQueue, kLanes> lanes_ GUARDED_BY(mu_);
  std::size_t unfinished_ GUARDED_BY(mu_) = 0;  // queued and running tasks in all lanes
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
