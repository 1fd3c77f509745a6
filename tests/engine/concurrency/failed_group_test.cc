// The preconditions of a batch are checked against the earlier batches in its commit group. If one
// of those batches then fails to commit, no caller may receive a conflict that it caused.
#include <cstdint>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::concurrency::failed_group_test {
namespace {

// Runs four threads that try to create the same lock key, and two threads that delete another key.
// The lock's value is larger than the current WAL file, so writing it needs new disk space.
void ContendFor(const Fault& fault, std::uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  SimDisk disk;
  FaultFileSystem fs(disk);
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto db = Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world});
    ASSERT_TRUE(db.ok());
    ASSERT_TRUE(db->Put("conch", "spiral").ok());
    std::uint64_t written = 1;
    WriteBatch take;
    ASSERT_TRUE(take.RequireAbsent("lock").ok());
    ASSERT_TRUE(take.Put("lock", std::string(300'000, 'x')).ok());
    fs.Inject(fault);

    const auto locker = [&] {
      const Status taken = db->Write(take);
      ASSERT_FALSE(taken.ok());
      EXPECT_NE(taken.error().code(), Code::kConflict) << "nobody has the lock";
    };
    const auto deleter = [&] {
      if (db->Delete("conch").ok()) ++written;
    };
    SimScheduler& threads = world.scheduler();
    for (const auto thread :
         {threads.Spawn("a", deleter), threads.Spawn("b", locker), threads.Spawn("c", locker),
          threads.Spawn("d", deleter), threads.Spawn("e", locker), threads.Spawn("f", locker)}) {
      threads.Join(thread);
    }
    EXPECT_EQ(db->GetStats().puts, written);
    fs.Heal();
  });
}

TEST(FailedGroupTest, NobodyConflictsWithABatchForWhichThereWasNoRoom) {
  // The disk reserve cannot grow, so only deletions succeed.
  const Fault full{.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace};
  for (std::uint64_t seed = 1; seed <= 20; ++seed) ContendFor(full, seed);
}

TEST(FailedGroupTest, NobodyConflictsWithABatchThatTheDiskRefused) {
  for (const FileOp op : {FileOp::kWrite, FileOp::kSync}) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed)
      ContendFor({.ops = {op}, .name = ".wal"}, seed);
  }
}

}  // namespace
}  // namespace beachdb::concurrency::failed_group_test
