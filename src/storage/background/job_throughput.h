// Keeps a moving average of the throughput of one kind of job.
//
// Thread safety: thread-safe. Of two concurrent measurements, one may be lost.
#pragma once

#include <atomic>
#include <cstdint>

namespace beachdb {

class JobThroughput {
 public:
  // Records a job that processed `bytes` in `nanos` nanoseconds. It makes up a quarter of the new
  // average.
  void Add(std::uint64_t bytes, std::uint64_t nanos) {
    if (bytes == 0 || nanos == 0) return;
    const auto latest =
        static_cast<std::uint64_t>(static_cast<double>(bytes) * 1e9 / static_cast<double>(nanos));
    const std::uint64_t before = bytes_per_second();
    average_.store(before == 0 ? latest : (before * 3 + latest) / 4, std::memory_order_relaxed);
  }
  // Returns 0 until a job has been recorded.
  std::uint64_t bytes_per_second() const { return average_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> average_{0};
};

}  // namespace beachdb
