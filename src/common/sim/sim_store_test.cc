// Tests the faults of the simulated store. tests/tools/object_store tests its normal behaviour.
#include "sim/sim_store.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb {
namespace {

TEST(SimStoreTest, AFailedRequestMayOrMayNotHaveAnEffect) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  SimBucket bucket;
  SimStore store(bucket, world);
  store.SetFaults({.error_one_in = 1});
  for (int i = 0; i < 50; ++i) EXPECT_FALSE(store.Create(std::to_string(i), "x").ok());
  EXPECT_GT(bucket.bytes(), 0u);
  EXPECT_LT(bucket.bytes(), 50u);
  EXPECT_EQ(bucket.requests(StoreOp::kCreate), 50u);

  store.SetFaults({.late_one_in = 1});
  EXPECT_FALSE(store.Create("late", "x").ok());
  EXPECT_FALSE(bucket.Get("late").has_value());
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(store.Read("late", 1).ok());
  EXPECT_TRUE(bucket.Get("late").has_value());
}

TEST(SimStoreTest, AHookDecidesWhetherTheRequestOrItsReplyIsLost) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  SimBucket bucket;
  SimStore store(bucket, world);
  const auto lose = [](const StoreRequest&) -> Status { return Error(Code::kIoError, "lost"); };
  store.AfterRequest(lose);
  EXPECT_FALSE(store.Create("a", "x").ok());
  store.BeforeRequest(lose);
  EXPECT_FALSE(store.Delete("a").ok());
  EXPECT_TRUE(bucket.Remove("a"));
}

TEST(SimStoreTest, AHangingRequestEndsWithTheOutageTheTimeoutOrACancellation) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInterleaved);
  SimBucket bucket;
  world.Run([&] {
    SimStore store(bucket, world);
    store.SetFaults({.latency_nanos = 1'000'000, .timeout_nanos = 3'000'000'000});
    bucket.SetOutage(StoreOutage::kHangs);
    EXPECT_EQ(store.Delete("a").error().code(), Code::kIoError);
    const auto other = world.scheduler().Spawn("other", [&] {
      world.Pause();
      bucket.SetOutage(StoreOutage::kNone);
      world.Pause();
      store.Cancel();
    });
    EXPECT_TRUE(store.Delete("a").ok());
    store.SetOutage(StoreOutage::kHangs);
    EXPECT_EQ(store.Delete("a").error().code(), Code::kShutDown);
    world.scheduler().Join(other);
  });
}

}  // namespace
}  // namespace beachdb
