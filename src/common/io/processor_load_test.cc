#include "io/processor_load.h"

#include <sys/resource.h>

#include <atomic>
#include <limits>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "io/executor.h"

namespace beachdb::processor_load_test {
namespace {

TEST(ProcessorLoadTest, AProcessorIsIdleWhileFewerThreadsAreRunnable) {
  EXPECT_TRUE(ShowsIdleProcessor("9.20 9.18 9.12 1/80 11206\n", 2));
  EXPECT_FALSE(ShowsIdleProcessor("0.00 0.00 0.00 2/80 11206\n", 2));
  EXPECT_FALSE(ShowsIdleProcessor("0.00 0.00 0.00 130/800 11206\n", 64));
  EXPECT_TRUE(ShowsIdleProcessor("0.00 0.00 0.00 63/800 11206\n", 64));
}

TEST(ProcessorLoadTest, AnUnknownLoadCountsAsIdle) {
  for (const char* text : {"", "0.20 0.18 0.12", "5/80", "0.12 /80", "0.12 5x/80", "0.12 -5/80"})
    EXPECT_TRUE(ShowsIdleProcessor(text, 1)) << text;
  EXPECT_TRUE(ShowsIdleProcessor("0.00 0.00 0.00 2/80 11206\n", 0));
}

TEST(ProcessorLoadTest, TheCallerOccupiesAProcessor) {
  EXPECT_FALSE(SampleIdleProcessor(1));
  EXPECT_TRUE(SampleIdleProcessor(std::numeric_limits<unsigned>::max()));
}

TEST(ProcessorLoadTest, ALoadThatCannotBeReadCountsAsIdle) {
  rlimit old{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &old), 0);
  const rlimit none{0, old.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const bool idle = SampleIdleProcessor(1);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &old), 0);
  EXPECT_TRUE(idle);
}

TEST(ProcessorLoadTest, TheExecutorSeesThatAllProcessorsAreBusy) {
  const auto executor = MakeThreadExecutor(1).value();
  const unsigned processors = std::thread::hardware_concurrency();
  std::atomic<unsigned> spinning{0};
  std::atomic<bool> stop{false};
  std::vector<std::thread> threads(processors);
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      ++spinning;
      while (!stop.load()) std::this_thread::yield();
    });
  }
  while (spinning.load() < processors) std::this_thread::yield();
  // A CPU quota can suspend the spinning threads for a moment, so one sample is not enough.
  bool saw_busy = false;
  for (int i = 0; i < 10'000 && !saw_busy; ++i) saw_busy = !executor->HasIdleProcessor();
  stop.store(true);
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(saw_busy);
}

}  // namespace
}  // namespace beachdb::processor_load_test
