// Lists the times, in seconds, at which the active transactions read. Compactions must keep the
// values that expire after the oldest of them (see FrozenTime in expiry_clock.h).
//
// Thread safety: thread-safe. The list is sharded by thread, so that the transactions of different
// threads do not contend for a lock.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "base/mutex.h"
#include "base/thread_number.h"

namespace beachdb {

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

}  // namespace beachdb
