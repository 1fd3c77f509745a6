#include "net/task_pool.h"

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_disk.h"
#include "sim/sim_network.h"

namespace beachdb::net {
namespace {

constexpr std::uint64_t kPoolMs = 1'000'000;

// A simulation whose network can refuse to start threads.
struct PoolWorld : Network {
  explicit PoolWorld(std::uint64_t seed) : world(disk, seed, SimWorld::Threads::kInterleaved) {}

  Result<std::unique_ptr<Listener>> Listen(const Address& address) override {
    return base.Listen(address);
  }
  Result<std::unique_ptr<Stream>> Connect(const Address& address, std::uint64_t nanos) override {
    return base.Connect(address, nanos);
  }
  Result<std::unique_ptr<Poller>> NewPoller() override { return base.NewPoller(); }
  Result<std::unique_ptr<Thread>> Start(const char* name, std::function<void()> body) override {
    if (refuses_threads) return Error(Code::kIoError, "no more threads");
    return base.Start(name, std::move(body));
  }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { base.Wait(mu, cv); }
  Clock& clock() override { return world.clock(); }

  std::uint64_t Now() { return clock().MonotonicNanos(); }
  void Pass(std::uint64_t ms) { clock().SleepNanos(ms * kPoolMs); }
  std::size_t threads() { return world.scheduler().threads_alive(); }
  // Returns a step that counts its runs in `steps`, and sleeps.
  PoolTask::Step Counting() {
    return [this] {
      ++steps;
      return PoolTask::kNever;
    };
  }
  // Adds and wakes tasks that block until `hang_ends` is set.
  void AddHanging(TaskPool& pool, std::deque<PoolTask>& tasks, int count) {
    const auto hang = [this] {
      world.scheduler().WaitForFlag("the end of the hang", hang_ends);
      return PoolTask::kNever;
    };
    for (int i = 0; i < count; ++i) tasks.emplace_back(pool, hang).Wake();
  }

  SimDisk disk;
  SimWorld world;
  SimNetwork base{world};
  bool refuses_threads = false;
  bool hang_ends = false;
  int steps = 0;
  std::vector<std::string> logged;
};

// Runs `body` with a pool of two threads, in many orders of the threads.
void WithPool(const std::function<void(PoolWorld&, TaskPool&)>& body, std::size_t concurrency = 2) {
  for (std::uint64_t seed = 1; seed <= 30 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    PoolWorld sim(seed);
    sim.world.Run([&] {
      const Logger logger([&](LogLevel, std::string_view line) { sim.logged.emplace_back(line); });
      TaskPool pool(sim, logger, {.name = "test", .threads = 2, .concurrency = concurrency});
      ASSERT_TRUE(pool.Start().ok());
      body(sim, pool);
    });
  }
}

TEST(TaskPoolTest, OnlyABlockedOrLongStepLetsAnotherExceedTheConcurrency) {
  const auto check = [](PoolWorld& sim, TaskPool& pool) {
    const auto steps_during = [&](std::uint64_t ms, bool blocks) {
      int steps = sim.steps = 0;
      PoolTask other(pool, sim.Counting());
      PoolTask first(pool, [&] {
        other.Wake();
        std::optional<TaskPool::BlockingScope> scope;
        if (blocks) scope.emplace(pool);
        sim.Pass(ms);
        steps = sim.steps;
        return PoolTask::kNever;
      });
      first.Wake();
      sim.Pass(100);
      EXPECT_EQ(sim.steps, 1);
      return steps;
    };
    EXPECT_EQ(steps_during(5, false), 0);
    EXPECT_EQ(steps_during(5, true), 1);
    EXPECT_EQ(steps_during(25, false), 1);
  };
  WithPool(check, 1);
}

TEST(TaskPoolTest, NoWakeIsLostAndNoTaskRunsTwiceAtOnce) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    Random random(sim.world.Seed());
    std::vector<int> wanted(7), seen(7), running(7);
    std::deque<PoolTask> tasks;
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      tasks.emplace_back(pool, [&, i] {
        EXPECT_EQ(++running[i], 1);
        seen[i] = wanted[i];
        sim.Pass(random.OneIn(4) ? random.Uniform(30) : 0);
        --running[i];
        return random.OneIn(4) ? sim.Now() + random.Uniform(3) * kPoolMs : PoolTask::kNever;
      });
    }
    for (int wakes = 1; wakes <= 200; ++wakes) {
      const std::size_t i = random.Uniform(tasks.size());
      ++wanted[i];
      tasks[i].Wake();
      if (random.OneIn(3)) sim.Pass(random.Uniform(5));
      if (wakes % 10 != 0) continue;
      sim.Pass(100);
      ASSERT_EQ(seen, wanted);
    }
  });
}

TEST(TaskPoolTest, OnlyTheTimeOfTheLatestStepCounts) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    const std::vector<std::uint64_t> due_ms = {50, 80, 500, 120, 5000};
    std::vector<std::uint64_t> ran_ms;
    PoolTask task(pool, [&] {
      ran_ms.push_back(sim.Now() / kPoolMs);
      return due_ms.at(ran_ms.size() - 1) * kPoolMs;
    });
    for (const std::uint64_t ms : {20, 80, 900}) {
      task.Wake();
      sim.Pass(ms);
    }
    EXPECT_THAT(ran_ms, testing::ElementsAre(0, 20, 80, 100, 120));
  });
}

TEST(TaskPoolTest, AnIdlePoolDoesNotWake) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    std::deque<PoolTask> tasks;
    for (int i = 0; i < 9; ++i) tasks.emplace_back(pool, sim.Counting()).Wake();
    sim.Pass(100);
    EXPECT_EQ(sim.steps, 9);
    const std::uint64_t switches = sim.world.scheduler().switches();
    sim.Pass(3'600'000);
    EXPECT_EQ(sim.world.scheduler().switches(), switches);
  });
}

TEST(TaskPoolTest, BusyTasksTakeTurnsAndGetNoFurtherThreads) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    const std::size_t threads = sim.threads();
    std::vector<int> steps(40);
    std::deque<PoolTask> tasks;
    for (int& count : steps) {
      const auto step = [&] {
        ++count;
        sim.Pass(1);
        return PoolTask::kAtOnce;
      };
      tasks.emplace_back(pool, step).Wake();
    }
    sim.Pass(110);
    EXPECT_THAT(steps, testing::Each(testing::AnyOf(5, 6)));
    EXPECT_EQ(sim.threads(), threads);
  });
}

TEST(TaskPoolTest, HangingTasksStallNoOtherAndTheirThreadsEnd) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    const std::size_t threads = sim.threads();
    std::deque<PoolTask> tasks;
    sim.AddHanging(pool, tasks, 8);
    tasks.emplace_back(pool, sim.Counting()).Wake();
    sim.Pass(41);
    EXPECT_EQ(sim.steps, 1);
    tasks.back().Wake();
    sim.Pass(1);
    EXPECT_EQ(sim.steps, 2) << "each hang delays the others only once";
    sim.hang_ends = true;
    sim.Pass(1);
    EXPECT_EQ(sim.threads(), threads);
  });
}

TEST(TaskPoolTest, ARefusedThreadIsReportedOnceAndRequestedAgain) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    sim.refuses_threads = true;
    std::deque<PoolTask> tasks;
    sim.AddHanging(pool, tasks, 2);
    tasks.emplace_back(pool, sim.Counting()).Wake();
    sim.Pass(100);
    EXPECT_EQ(sim.steps, 0);
    EXPECT_THAT(sim.logged, testing::ElementsAre(testing::HasSubstr("no more threads")));
    sim.refuses_threads = false;
    sim.Pass(11);
    EXPECT_EQ(sim.steps, 1);
    sim.hang_ends = true;
  });
}

TEST(TaskPoolTest, StopWaitsForTheRunningStepAndPreventsAllOthers) {
  WithPool([](PoolWorld& sim, TaskPool& pool) {
    std::deque<PoolTask> hanging;
    sim.AddHanging(pool, hanging, 1);
    PoolTask running(pool, [&] {
      sim.Pass(5);
      ++sim.steps;
      return PoolTask::kAtOnce;
    });
    PoolTask queued(pool, sim.Counting());
    running.Wake();
    queued.Wake();
    sim.Pass(1);
    queued.Stop();
    running.Stop();
    EXPECT_EQ(sim.steps, 1);
    running.Wake();
    sim.Pass(100);
    EXPECT_EQ(sim.steps, 1);
    sim.hang_ends = true;
  });
}

TEST(TaskPoolTest, TasksThatWaitForEachOtherFinishOnRealThreads) {
  constexpr int kTasks = 6;
  TaskPool pool(PosixNetwork(), Logger(nullptr), {.name = "test", .threads = 2});
  ASSERT_TRUE(pool.Start().ok());
  Mutex mu;
  CondVar changed;
  int arrived = 0;
  const auto meet = [&] {
    MutexLock lock(mu);
    ++arrived;
    changed.NotifyAll();
    while (arrived <= kTasks) changed.Wait(mu);
    return PoolTask::kNever;
  };
  std::deque<PoolTask> tasks;
  for (int i = 0; i < kTasks; ++i) tasks.emplace_back(pool, meet).Wake();
  meet();
  tasks.clear();
  EXPECT_EQ(arrived, kTasks + 1);
}

}  // namespace
}  // namespace beachdb::net
