#include "base/thread_number.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "base/home_process.h"
#include "base/per_process.h"

namespace beachdb::thread_number_internal {
namespace {

// Records which thread numbers are in use. It uses std::mutex instead of our Mutex, because the
// test scheduler intercepts Mutex, and it must not do so while a thread starts or exits.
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
    // A fork resets the thread's number. There is nothing to release unless the thread has taken a
    // new number in the child.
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
    // Record the number last, so that the thread stays unnumbered if push_back throws.
    mine = number;
  }
  thread_local const Owner owner;
  return mine;
}

}  // namespace beachdb::thread_number_internal
