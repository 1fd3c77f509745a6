// Counts the work of the calling thread, in all layers and without any help from them. The linker
// redirects each call of memcmp and of operator new in the test program to work.cc. A loop over
// keys shows in the comparisons, and a repeated copy of a value shows in the allocated bytes.
#pragma once

#include <cstdint>
#include <functional>

namespace beachdb::history_cost {

struct Work {
  std::uint64_t comparisons = 0;
  std::uint64_t allocated_bytes = 0;

  // Calls `run`, and adds its work.
  void Count(const std::function<void()>& run);
};

// Calls `measure` with the length `usual` and with ten times that length. Fails the test if the
// second result is more than twice the first.
void ExpectNoGrowth(int usual, const std::function<Work(int length)>& measure);
// Compares two results of such a measurement in the same way.
void ExpectNoGrowth(const Work& usual, const Work& tenfold);

}  // namespace beachdb::history_cost
