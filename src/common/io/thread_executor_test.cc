#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "io/executor.h"
#include "io/thread_inheritance.h"

namespace beachdb::thread_executor_test {
namespace {

std::string ThreadName() {
  char name[16] = {};
  ::pthread_getname_np(::pthread_self(), name, sizeof name);
  return name;
}

TEST(ThreadExecutorTest, EveryTaskRunsOnceBeforeTheExecutorEnds) {
  std::atomic<int> ran{0};
  {
    const auto executor = MakeThreadExecutor(2).value();
    for (int i = 0; i < 1000; ++i) {
      executor->Schedule(i % 2 == 0 ? Lane::kFlush : Lane::kCompact, [&] { ++ran; });
    }
  }
  EXPECT_EQ(ran, 1000);
}

TEST(ThreadExecutorTest, TasksThatTasksScheduleRunBeforeTheExecutorEndsInWhateverLane) {
  std::atomic<int> ran{0};
  {
    const auto owner = MakeThreadExecutor(1).value();
    Executor* executor = owner.get();
    executor->Schedule(Lane::kCompact, [&ran, executor] {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      executor->Schedule(Lane::kFlush, [&ran, executor] {
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
        executor->Schedule(Lane::kCompact, [&ran] { ++ran; });
        ++ran;
      });
      ++ran;
    });
  }
  EXPECT_EQ(ran, 3);
}

TEST(ThreadExecutorTest, TasksOfTheFlushLaneRunOneByOneInOrder) {
  std::vector<int> order;  // needs no lock, because the lane has one thread
  {
    const auto executor = MakeThreadExecutor(3).value();
    for (int i = 0; i < 100; ++i)
      executor->Schedule(Lane::kFlush, [&order, i] { order.push_back(i); });
  }
  ASSERT_EQ(order.size(), 100u);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(order[static_cast<std::size_t>(i)], i);
}

TEST(ThreadExecutorTest, AFlushNeverWaitsBehindACompaction) {
  std::atomic<std::uint32_t> flushed{0};
  const auto executor = MakeThreadExecutor(1).value();
  executor->Schedule(Lane::kCompact, [&] { executor->WaitWhile(flushed, 0); });
  executor->Schedule(Lane::kFlush, [&] {
    flushed = 1;
    executor->WakeAll(flushed);
  });
  executor->WaitWhile(flushed, 0);  // hangs if the lanes share a thread
  EXPECT_EQ(flushed, 1u);
}

TEST(ThreadExecutorTest, CompactionsRunSideBySideOnAsManyThreadsAsAskedFor) {
  std::atomic<std::uint32_t> together{0};
  const auto executor = MakeThreadExecutor(3).value();
  for (int i = 0; i < 3; ++i) {
    executor->Schedule(Lane::kCompact, [&] {
      together.fetch_add(1);
      executor->WakeAll(together);
      for (std::uint32_t now = together; now < 3; now = together)
        executor->WaitWhile(together, now);
    });
  }
  for (std::uint32_t now = together; now < 3; now = together) executor->WaitWhile(together, now);
  EXPECT_EQ(together, 3u);
}

TEST(ThreadExecutorTest, ThreadsHaveNames) {
  std::string flush;
  std::string compact;
  std::string load;
  {
    const auto executor = MakeThreadExecutor(1).value();
    executor->Schedule(Lane::kFlush, [&] { flush = ThreadName(); });
    executor->Schedule(Lane::kCompact, [&] { compact = ThreadName(); });
    executor->Schedule(Lane::kLoad, [&] { load = ThreadName(); });
  }
  EXPECT_EQ(flush, "beach-flush");
  EXPECT_EQ(compact, "beach-comp-0");
  EXPECT_TRUE(load == "beach-load-0" || load == "beach-load-1") << load;
}

TEST(ThreadExecutorTest, OnlyWorkThatNoReaderWaitsForGivesWay) {
  // returns the calling thread's nice value
  const auto nice = [] { return ::getpriority(PRIO_PROCESS, 0); };
  int log = -100;
  int flush = -100;
  int compact = -100;
  int remove = -100;
  {
    const auto executor = MakeThreadExecutor(1).value();
    executor->Schedule(Lane::kLog, [&] { log = nice(); });
    executor->Schedule(Lane::kFlush, [&] { flush = nice(); });
    executor->Schedule(Lane::kCompact, [&] { compact = nice(); });
    executor->Schedule(Lane::kRemove, [&] { remove = nice(); });
  }
  const int mine = nice();
  EXPECT_EQ(log, mine);
  EXPECT_EQ(flush, std::min(mine + 5, 19));
  EXPECT_EQ(compact, mine);
  EXPECT_EQ(remove, std::min(mine + 10, 19));
}

TEST(ThreadExecutorTest, APriorityDoesNotDependOnWhoScheduledTheFirstTask) {
  const auto nice = [] { return ::getpriority(PRIO_PROCESS, 0); };
  const std::pair<Lane, int> lanes[] = {{Lane::kFlush, 5},
                                        {Lane::kRemove, 10},
                                        {Lane::kCompact, 0},
                                        {Lane::kLoad, 5},
                                        {Lane::kFetch, 0}};
  for (const auto& from : lanes) {
    for (const auto& to : lanes) {
      std::promise<int> seen;
      const auto executor = MakeThreadExecutor(2).value();
      executor->Schedule(from.first,
                         [&] { executor->Schedule(to.first, [&] { seen.set_value(nice()); }); });
      EXPECT_EQ(seen.get_future().get(), std::min(nice() + to.second, 19))
          << "lane " << static_cast<int>(from.first) << " to " << static_cast<int>(to.first);
    }
  }
}

TEST(ThreadExecutorTest, AThreadWithItsOwnSchedulingDoesNotPassOnItsProcessors) {
  const auto count_processors = [] {
    cpu_set_t set;
    EXPECT_EQ(::sched_getaffinity(0, sizeof set, &set), 0);
    return CPU_COUNT(&set);
  };
  if (count_processors() < 2) GTEST_SKIP() << "the test needs two processors";
  std::promise<int> seen;
  const auto executor = MakeThreadExecutor(1).value();
  std::jthread([&] {
    has_own_scheduling = true;
    cpu_set_t only;
    CPU_ZERO(&only);
    CPU_SET(::sched_getcpu(), &only);
    EXPECT_EQ(::sched_setaffinity(0, sizeof only, &only), 0);
    executor->Schedule(Lane::kCompact, [&] { seen.set_value(count_processors()); });
  }).join();
  EXPECT_EQ(seen.get_future().get(), count_processors());
}

TEST(ThreadExecutorTest, TheLatestAlarmRingsWhenItsTimeHasComeAndNobodyWaitsForOne) {
  constexpr std::uint64_t kHour = 3'600'000'000'000;
  std::promise<void> rung;
  const auto executor = MakeThreadExecutor(1).value();
  executor->SetAlarm(kHour, [] { FAIL() << "it was replaced"; });
  const auto set = std::chrono::steady_clock::now();
  executor->SetAlarm(5'000'000, [&] { rung.set_value(); });
  rung.get_future().wait();
  EXPECT_GE(std::chrono::steady_clock::now() - set, std::chrono::milliseconds(5));
  executor->SetAlarm(kHour, [] { FAIL() << "the executor has gone"; });
}

TEST(ThreadExecutorTest, WhatATaskHoldsDiesWithIt) {
  const auto executor = MakeThreadExecutor(1).value();
  auto held = std::make_shared<int>(1);
  const std::weak_ptr<int> watch = held;
  std::atomic<std::uint32_t> done{0};
  executor->Schedule(Lane::kFlush, [held = std::move(held)] {});
  executor->Schedule(Lane::kFlush, [&] {
    done = 1;
    executor->WakeAll(done);
  });
  executor->WaitWhile(done, 0);
  EXPECT_TRUE(watch.expired());
}

TEST(ThreadExecutorTest, WaitReleasesTheMutexAndTakesItAgain) {
  const auto executor = MakeThreadExecutor(1).value();
  Mutex mu;
  CondVar cv;
  bool ready = false;
  executor->Schedule(Lane::kFlush, [&] {
    MutexLock lock(mu);
    ready = true;
    cv.NotifyAll();
  });
  MutexLock lock(mu);
  while (!ready) executor->Wait(mu, cv);
  EXPECT_FALSE(std::async(std::launch::async, [&] {
                 const bool got = mu.TryLock();
                 if (got) mu.Unlock();
                 return got;
               }).get());
}

// Two threads alternately increment a word and wake each other. A lost wake-up hangs the test.
void PassAWordToAndFro(WaitFor wait) {
  const auto executor = MakeThreadExecutor(1).value();
  constexpr std::uint32_t kRounds = 20000;
  std::atomic<std::uint32_t> word{0};
  std::thread other([&] {
    for (std::uint32_t i = 0; i < kRounds; i += 2) {
      executor->WaitWhile(word, i, wait);
      word.store(i + 2, std::memory_order_release);
      executor->WakeAll(word);
    }
  });
  for (std::uint32_t i = 0; i < kRounds; i += 2) {
    word.store(i + 1, std::memory_order_release);
    executor->WakeAll(word);
    executor->WaitWhile(word, i + 1, wait);
  }
  other.join();
  EXPECT_EQ(word, kRounds);
}

TEST(ThreadExecutorTest, NoWakeUpIsLost) {
  PassAWordToAndFro(WaitFor::kDevice);
  PassAWordToAndFro(WaitFor::kProcessor);
}

TEST(ThreadExecutorTest, OneWakeReachesEveryWaiter) {
  std::atomic<std::uint32_t> word{7};
  std::atomic<int> woken{0};
  const auto executor = MakeThreadExecutor(1).value();
  std::vector<std::thread> waiters;
  for (int i = 0; i < 16; ++i) {
    waiters.emplace_back([&] {
      executor->WaitWhile(word, 7);
      ++woken;
    });
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(10));
  EXPECT_EQ(woken, 0);
  word.store(8, std::memory_order_release);
  executor->WakeAll(word);
  for (std::thread& waiter : waiters) waiter.join();
  EXPECT_EQ(woken, 16);
}

}  // namespace
}  // namespace beachdb::thread_executor_test
