// Threads that sleep until a word changes, and whoever wakes them: a futex that knows whether
// anybody sleeps, so that nobody to wake costs no system call.
//
// Threads of a simulated world sleep and are woken there, by the same steps. So a change that wakes
// nobody, or comes between a look and a sleep, shows as threads that wait for ever.
//
// Thread safety: all of it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/shared_atomic.h"

namespace beachdb {

class WordSleepers {
 public:
  // Returns once `word` no longer holds `value`.
  void SleepWhile(const std::atomic<std::uint32_t>& word, std::uint32_t value);
  // REQUIRES: the caller has changed the word.
  void WakeAll(const std::atomic<std::uint32_t>& word);

 private:
  struct alignas(64) Count {
    SharedAtomic<std::uint32_t> count{0};
  };
  static constexpr std::size_t kCounts = 16;

  // Words share counts; a false neighbour costs a system call that wakes nobody.
  SharedAtomic<std::uint32_t>& SleepersOf(const std::atomic<std::uint32_t>& word) {
    const auto address = reinterpret_cast<std::uintptr_t>(&word);
    return sleepers_[(address >> 6 ^ address >> 2) % kCounts].count;
  }

  std::array<Count, kCounts> sleepers_;
};

}  // namespace beachdb
