// Set and ReadCallers each write first and read second, with a full fence in between. Either Set
// therefore sees the call in calls_ and keeps the replaced function, or the call sees the new one.
#include "tree/expiry_clock.h"

#include <iterator>

namespace beachdb {

void ExpiryClock::Set(std::function<Moment()> read) {
  MutexLock lock(mu_);
  const Reader& newest = installed_.emplace_back(std::move(read));
  callers_.store(newest ? &newest : nullptr, std::memory_order_release);
  // Call Use(), which lets compactions remove expired values, only after the new clock is
  // installed. Otherwise, a concurrent compaction could remove values based on the wall clock.
  Use();
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (calls_.Sum() == 0) installed_.erase(installed_.begin(), std::prev(installed_.end()));
}

Moment ExpiryClock::ReadCallers() {
  calls_.Add(1);
  std::atomic_thread_fence(std::memory_order_seq_cst);
  Moment now;
  try {
    const Reader* const read = callers_.load(std::memory_order_acquire);
    now = read != nullptr ? (*read)() : ReadWall();
  } catch (...) {
    now = {};
  }
  calls_.Subtract(1);
  return now;
}

}  // namespace beachdb
