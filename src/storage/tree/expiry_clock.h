// The time by which puts with an end are judged (Db::SetClock): the wall clock, or the caller's.
//
// A compaction removes what has ended, for good. So it goes by this clock only once somebody has
// used it, by setting it or by writing or meeting a put with an end: a caller whose clock is behind
// the wall clock (a replica that goes by its log) and who sets it right after opening loses nothing
// before that.
//
// The background polls the clock while tables hold values that will expire (background_space.cc).
// A reader that finds that many values have expired wakes the background at once.
//
// Where the caller owns the log, he applies again after a crash what is not in tables yet, and his
// clock stands then where it stood. So a compaction goes by the clock of the oldest such write
// (HoldBack): what had not ended for that one must still be there for it.
//
// What the caller's function throws has nowhere to go, in a commit group or a compaction: the clock
// then says 0, at which nothing has ended.
//
// Thread safety: all of it, but HoldBack, which comes first.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "io/clock.h"
#include "kv/expiry.h"

namespace beachdb {

class ExpiryClock {
 public:
  explicit ExpiryClock(Clock& wall) : wall_(wall) {}

  // Empty: the wall clock. It is called from any thread and must not call back into the database.
  void Set(std::function<Moment()> read) {
    MutexLock lock(mu_);
    callers_ = read ? std::make_shared<const Reader>(std::move(read)) : nullptr;
    is_callers_.store(callers_ != nullptr, std::memory_order_relaxed);
    Use();  // This comes last, or a compaction could go by the wall clock in between.
  }
  // Whether Now runs code that is not ours.
  bool is_callers() const { return is_callers_.load(std::memory_order_relaxed); }

  // For a reader who meets a put with an end.
  Moment Now() {
    in_use_.store(true, std::memory_order_relaxed);
    const Moment now = Read();
    std::uint64_t wake_at = wake_at_.load(std::memory_order_relaxed);
    if (now.second >= wake_at && wake_at != kNever) [[unlikely]] {
      if (wake_at_.compare_exchange_strong(wake_at, kNever)) tell_(HeldBack(now.second));
    }
    return now;
  }

  static constexpr std::uint64_t kNever = ~std::uint64_t{0};
  // Who is told the Horizon, by the thread that asks. REQUIRES: before the first WakeAt.
  void OnDue(std::function<void(std::uint64_t now)> tell) { tell_ = std::move(tell); }
  void WakeAt(std::uint64_t second) { wake_at_.store(second, std::memory_order_relaxed); }

  bool in_use() const { return in_use_.load(std::memory_order_relaxed); }
  // Somebody has written one.
  void Use() { in_use_.store(true, std::memory_order_relaxed); }
  // Returns the current second, or 0 if the clock has not been used.
  std::uint64_t InUseNow() { return in_use() ? Read().second : 0; }
  // Puts that end by then may be removed; 0: none may.
  std::uint64_t Horizon() { return HeldBack(InUseNow()); }

  // Where the caller owns the log: `oldest_replayed` says, given the present second, at which one
  // the oldest write may have been made that he would apply again.
  void HoldBack(std::function<std::uint64_t(std::uint64_t now)> oldest_replayed) {
    oldest_replayed_ = std::move(oldest_replayed);
  }
  // The second that a memtable begins at, for HoldBack; 0 where nobody will ask.
  std::uint64_t AtMemTable() { return oldest_replayed_ ? InUseNow() : 0; }

 private:
  using Reader = std::function<Moment()>;
  std::uint64_t HeldBack(std::uint64_t now) const {
    return oldest_replayed_ ? oldest_replayed_(now) : now;
  }
  Moment Read() {
    std::shared_ptr<const Reader> read;
    {
      MutexLock lock(mu_);
      read = callers_;
    }
    if (read == nullptr) return Moment::OfMs(wall_.WallMicros() / 1000);
    try {
      return (*read)();
    } catch (...) {
      return {};
    }
  }

  Clock& wall_;
  std::function<std::uint64_t(std::uint64_t)> oldest_replayed_;  // empty: the log is ours
  std::atomic<bool> in_use_{false};
  std::atomic<bool> is_callers_{false};
  std::atomic<std::uint64_t> wake_at_{kNever};
  std::function<void(std::uint64_t now)> tell_;
  Mutex mu_;
  std::shared_ptr<const Reader> callers_ GUARDED_BY(mu_);
};

}  // namespace beachdb
