// Tracks the progress of a flush or a compaction, so that writers can be throttled to match it.
//
// Thread safety: the thread that schedules the job calls Begin() and End(), and the job calls
// Take(). Any thread may call part().
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace beachdb {

class JobProgress {
 public:
  void Begin(std::uint64_t entries) {
    taken_.store(0, std::memory_order_relaxed);
    step_.store(std::min<std::uint64_t>(entries / 64, 1024), std::memory_order_relaxed);
    entries_.store(entries, std::memory_order_relaxed);
  }
  void End() { Begin(0); }

  // Reports that the job has read a total of `entries` entries so far. The shared counter is
  // updated only once per 1024 entries, to limit CPU cache contention with the threads that read
  // the counter. A job with few entries, which are then large, reports more often.
  void Take(std::uint64_t entries) {
    if (entries - taken_.load(std::memory_order_relaxed) < step_.load(std::memory_order_relaxed))
      return;
    taken_.store(entries, std::memory_order_relaxed);
  }

  bool running() const { return entries_.load(std::memory_order_relaxed) > 0; }
  // Returns the fraction of the entries read so far, from 0 to 1. Returns 0 if no job is running.
  double part() const {
    const auto entries = static_cast<double>(entries_.load(std::memory_order_relaxed));
    const auto taken = static_cast<double>(taken_.load(std::memory_order_relaxed));
    return entries > 0 ? std::min(taken / entries, 1.0) : 0;
  }

 private:
  std::atomic<std::uint64_t> entries_{0};
  std::atomic<std::uint64_t> step_{0};
  std::atomic<std::uint64_t> taken_{0};
};

}  // namespace beachdb
