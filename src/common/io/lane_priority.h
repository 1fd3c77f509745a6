// The priorities of the threads that run the engine's background work.
#pragma once

#include <sys/resource.h>

#include <cerrno>

#include "io/executor.h"
#include "io/thread_inheritance.h"

namespace beachdb {

// Returns the amount to add to the nice value of the threads that run the tasks of `lane`.
//
// The threads that prepare WAL files or load tables into the page cache keep normal
// priority, because other work waits for them. Compaction threads also keep normal priority. Any
// compaction may become urgent for read performance, and a thread cannot raise its priority again
// after lowering it. Flushes can run at a lower priority. If flushes fall behind, the engine delays
// the writers, and that frees the CPU for the flushes.
inline int NiceOf(Lane lane) {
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

// Lowers the calling thread's priority by the amount that NiceOf specifies for the task queue
// `lane`. A failure is ignored, because it affects only performance.
inline void TakePriorityOf(Lane lane) {
  if (NiceOf(lane) == 0) return;
  has_own_scheduling = true;
  errno = 0;
  const int now = ::getpriority(PRIO_PROCESS, 0);  // on Linux, the nice value is per thread
  if (now != -1 || errno == 0)
    static_cast<void>(::setpriority(PRIO_PROCESS, 0, now + NiceOf(lane)));
}

}  // namespace beachdb
