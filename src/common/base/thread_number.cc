#include "base/thread_number.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "base/home_process.h"
#include "base/per_process.h"

namespace beachdb::thread_number_internal {
namespace {

// Uses std::mutex rather than base/mutex.h, because the simulation's scheduler must not intercept
// thread startup and exit.
struct Pool {
  std::mutex mu;
  std::vector<bool> taken;  // guarded by mu
};

// Returns the pool, which is never destroyed because threads may exit after main returns.
Pool& ThePool() {
  static constinit PerProcess<Pool> pool;
  return pool.Get();
}

struct Owner {
  ~Owner() {
    if (mine == kNone) return;  // this thread has not taken a number since the process was forked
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
    mine = number;  // assigned last, because push_back may throw
  }
  thread_local const Owner owner;
  return mine;
}

}  // namespace beachdb::thread_number_internal
