#include "tests/engine/history_cost/work.h"

#include <cstddef>

#include <gtest/gtest.h>

namespace beachdb::history_cost {
namespace {

thread_local Work work_of_thread;

}  // namespace

// The linker's option --wrap prescribes the names of these symbols.
int RealMemcmp(const void* a, const void* b, std::size_t size) asm("__real_memcmp");
int CountedMemcmp(const void* a, const void* b, std::size_t size) asm("__wrap_memcmp");
void* RealNew(std::size_t size) asm("__real__Znwm");
void* CountedNew(std::size_t size) asm("__wrap__Znwm");

int CountedMemcmp(const void* a, const void* b, std::size_t size) {
  ++work_of_thread.comparisons;
  return RealMemcmp(a, b, size);
}

void* CountedNew(std::size_t size) {
  work_of_thread.allocated_bytes += size;
  return RealNew(size);
}

void Work::Count(const std::function<void()>& run) {
  const Work before = work_of_thread;
  run();
  comparisons += work_of_thread.comparisons - before.comparisons;
  allocated_bytes += work_of_thread.allocated_bytes - before.allocated_bytes;
}

void ExpectNoGrowth(int usual, const std::function<Work(int)>& measure) {
  ExpectNoGrowth(measure(usual), measure(10 * usual));
}

void ExpectNoGrowth(const Work& usual, const Work& tenfold) {
  // Some operations do almost no work, so that one resized buffer would double it.
  constexpr Work kNoise{.comparisons = 200, .allocated_bytes = 20'000};
  EXPECT_LE(tenfold.comparisons, 2 * usual.comparisons + kNoise.comparisons);
  EXPECT_LE(tenfold.allocated_bytes, 2 * usual.allocated_bytes + kNoise.allocated_bytes);
}

}  // namespace beachdb::history_cost
