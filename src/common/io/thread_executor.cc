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

// How much less of a busy processor a lane is given than the threads that users wait for: nice
// values to add. The log's work and fetches are waited for. Readers may come to wait for any
// compaction, and a thread cannot take back what it has given up. Who writes faster than flushes
// drain is slowed down by the write delay, and so leaves them the processor.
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

// The calling thread gives way; a kernel that refuses leaves it as it was, and nothing but time is
// lost.
void GiveWay(Lane lane) {
  if (NiceOf(lane) == 0) return;
  errno = 0;
  const int now = ::getpriority(PRIO_PROCESS, 0);  // on Linux: of the thread
  if (now != -1 || errno == 0)
    static_cast<void>(::setpriority(PRIO_PROCESS, 0, now + NiceOf(lane)));
}

void CpuRelax() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#endif
}

// How many threads work on a lane at most, those for compactions apart.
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

// While it lives, the calling thread takes no signal, and what it starts never will: whoever waits
// for signals in a thread of its own shall get them, and no handler of the program runs on a stack
// that is ours. But for those that say what the thread itself has done, and the clock of profilers.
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

// Each lane has threads of its own, which are started when there is work for them. The first one,
// for logs, is there from the beginning, and does the work of lanes whose threads the system does
// not grant, one task after the other.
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

  // REQUIRES: before anything else.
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
    // Refused, the task is left to whoever works already.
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
    std::size_t idle = 0;  // of them
  };

  LaneQueue& QueueOf(Lane lane) REQUIRES(mu_) { return lanes_[static_cast<std::size_t>(lane)]; }

  void WakeThreads() REQUIRES(mu_) {
    for (LaneQueue& lane : lanes_) lane.changed.NotifyAll();
  }

  // One more for the lane, if it has not all. Returns the number of the error. Throws nothing: the
  // task that it is for has been taken.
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
    std::string name = NameOf(lane);  // so short that it takes no memory
    if (name.back() == '-') name += std::to_string(count);
    const StreamGuard guard;  // the C library writes the name of another thread into a file
    ::pthread_setname_np(threads_.back().native_handle(), name.c_str());
    ++count;
    return 0;
  }

  // Where the thread of a lane finds its next task; nullptr: nowhere.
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

  // A thread of a stopping executor stays until no task of any lane can schedule another one.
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
        task = nullptr;  // what it holds dies before it counts as done
      }
      if (--unfinished_ == 0 && stopping_) WakeThreads();
    }
  }

  WordSleepers sleepers_;

  // Once threads sleep, each is woken up for every group, late, and finds the next one begun. While
  // they stay runnable, the processor goes to the one that is waited for. Measured from 0 to 500.
  static constexpr int kYields = 20;

  // About 2 us: the time in which a commit that is nearly done ends. Never on one core, where
  // spinning keeps away the very thread that is waited for.
  const int spins_ = std::thread::hardware_concurrency() > 1 ? 50 : 0;

  const int compaction_threads_;
  Mutex mu_;
  std::array<LaneQueue, kLanes> lanes_ GUARDED_BY(mu_);
  std::size_t unfinished_ GUARDED_BY(mu_) = 0;  // tasks queued or running, of all lanes
  bool stopping_ GUARDED_BY(mu_) = false;
  std::function<void()> alarm_ GUARDED_BY(mu_);  // empty: none is set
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
