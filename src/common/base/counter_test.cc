#include "base/counter.h"

#include <latch>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::counter_test {
namespace {

TEST(CounterTest, EachRunningThreadHasItsOwnPartialCount) {
  constexpr int kThreads = 100;
  Counter counter;
  std::latch counted(kThreads);
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      EXPECT_EQ(counter.Add(1), 1u);
      counted.arrive_and_wait();
    });
  }
  for (std::thread& thread : threads) thread.join();
}

TEST(CounterTest, NothingIsLostBetweenMoreThreadsThanCells) {
  constexpr unsigned kThreads = 1040;
  Counter counter;
  for (int round = 0; round < 2; ++round) {  // the second round reuses thread numbers
    std::latch numbered(kThreads);
    std::vector<std::thread> threads;
    threads.reserve(kThreads);
    for (unsigned i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] {
        counter.Add(1);
        numbered.arrive_and_wait();
        for (int n = 1; n < 200; ++n) counter.Add(1);
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
  counter.Add(7);
  EXPECT_EQ(counter.Sum(), 2u * kThreads * 200 + 7);
}

}  // namespace
}  // namespace beachdb::counter_test
