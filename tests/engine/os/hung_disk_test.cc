// Tests that a hung disk, such as a network file system whose server is down, does not block
// databases on other disks.
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <string>

#include <gtest/gtest.h>

#include "sim/fault_environment.h"
#include "tests/support/small_database.h"

namespace beachdb::hung_disk_test {
namespace {

TEST(HungDiskTest, AReaderThatWaitsForItHoldsUpNoOtherDatabase) {
  const std::string root = testing::TempDir() + "beachdb_hung_disk";
  std::filesystem::remove_all(root);
  ASSERT_TRUE(FillTables(root + "/hung", 100).ok());
  ASSERT_TRUE(FillTables(root + "/well", 100).ok());

  FaultEnvironment world;
  Options hung_options = SmallTables();
  hung_options.environment = &world;
  Db hung = std::move(Db::Open(root + "/hung", hung_options)).value();
  Db well = std::move(Db::Open(root + "/well", SmallTables())).value();

  std::atomic<int> stage{0};  // 1 while the read is blocked, 2 after the disk has recovered
  world.faults().Inject({.ops = {FileOp::kRead}, .name = ".sst", .then = [&](const FileCall&) {
                           stage = 1;
                           stage.notify_all();
                           stage.wait(1);
                         }});
  auto waiting = std::async(std::launch::async, [&] { return hung.Get(SmallKey(7)).ok(); });
  stage.wait(0);

  auto closed = std::async(std::launch::async, [&] {
    EXPECT_EQ(WhatIsMissing(well, 100), "");
    EXPECT_TRUE(well.Put("new", "value").ok());
    EXPECT_TRUE(well.CompactRange().ok());
    return well.Close().ok();
  });
  EXPECT_EQ(closed.wait_for(std::chrono::seconds(20)), std::future_status::ready)
      << "closing one database waits for a read of the other";
  world.faults().Heal();
  stage = 2;
  stage.notify_all();
  EXPECT_TRUE(closed.get());
  EXPECT_FALSE(waiting.get()) << "the read was the one that failed";
  EXPECT_EQ(WhatIsMissing(hung, 100), "");
  EXPECT_TRUE(hung.Close().ok());
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace beachdb::hung_disk_test
