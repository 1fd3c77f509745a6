// The interface to threads. The engine schedules all background work and does all its waiting
// through an Executor, so that the simulation can run tasks one at a time, in an order determined
// by a seed. Tasks are grouped into lanes, and each lane has its own queue and threads.
//
// All methods are thread-safe and may be called from tasks.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/mutex.h"
#include "beachdb/result.h"

namespace beachdb {

enum class Lane : std::uint8_t {
  // Prepares the next WAL file. This task has its own thread, so that it never waits for other
  // background work.
  kLog,
  kFlush,  // Flushes memtables, on one thread.
  // Closes and deletes obsolete tables, on one thread. A deletion can take milliseconds, but no
  // other work waits for it.
  kRemove,
  kCompact,  // Runs compactions, on a configurable number of threads.
  kLoad,     // Builds the tables of bulk loads, on kLoadThreads threads.
  kFetch,    // Prepares for reads, such as by filling the page cache, on one thread.
};
inline constexpr std::size_t kLanes = 6;
// The number of background threads that build tables for a bulk load, in addition to the caller's
// thread. With two threads, one can compute while the other waits for the disk. In a benchmark, a
// load reached 57% of the disk's throughput with one background thread, 64% with two and 67% with
// three.
inline constexpr int kLoadThreads = 2;

// Tells the executor how long a wait is expected to take.
enum class WaitFor : std::uint8_t {
  // The caller waits for a few microseconds of CPU work by another thread. The executor yields the
  // CPU a few times before it puts the caller to sleep.
  kProcessor,
  // The caller waits for I/O, which takes longer than going to sleep and waking up. The executor
  // puts the caller to sleep without yielding first.
  kDevice,
};

class Executor {
 public:
  // Waits until every scheduled task has run.
  virtual ~Executor() = default;

  // Queues `task` to run once on a thread of `lane`. A lane is a task queue that has its own
  // threads. The tasks of one lane start in the order in which they were scheduled.
  virtual void Schedule(Lane lane, std::function<void()> task) = 0;

  // Sets a timer that runs the callback `ring` after `nanos` nanoseconds, on the thread that
  // prepares WAL files (Lane::kLog). Setting another timer or destroying the executor cancels the
  // timer. The default implementation does nothing, which suits test environments in which time
  // does not pass.
  virtual void SetAlarm(std::uint64_t /*nanos*/, const std::function<void()>& /*ring*/) {}

  // Releases `mu`, waits for a NotifyAll on `cv` or a spurious wake-up, and locks `mu` again.
  virtual void Wait(Mutex& mu, CondVar& cv) REQUIRES(mu) = 0;

  // Blocks until `word` no longer holds `value`, like a futex wait. The thread that changes `word`
  // must then call WakeAll.
  virtual void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value,
                         WaitFor what = WaitFor::kDevice) = 0;
  virtual void WakeAll(std::atomic<std::uint32_t>& word) = 0;

  // Yields the CPU to other runnable threads. Returns false if the yield took longer than it takes
  // to wake a sleeping thread. Such a slow yield indicates that there are more runnable threads
  // than CPUs.
  virtual bool Yield() = 0;
};

// Returns an executor that uses real threads, of which at most `compaction_threads` run
// compactions. The thread that prepares WAL files (Lane::kLog) starts immediately, and the function
// returns an error if that thread cannot be started. Other threads start when there is work for
// them.
//
// The system may refuse to create more threads, for example at a container's task limit. The kLog
// thread then also runs the tasks of every task queue that has no thread. The database keeps
// working, but a flush or a new WAL file may have to wait for a compaction. That wait can stall
// writers.
Result<std::unique_ptr<Executor>> MakeThreadExecutor(int compaction_threads);

}  // namespace beachdb
