#include "replication/shards/engine_pools.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "service/time_units.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"

namespace beachdb::cluster {
namespace {

using service::kMillisecond;

// Runs `body` with four threads for flushes and for compactions, in many orders of the threads.
void WithEnginePools(const std::function<void(SimWorld&, EnginePools&)>& body) {
  for (std::uint64_t seed = 1; seed <= 10 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SimDisk disk;
    SimWorld world(disk, seed, SimWorld::Threads::kInterleaved);
    SimNetwork network(world);
    world.Run([&] {
      EnginePools pools(world, network, Logger(nullptr), 4, nullptr);
      body(world, pools);
    });
  }
}

TEST(EnginePoolsTest, EachLaneKeepsItsOrderAndItsLimit) {
  WithEnginePools([](SimWorld& world, EnginePools& pools) {
    for (std::size_t number = 0; number < kLanes; ++number) {
      const auto lane = static_cast<Lane>(number);
      std::unique_ptr<Executor> executor = pools.MakeExecutor(3).value();
      std::vector<int> begun;
      int running = 0, running_max = 0;
      for (int i = 0; i < 6; ++i) {
        executor->Schedule(lane, [&, i] {
          begun.push_back(i);
          running_max = std::max(running_max, ++running);
          world.clock().SleepNanos(kMillisecond);
          --running;
        });
      }
      executor.reset();
      EXPECT_THAT(begun, testing::ElementsAre(0, 1, 2, 3, 4, 5));
      EXPECT_EQ(running, 0);
      EXPECT_EQ(running_max, lane == Lane::kCompact ? 3 : lane == Lane::kLoad ? kLoadThreads : 1);
    }
  });
}

TEST(EnginePoolsTest, TheDestructorAlsoWaitsForTheTasksOfTasks) {
  WithEnginePools([](SimWorld& world, EnginePools& pools) {
    bool has_run = false;
    std::unique_ptr<Executor> executor = pools.MakeExecutor(1).value();
    executor->Schedule(Lane::kCompact, [&, &same = *executor] {
      world.clock().SleepNanos(kMillisecond);
      same.Schedule(Lane::kLog, [&] { has_run = true; });
    });
    executor.reset();
    EXPECT_TRUE(has_run);
  });
}

TEST(EnginePoolsTest, AnAlarmReplacesTheEarlierOneOfItsOwnDatabase) {
  WithEnginePools([](SimWorld& world, EnginePools& pools) {
    std::vector<std::uint64_t> rang_ms;
    const auto ring = [&] { rang_ms.push_back(world.clock().MonotonicNanos() / kMillisecond); };
    auto later = pools.MakeExecutor(1).value(), sooner = pools.MakeExecutor(1).value(),
         closed = pools.MakeExecutor(1).value();
    for (Executor* executor : {later.get(), sooner.get(), closed.get()})
      executor->SetAlarm(50 * kMillisecond, ring);
    world.clock().SleepNanos(10 * kMillisecond);
    later->SetAlarm(60 * kMillisecond, ring);
    sooner->SetAlarm(10 * kMillisecond, [&] { sooner->SetAlarm(10 * kMillisecond, ring); });
    closed.reset();
    world.clock().SleepNanos(service::kSecond);
    EXPECT_THAT(rang_ms, testing::ElementsAre(30, 70));
  });
}

TEST(EnginePoolsTest, HangingFlushesDoNotStopThoseOfAnotherDatabase) {
  WithEnginePools([](SimWorld& world, EnginePools& pools) {
    bool hang_ends = false, has_flushed = false;
    std::vector<std::unique_ptr<Executor>> executors(10);
    for (auto& executor : executors) {
      executor = pools.MakeExecutor(1).value();
      executor->Schedule(Lane::kFlush, [&] { world.scheduler().WaitForFlag("a disk", hang_ends); });
    }
    const std::unique_ptr<Executor> sound = pools.MakeExecutor(1).value();
    sound->Schedule(Lane::kFlush, [&] { has_flushed = true; });
    world.clock().SleepNanos(service::kSecond);
    EXPECT_TRUE(has_flushed);
    hang_ends = true;
  });
}

}  // namespace
}  // namespace beachdb::cluster
