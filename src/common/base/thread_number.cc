#include "base/thread_number.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "base/home_process.h"
#include "base/per_process.h"

namespace beachdb::thread_number_internal {
namespace {

// Records which thread numbers are in use. The pool uses std::mutex instead of our Mutex class. In
// simulation tests, the scheduler intercepts every Mutex operation, and that must not happen while
// a thread is starting or exiting.
struct Pool {
  std::mutex mu;
  std::vector<bool> taken;  // guarded by mu
};

// Returns the process-wide pool of thread numbers. The pool is never destroyed, because threads
// that exit after main has returned still give their numbers back to it.
Pool& ThePool() {
  static constinit PerProcess<Pool> pool;
  return pool.Get();
}

struct Owner {
  ~Owner() {
    // The thread may have no number to release. A fork clears the thread's number in the child, and
    // the thread may not have asked for a new one since.
    if (mine == kNone) return;
    Pool& pool = ThePool();
    const std::lock_guard lock(pool.mu);
    pool.taken[mine] = false;
    mine = kNone;
  }
};

}  // namespace

std::uint32_t Take() {
  static std::once_flag prepared;
  std::call_once(prepared, ForgetInChildren, [] { mine = kNone; });
  {
    Pool& pool = ThePool();
    const std::lock_guard lock(pool.mu);
    const auto free = std::find(pool.taken.begin(), pool.taken.end(), false);
    const auto number = static_cast<std::uint32_t>(free - pool.taken.begin());
    if (free == pool.taken.end()) {
      pool.taken.push_back(true);
    } else {
      *free = true;
    }
    // Set the thread's number (`mine`) last, so that the thread has no number if the push_back
    // above throws.
    mine = number;
  }
  thread_local const Owner owner;
  return mine;
}

}  // namespace beachdb::thread_number_internal
