// Counts reads from table files. The counters are relaxed atomics, and cache hits never touch them.
#pragma once

#include <atomic>
#include <cstdint>

namespace beachdb {

struct TableCounters {
  // Counts one read of `bytes` bytes. Does nothing if `counters` is nullptr.
  static void CountRead(TableCounters* counters, std::uint64_t bytes) {
    if (counters == nullptr) return;
    counters->blocks_read.fetch_add(1, std::memory_order_relaxed);
    counters->bytes_read.fetch_add(bytes, std::memory_order_relaxed);
  }

  std::atomic<std::uint64_t> blocks_read{0};
  std::atomic<std::uint64_t> bytes_read{0};
};

}  // namespace beachdb
