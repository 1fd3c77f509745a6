#include "base/thread_number.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "base/home_process.h"
#include "base/per_process.h"

namespace beachdb::thread_number_internal {
namespace {

// Not the Mutex of base/mutex.h: a simulated schedule has no say in how threads begin and end.
struct Pool {
  std::mutex mu;
  std::vector<bool> taken;  // under mu
};

// Never destroyed: threads may end after main does.
Pool& ThePool() {
  static constinit PerProcess<Pool> pool;
  return pool.Get();
}

struct Owner {
  ~Owner() {
    if (mine == kNone) return;  // in a child process, where this thread has not asked yet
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
    mine = number;  // only now: there may have been no memory to take note of it
  }
  thread_local const Owner owner;
  return mine;
}

}  // namespace beachdb::thread_number_internal
