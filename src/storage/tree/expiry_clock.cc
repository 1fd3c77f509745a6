// Set and ReadCallers each write first and read second, with a full fence in between. Either Set
// therefore sees the call in calls_ and keeps the replaced function, or the call sees the new one.
#include "tree/expiry_clock.h"

#include <algorithm>
#include <iterator>

namespace beachdb {
namespace {

// An application's clock counts as ClockKind::kNearSystem within this many seconds of the wall
// clock.
constexpr std::uint64_t kNearSystemSeconds = 60;

}  // namespace

void ExpiryClock::Set(std::function<Moment()> read) {
  MutexLock lock(mu_);
  const Reader& newest = installed_.emplace_back(std::move(read));
  {
    MutexLock recording(record_mu_);
    // The horizon of a replaced clock means nothing for the new one. The record from the manifest
    // stays until the new clock has been read.
    if (is_callers()) record_ = {};
    if (newest && record_.kind == ClockKind::kSystem) record_.kind = ClockKind::kNearSystem;
    callers_.store(newest ? &newest : nullptr, std::memory_order_release);
  }
  // Call Use(), which lets compactions remove expired values, only after the new clock is
  // installed. Otherwise, a concurrent compaction could remove values based on the wall clock.
  Use();
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (calls_.Sum() == 0) installed_.erase(installed_.begin(), std::prev(installed_.end()));
}

void ExpiryClock::Resume(const ClockRecord& stored) {
  MutexLock lock(record_mu_);
  record_ = stored;
}

ClockRecord ExpiryClock::record() const {
  MutexLock lock(record_mu_);
  return record_;
}

void ExpiryClock::NoteWritten() {
  Use();
  MutexLock lock(record_mu_);
  if (!is_callers()) record_ = {};
}

std::uint64_t ExpiryClock::HeldBack(std::uint64_t now) {
  const std::uint64_t horizon = held_.Oldest(oldest_replayed_ ? oldest_replayed_(now) : now);
  MutexLock lock(record_mu_);
  if (is_callers() || record_.kind == ClockKind::kSystem) return horizon;
  return std::min(horizon, record_.horizon);
}

std::uint64_t ExpiryClock::Horizon() {
  const Reader* const callers = callers_.load(std::memory_order_acquire);
  const std::uint64_t now = InUseNow();
  const std::uint64_t horizon = HeldBack(now);
  const std::uint64_t wall = callers != nullptr ? ReadWall().second : now;
  const bool is_near = now == 0 || std::max(now, wall) - std::min(now, wall) <= kNearSystemSeconds;
  MutexLock lock(record_mu_);
  // If Set has replaced the clock meanwhile, `now` may be the time of either clock.
  if (callers != callers_.load(std::memory_order_relaxed)) return 0;
  if (callers != nullptr) record_ = {is_near ? ClockKind::kNearSystem : ClockKind::kOwn, horizon};
  return horizon;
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
