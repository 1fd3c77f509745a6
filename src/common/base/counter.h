// A thread-safe counter that avoids cache line contention by keeping a partial count for each
// thread. A thread's count has its own cache line, and is updated with a plain load and store. Sum
// returns the total of all partial counts.
//
// Memory: the counts of the first 16 threads are part of the object. The others are allocated in
// blocks of 16 on first use.
// Limits: a thread shares one atomic count with others if more than 1,024 threads are running, or
// if its block cannot be allocated.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/thread_number.h"

namespace beachdb {

class Counter {
 public:
  Counter() = default;
  ~Counter();
  Counter(const Counter&) = delete;
  Counter& operator=(const Counter&) = delete;

  // Adds `n` to the counter. Returns the calling thread's partial count, not the total. The
  // addition has release ordering. If another thread's call to Sum sees this addition, that thread
  // also sees everything that the caller wrote before the addition.
  std::uint64_t Add(std::uint64_t n) {
    const std::size_t number = ThreadNumber();
    if (number < kBlockCells) [[likely]]
      return first_[number].AddAsOwner(n);
    return AddBeyondFirstBlock(number, n);
  }
  // Subtracts `n` from the total. The amount may have been added by another thread.
  void Subtract(std::uint64_t n) { Add(0 - n); }
  std::uint64_t Sum() const;

 private:
  static constexpr std::size_t kBlockCells = 16;
  static constexpr std::size_t kThreadsMax = 1024;
  struct alignas(64) Cell {
    std::uint64_t AddAsOwner(std::uint64_t n) {
      const std::uint64_t sum = value.load(std::memory_order_relaxed) + n;
      value.store(sum, std::memory_order_release);
      return sum;
    }
    std::atomic<std::uint64_t> value{0};
  };
  using Block = std::array<Cell, kBlockCells>;

  std::uint64_t AddBeyondFirstBlock(std::size_t number, std::uint64_t n);
  // Returns the cell of a thread beyond the first block, or nullptr if it cannot have its own.
  Cell* LaterCellOf(std::size_t number);

  Block first_;
  std::array<std::atomic<Block*>, kThreadsMax / kBlockCells - 1> later_{};
  Cell shared_;
};

}  // namespace beachdb
