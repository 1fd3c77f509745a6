// A thread-safe counter that avoids cache line contention by keeping several partial counts. Each
// of the first 16 threads has its own partial count in its own cache line, and updates it with a
// plain load and store. All other threads share one additional partial count, which they update
// atomically. Sum returns the total of all partial counts.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/thread_number.h"

namespace beachdb {

class Counter {
 public:
  // Adds `n` to the counter. Returns the calling thread's partial count, not the total. The
  // addition has release ordering. If another thread's call to Sum sees this addition, that thread
  // also sees everything that the caller wrote before the addition.
  std::uint64_t Add(std::uint64_t n) {
    const std::size_t number = ThreadNumber();
    std::atomic<std::uint64_t>& value = cells_[std::min(number, kOwnCells)].value;
    if (number < kOwnCells) [[likely]] {
      const std::uint64_t sum = value.load(std::memory_order_relaxed) + n;
      value.store(sum, std::memory_order_release);
      return sum;
    }
    return value.fetch_add(n, std::memory_order_release) + n;
  }
  // Subtracts `n` from the total. The amount may have been added by another thread.
  void Subtract(std::uint64_t n) { Add(0 - n); }
  std::uint64_t Sum() const {
    std::uint64_t sum = 0;
    for (const Cell& cell : cells_) sum += cell.value.load(std::memory_order_acquire);
    return sum;
  }

 private:
  static constexpr std::size_t kOwnCells = 16;
  struct alignas(64) Cell {
    std::atomic<std::uint64_t> value{0};
  };

  std::array<Cell, kOwnCells + 1> cells_;
};

}  // namespace beachdb
