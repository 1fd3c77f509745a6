// How far a job is, for whoever paces writers by it.
//
// Thread safety: Begin and End by whoever schedules the job, Take by the job, part by anybody.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace beachdb {

class JobProgress {
 public:
  void Begin(std::uint64_t entries) {
    taken_.store(0, std::memory_order_relaxed);
    entries_.store(entries, std::memory_order_relaxed);
  }
  void End() { Begin(0); }

  // So many entries have been taken in. Told in steps of a thousand: whoever asks reads the same
  // cache line.
  void Take(std::uint64_t entries) {
    if (entries - taken_.load(std::memory_order_relaxed) < 1024) return;
    taken_.store(entries, std::memory_order_relaxed);
  }

  bool running() const { return entries_.load(std::memory_order_relaxed) > 0; }
  // Of the entries, 0 to 1; 0 when no job runs.
  double part() const {
    const auto entries = static_cast<double>(entries_.load(std::memory_order_relaxed));
    const auto taken = static_cast<double>(taken_.load(std::memory_order_relaxed));
    return entries > 0 ? std::min(taken / entries, 1.0) : 0;
  }

 private:
  std::atomic<std::uint64_t> entries_{0};
  std::atomic<std::uint64_t> taken_{0};
};

}  // namespace beachdb
