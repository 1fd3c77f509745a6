// Provides the time that decides whether a value with a TTL has expired. This is the wall clock, or
// the application's clock (Db::SetClock).
//
// Compactions remove expired values permanently, so they ignore this clock until it is in use. It
// comes into use when the application sets it, or when a value with a TTL is written or read. An
// application whose clock lags the wall clock, such as a replica that takes the time from its log,
// therefore loses nothing if it sets the clock right after opening.
//
// A background task polls the clock while tables hold values that will expire
// (background/background_space.cc). A reader that finds that the time set by WakeAt has passed
// triggers compactions at once.
//
// If the application owns the log, it replays all unflushed writes after a crash, each at its
// original time. Compactions therefore use the time of the oldest unflushed write (HoldBack), so
// that a replayed write finds every value that was live when it was first applied.
//
// An exception from the application's clock cannot be reported from a commit group or a compaction.
// The time is then taken to be 0, at which nothing has expired.
//
// Thread safety: thread-safe, except that HoldBack and OnDue must be called during setup.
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

  // Installs the application's clock, or the wall clock if `read` is empty. `read` may be called
  // from any thread, and must not call the database.
  void Set(std::function<Moment()> read) {
    MutexLock lock(mu_);
    callers_ = read ? std::make_shared<const Reader>(std::move(read)) : nullptr;
    is_callers_.store(callers_ != nullptr, std::memory_order_relaxed);
    Use();  // This must come last, or a compaction could use the wall clock in between.
  }
  // Returns true if Now calls the application's clock function.
  bool is_callers() const { return is_callers_.load(std::memory_order_relaxed); }

  // Returns the current time and marks the clock as in use. A reader calls this when it finds a
  // value with a TTL.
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
  // Sets the callback that receives the horizon once the second given to WakeAt has come. It runs
  // on the thread that calls Now.
  // REQUIRES: WakeAt has not been called yet.
  void OnDue(std::function<void(std::uint64_t now)> tell) { tell_ = std::move(tell); }
  void WakeAt(std::uint64_t second) { wake_at_.store(second, std::memory_order_relaxed); }

  bool in_use() const { return in_use_.load(std::memory_order_relaxed); }
  // Marks the clock as in use, because a value with a TTL has been written.
  void Use() { in_use_.store(true, std::memory_order_relaxed); }
  // Returns the current second, or 0 if the clock has not been used.
  std::uint64_t InUseNow() { return in_use() ? Read().second : 0; }
  // Returns the second up to which expired values may be removed, or 0 if none may be removed.
  std::uint64_t Horizon() { return HeldBack(InUseNow()); }

  // Limits the horizon when the application owns the log. Given the current second,
  // `oldest_replayed` returns the earliest second of any write that would be replayed after a
  // crash.
  void HoldBack(std::function<std::uint64_t(std::uint64_t now)> oldest_replayed) {
    oldest_replayed_ = std::move(oldest_replayed);
  }
  // Returns the second to record as the start of a new memtable, or 0 if HoldBack was not called.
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
  // empty if the database has its own WAL
  std::function<std::uint64_t(std::uint64_t)> oldest_replayed_;
  std::atomic<bool> in_use_{false};
  std::atomic<bool> is_callers_{false};
  std::atomic<std::uint64_t> wake_at_{kNever};
  std::function<void(std::uint64_t now)> tell_;
  Mutex mu_;
  std::shared_ptr<const Reader> callers_ GUARDED_BY(mu_);
};

}  // namespace beachdb
