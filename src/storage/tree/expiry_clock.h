// Provides the time that decides whether a value with a TTL has expired. This is the wall clock, or
// the application's clock (Db::SetClock).
//
// Compactions remove expired values permanently, so they must not use the wrong clock. They
// therefore treat nothing as expired until this clock is "in use", which happens when the
// application sets its own clock, or when a value with a TTL is written or read. This protects an
// application whose clock lags the wall clock, such as a replica that takes the time from its log.
// It loses no data, provided that it sets its clock right after opening the database.
//
// The manifest stores that the application has set a clock, and how far that clock has come
// (manifest/clock_record.h). If a later program sets no clock, its compactions remove only the
// values that had expired by then. The record is dropped when a program writes a value with a TTL
// under the wall clock, or replaces its own clock with the wall clock.
//
// While tables hold values that will expire, a background task polls the clock
// (background/space_reclaimer.h) and passes the next relevant expiry time to WakeAt. If a reader
// notices first that this time has passed, it triggers the compactions without waiting for the next
// poll.
//
// An application that keeps its own log instead of the WAL replays all unflushed writes after a
// crash, each at its original time. A replayed write must find every value that was live when it
// was first applied. Compactions therefore remove only values that had expired before the oldest
// unflushed write (see HoldBack). They also keep the values that a transaction still sees
// (FrozenTime).
//
// If the application's clock throws an exception, the time is taken to be 0, at which nothing has
// expired. The exception is not passed on, because commits and compactions have no way to report
// it.
//
// Thread safety: thread-safe, except that HoldBack and OnDue must be called during setup. Reading
// the time takes no lock, and writes to no cache line that another thread uses.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "base/counter.h"
#include "base/mutex.h"
#include "base/shared_atomic.h"
#include "base/thread_number.h"
#include "io/clock.h"
#include "kv/expiry.h"
#include "manifest/clock_record.h"

namespace beachdb {

// Lists the times, in seconds, at which the active transactions read. Compactions must keep the
// values that expire after the oldest of them (see FrozenTime).
//
// Thread safety: thread-safe. The list is sharded by thread, so that the transactions of different
// threads do not contend for a lock.
class HeldTimes {
  struct alignas(64) Shard {
    Mutex mu;
    std::vector<std::uint64_t> seconds GUARDED_BY(mu);  // in ascending order
  };

 public:
  // Keeps `second` in the list while it exists. Any thread may destroy it.
  class Hold {
   public:
    Hold(HeldTimes& times, std::uint64_t second)
        : shard_(times.shards_[ThreadNumber() % times.shards_.size()]), second_(second) {
      MutexLock lock(shard_.mu);
      shard_.seconds.insert(AfterEqual(), second_);
    }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() {
      MutexLock lock(shard_.mu);
      shard_.seconds.erase(AfterEqual() - 1);
    }

   private:
    std::vector<std::uint64_t>::iterator AfterEqual() REQUIRES(shard_.mu) {
      return std::upper_bound(shard_.seconds.begin(), shard_.seconds.end(), second_);
    }

    Shard& shard_;
    const std::uint64_t second_;
  };

  // Returns the earliest of `now` and all held times.
  std::uint64_t Oldest(std::uint64_t now) {
    for (Shard& shard : shards_) {
      MutexLock lock(shard.mu);
      if (!shard.seconds.empty()) now = std::min(now, shard.seconds.front());
    }
    return now;
  }

 private:
  std::array<Shard, 64> shards_;
};

class ExpiryClock {
 public:
  explicit ExpiryClock(Clock& wall) : wall_(wall) {}

  // Installs the application's clock, or the wall clock if `read` is empty. `read` may be called
  // from any thread, and must not call the database. The replaced function is destroyed at once if
  // no thread is calling a clock function, and otherwise by a later Set or with this object.
  void Set(std::function<Moment()> read);
  // Continues from the record that the manifest holds. REQUIRES: Set has not been called.
  void Resume(const ClockRecord& stored) EXCLUDES(record_mu_);
  // Returns what the manifest should store. It does not call the application's clock.
  ClockRecord record() const EXCLUDES(record_mu_);
  // Brings record() up to date, by reading the application's clock if there is one.
  void Observe() {
    if (is_callers()) Horizon();
  }
  // Returns true if Now calls the application's clock function.
  bool is_callers() const { return callers_.load(std::memory_order_relaxed) != nullptr; }

  // Returns the current time, and allows compactions to remove expired values from now on (see
  // Use). A reader calls this function when it finds a value with a TTL.
  Moment Now() {
    Use();
    const Moment now = Read();
    std::uint64_t wake_at = wake_at_.load(std::memory_order_relaxed);
    if (now.second >= wake_at && wake_at != kNever) [[unlikely]] {
      if (wake_at_.compare_exchange_strong(wake_at, kNever)) tell_(HeldBack(now.second));
    }
    return now;
  }

  static constexpr std::uint64_t kNever = ~std::uint64_t{0};
  // Sets a callback that runs when a call to Now() finds that the time passed to WakeAt() has been
  // reached. The callback runs on the thread that calls Now(). The callback's argument is a time in
  // seconds, and values that expired by that time may be removed.
  // REQUIRES: WakeAt has not been called yet.
  void OnDue(std::function<void(std::uint64_t now)> tell) { tell_ = std::move(tell); }
  void WakeAt(std::uint64_t second) { wake_at_.store(second, std::memory_order_relaxed); }

  bool in_use() const { return in_use_.load(std::memory_order_acquire); }
  // Works like Use, for a value with a TTL that this process has written. Such a value makes the
  // present clock the database's clock.
  void NoteWritten() EXCLUDES(record_mu_);
  // Marks the clock as in use, which allows compactions to remove expired values.
  void Use() {
    if (!in_use()) in_use_.store(true, std::memory_order_release);
  }
  // Returns the current time in seconds. Returns 0 if the application has neither set a clock nor
  // written or read a value with a TTL since the database was opened.
  std::uint64_t InUseNow() { return in_use() ? Read().second : 0; }
  // Returns the time, in seconds, up to which compactions may remove expired values. Returns 0 if
  // they may not remove any.
  std::uint64_t Horizon() EXCLUDES(record_mu_);

  // Keeps compactions from removing expired values that the application may need when it replays
  // its own log after a crash. The callback `oldest_replayed` receives the current time, and
  // returns the time of the oldest write that would be replayed. Horizon() then never returns a
  // later time. Both times are in seconds.
  void HoldBack(std::function<std::uint64_t(std::uint64_t now)> oldest_replayed) {
    oldest_replayed_ = std::move(oldest_replayed);
  }
  // Returns the time, in seconds, to record as the start time of a new memtable. Memtable start
  // times are needed only by the callback that is passed to HoldBack(), so the result is 0 if no
  // such callback is set.
  std::uint64_t AtMemTable() { return oldest_replayed_ ? InUseNow() : 0; }

 private:
  friend class FrozenTime;

  using Reader = std::function<Moment()>;
  std::uint64_t HeldBack(std::uint64_t now) EXCLUDES(record_mu_);
  Moment Read() { return is_callers() ? ReadCallers() : ReadWall(); }
  Moment ReadWall() { return Moment::OfMs(wall_.WallMicros() / 1000); }
  Moment ReadCallers();

  HeldTimes held_;
  Clock& wall_;
  // Returns the time of the oldest write that the application would replay after a crash (see
  // HoldBack). The function is empty if the database has its own WAL.
  std::function<std::uint64_t(std::uint64_t)> oldest_replayed_;
  std::atomic<bool> in_use_{false};
  std::atomic<std::uint64_t> wake_at_{kNever};
  std::function<void(std::uint64_t now)> tell_;
  SharedAtomic<const Reader*> callers_{nullptr};  // the last of installed_, or nullptr
  Counter calls_;  // the number of threads that may be calling one of installed_
  Mutex mu_;
  std::list<Reader> installed_ GUARDED_BY(mu_);  // oldest first
  mutable Mutex record_mu_;                      // No other lock is taken while it is held.
  ClockRecord record_ GUARDED_BY(record_mu_);
};

// Holds one reading of the clock. While the object exists, compactions remove no value that is live
// at that time. Creating it does not count as a use of the clock.
class FrozenTime {
 public:
  explicit FrozenTime(ExpiryClock& clock) : now_(clock.Read()), hold_(clock.held_, now_.second) {
    // A compaction may have chosen a later horizon just before the hold began.
    if (clock.in_use()) now_ = clock.Now();
  }

  Moment now() const { return now_; }

 private:
  Moment now_;
  const HeldTimes::Hold hold_;
};

}  // namespace beachdb
