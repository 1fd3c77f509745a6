// A futex wrapper that counts its waiters, so that WakeAll makes no system call if no thread is
// waiting. This class is thread-safe.
//
// Simulated threads run the same code and sleep in the simulation's scheduler. A missing or lost
// wake-up therefore shows up in the simulation as a deadlock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/shared_atomic.h"

namespace beachdb {

class WordSleepers {
 public:
  // Blocks until `word` no longer holds `value`.
  void SleepWhile(const std::atomic<std::uint32_t>& word, std::uint32_t value);
  // Wakes all threads that are waiting on `word`. REQUIRES: the caller has already changed `word`.
  void WakeAll(const std::atomic<std::uint32_t>& word);

 private:
  struct alignas(64) Count {
    SharedAtomic<std::uint32_t> count{0};
  };
  static constexpr std::size_t kCounts = 16;

  // Returns the counter of the threads that are waiting on `word`. A hash of the address of `word`
  // selects the counter, so several futex words may share one counter. At worst, the sharing causes
  // an unnecessary system call.
  SharedAtomic<std::uint32_t>& SleepersOf(const std::atomic<std::uint32_t>& word) {
    const auto address = reinterpret_cast<std::uintptr_t>(&word);
    return sleepers_[(address >> 6 ^ address >> 2) % kCounts].count;
  }

  std::array<Count, kCounts> sleepers_;
};

}  // namespace beachdb
