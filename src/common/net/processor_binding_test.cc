#include "net/processor_binding.h"

#include <future>
#include <memory>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "net/network.h"

namespace beachdb::net::processor_binding_test {
namespace {

std::vector<int> ProcessorsOf(pthread_t thread) {
  cpu_set_t set;
  EXPECT_EQ(::pthread_getaffinity_np(thread, sizeof set, &set), 0);
  std::vector<int> processors;
  for (int i = 0; i < CPU_SETSIZE; ++i) {
    if (CPU_ISSET(i, &set)) processors.push_back(i);
  }
  return processors;
}

void Restrict(pthread_t thread, int processor) {
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(processor, &set);
  EXPECT_EQ(::pthread_setaffinity_np(thread, sizeof set, &set), 0);
}

struct ProcessorBindingTest : testing::Test {
  ProcessorBindingTest()
      : other(PosixNetwork()
                  .Start("bound",
                         [this] {
                           started.set_value(::pthread_self());
                           ended.get_future().wait();
                         })
                  .value()),
        thread(started.get_future().get()) {}
  ~ProcessorBindingTest() override { ended.set_value(); }
  void SetUp() override {
    if (all.size() < 2) GTEST_SKIP() << "the test needs two processors";
  }

  const std::vector<int> all = ProcessorsOf(::pthread_self());
  std::promise<pthread_t> started;
  std::promise<void> ended;
  const std::unique_ptr<Thread> other;
  const pthread_t thread;
  ProcessorBinding binding;
};

TEST_F(ProcessorBindingTest, AThreadFollowsAndThenGetsAllItsProcessorsBack) {
  for (const int processor : {all[0], all[0], all[1], all[0]}) {
    binding.Bind(thread, processor);
    EXPECT_EQ(ProcessorsOf(thread), std::vector{processor});
  }
  binding.Release(thread);
  EXPECT_EQ(ProcessorsOf(thread), all);
  binding.Bind(thread, all[0]);
  EXPECT_EQ(ProcessorsOf(thread), std::vector{all[0]});
  binding.Bind(thread, -1);
  EXPECT_EQ(ProcessorsOf(thread), all) << "the caller's processor is unknown";
}

TEST_F(ProcessorBindingTest, TheOperatorsAffinityIsKept) {
  binding.Bind(thread, all[0]);
  Restrict(thread, all[1]);
  binding.Release(thread);
  EXPECT_EQ(ProcessorsOf(thread), std::vector{all[1]});
  binding.Bind(thread, all[0]);
  EXPECT_EQ(ProcessorsOf(thread), std::vector{all[1]});
}

TEST_F(ProcessorBindingTest, ARestrictionOfTheWholeProcessToTheSameProcessorIsKept) {
  cpu_set_t original;
  ASSERT_EQ(::sched_getaffinity(0, sizeof original, &original), 0);
  binding.Bind(thread, all[0]);
  for (const pthread_t each : {::pthread_self(), thread}) Restrict(each, all[0]);
  binding.Release(thread);
  EXPECT_EQ(ProcessorsOf(thread), std::vector{all[0]});
  EXPECT_EQ(::sched_setaffinity(0, sizeof original, &original), 0);
}

TEST_F(ProcessorBindingTest, ARestrictionOfTheMainThreadAloneDoesNotPreventTheRelease) {
  cpu_set_t original;
  ASSERT_EQ(::sched_getaffinity(0, sizeof original, &original), 0);
  const pthread_t main_thread = ::pthread_self();
  std::jthread([&] {
    binding.Bind(thread, all[0]);
    Restrict(main_thread, all[0]);
    binding.Release(thread);
  }).join();
  EXPECT_EQ(ProcessorsOf(thread), all);
  EXPECT_EQ(::sched_setaffinity(0, sizeof original, &original), 0);
}

TEST_F(ProcessorBindingTest, AThreadOfTheNetworkSharesTheProcessorOfItsCaller) {
  std::jthread([this] {
    Restrict(::pthread_self(), all[1]);
    other->ShareProcessor(true);
    EXPECT_EQ(ProcessorsOf(thread), std::vector{all[1]});
    other->ShareProcessor(false);
    EXPECT_EQ(ProcessorsOf(thread), all);
  }).join();
}

}  // namespace
}  // namespace beachdb::net::processor_binding_test
