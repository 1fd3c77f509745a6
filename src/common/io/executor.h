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
  kLog,      // one thread; prepares the next WAL file, and must not queue behind other work
  kFlush,    // one thread; flushes memtables
  kRemove,   // one thread; closes and deletes tables, which takes milliseconds but blocks no one
  kCompact,  // a configurable number of threads; runs compactions
  kLoad,     // kLoadThreads threads; builds the tables of bulk loads
  kFetch,    // one thread; reads tables into the page cache, and mostly waits for I/O
};
inline constexpr std::size_t kLanes = 6;
// With two threads, one can compute while the other waits for the device. The thread that calls the
// bulk load also builds tables. A load reached 57% of the device's throughput with one extra
// thread, 64% with two and 67% with three.
inline constexpr int kLoadThreads = 2;

// Tells the executor how long a wait is expected to take.
enum class WaitFor : std::uint8_t {
  kProcessor,  // another thread needs a few microseconds of CPU, so yield before sleeping
  kDevice,     // the wait takes longer than going to sleep and waking up
};

class Executor {
 public:
  // Waits until every scheduled task has run.
  virtual ~Executor() = default;

  // Queues `task` to run once on a thread of `lane`. The tasks of one lane start in the order in
  // which they were scheduled.
  virtual void Schedule(Lane lane, std::function<void()> task) = 0;

  // Runs `ring` on Lane::kLog after `nanos` nanoseconds. Setting another alarm or destroying the
  // executor cancels the alarm. The default does nothing, for environments in which time does not
  // pass.
  virtual void SetAlarm(std::uint64_t /*nanos*/, const std::function<void()>& /*ring*/) {}

  // Releases `mu`, waits for a NotifyAll on `cv` or a spurious wake-up, and locks `mu` again.
  virtual void Wait(Mutex& mu, CondVar& cv) REQUIRES(mu) = 0;

  // Blocks until `word` no longer holds `value`, like a futex wait. The thread that changes `word`
  // must then call WakeAll.
  virtual void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value,
                         WaitFor what = WaitFor::kDevice) = 0;
  virtual void WakeAll(std::atomic<std::uint32_t>& word) = 0;

  // Yields the CPU to other runnable threads. Returns false if that took longer than waking a
  // sleeping thread would, which indicates that there are more runnable threads than CPUs.
  virtual bool Yield() = 0;
};

// Returns an executor that uses real threads, with at most `compaction_threads` for Lane::kCompact.
// It starts the kLog thread immediately, and returns an error if it cannot. Other threads start
// when there is work for them.
//
// If the system refuses more threads, for example at a container's task limit, the kLog thread also
// runs the tasks of the lanes that have no thread. The database keeps working, but writers may
// stall while a flush or a new WAL file waits for a compaction.
Result<std::unique_ptr<Executor>> MakeThreadExecutor(int compaction_threads);

}  // namespace beachdb
