#include "sstable/background_sync.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "sstable/table_file_writer.h"
#include "sstable/table_test_util.h"

namespace beachdb::background_sync_test {
namespace {

class SyncedFile final : public test::MemoryFile {
 public:
  explicit SyncedFile(std::size_t alignment = 1)
      : MemoryFile(std::make_shared<std::string>(), alignment) {}

  Status Sync() override {
    ++syncs;
    return on_sync();
  }
  Status Truncate(std::uint64_t size) override {
    on_truncate();
    return MemoryFile::Truncate(size);
  }

  int syncs = 0;
  std::function<void()> on_truncate = [] {};
  std::function<Status()> on_sync = [] { return OkStatus(); };
};

Status Failure() { return Error(Code::kIoError, "the sync failed"); }

class BackgroundSyncTest : public testing::Test {
 protected:
  SimDisk disk;
  SimWorld world{disk, 1, SimWorld::Threads::kInline};
  SyncedFile file;
  std::unique_ptr<Executor> executor = *world.MakeExecutor(1);
};

TEST_F(BackgroundSyncTest, RequestsShareAQueuedSyncAndFinishCancelsIt) {
  BackgroundSync sync(file, *executor);
  for (int round = 1; round <= 2; ++round) {
    EXPECT_TRUE(sync.Request().ok());
    EXPECT_TRUE(sync.Request().ok());
    world.RunTasks();
    EXPECT_EQ(file.syncs, round);
  }
  EXPECT_TRUE(sync.Request().ok());
  EXPECT_TRUE(sync.Finish().ok());
  world.RunTasks();
  EXPECT_EQ(file.syncs, 2);
}

TEST_F(BackgroundSyncTest, TheDestructorCancelsAQueuedSync) {
  EXPECT_TRUE(BackgroundSync(file, *executor).Request().ok());
  world.RunTasks();
  EXPECT_EQ(file.syncs, 0);
}

TEST_F(BackgroundSyncTest, AFailedSyncIsReportedByEveryLaterCallAndNeverRetried) {
  file.on_sync = [this] { return file.syncs == 1 ? Failure() : OkStatus(); };
  BackgroundSync sync(file, *executor);
  EXPECT_TRUE(sync.Request().ok());
  world.RunTasks();
  EXPECT_FALSE(sync.Request().ok());
  world.RunTasks();
  EXPECT_FALSE(sync.Finish().ok());
  EXPECT_EQ(file.syncs, 1);
}

TEST_F(BackgroundSyncTest, ASyncThatRunsOutOfMemoryCountsAsFailed) {
  file.on_sync = []() -> Status { throw std::bad_alloc(); };
  BackgroundSync sync(file, *executor);
  EXPECT_TRUE(sync.Request().ok());
  world.RunTasks();
  EXPECT_FALSE(sync.Finish().ok());
}

TEST_F(BackgroundSyncTest, ATableFileWriterStopsAtTheWriteAfterAFailedSync) {
  auto failing = std::make_unique<SyncedFile>();
  failing->on_sync = Failure;
  TableFileWriter writer(std::move(failing), {.sync_executor = executor.get()});
  const std::string piece(1u << 20, 'x');
  EXPECT_TRUE(writer.Append(piece).ok());
  world.RunTasks();
  EXPECT_FALSE(writer.Append(piece).ok());
}

TEST(BackgroundSyncThreadsTest, ATableFileWriterNeverTruncatesBesideASync) {
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto owned = std::make_unique<SyncedFile>(/*alignment=*/4096);
    SyncedFile& file = *owned;
    bool running = false;
    int truncations = 0;
    file.on_sync = [&] {
      running = true;
      world.clock().SleepNanos(1'000'000'000);  // simulated time
      running = false;
      return OkStatus();
    };
    file.on_truncate = [&] {
      ++truncations;
      EXPECT_FALSE(running);
    };
    const auto executor = world.MakeExecutor(1);
    TableFileWriter writer(std::move(owned), {.sync_executor = executor->get()});
    EXPECT_TRUE(writer.Append(std::string((1u << 20) + 1, 'x')).ok());
    world.scheduler().WaitUntil("the sync to start", [&] { return running; });
    EXPECT_TRUE(writer.Finish().ok());
    EXPECT_EQ(truncations, 1);
  });
}

TEST(BackgroundSyncThreadsTest, FinishAndTheDestructorWaitForARunningSync) {
  for (const bool finishes : {true, false}) {
    SimDisk disk;
    SimWorld world(disk, 1, SimWorld::Threads::kInterleaved);
    world.Run([&] {
      SyncedFile file;
      bool ended = false;
      file.on_sync = [&] {
        world.clock().SleepNanos(1'000'000'000);  // simulated time
        ended = true;
        return Failure();
      };
      const auto executor = world.MakeExecutor(1);
      std::optional<BackgroundSync> sync(std::in_place, file, **executor);
      EXPECT_TRUE(sync->Request().ok());
      world.scheduler().WaitUntil("the sync to start", [&] { return file.syncs == 1; });
      EXPECT_TRUE(sync->Request().ok());
      if (finishes) {
        EXPECT_FALSE(sync->Finish().ok());
      }
      sync.reset();
      EXPECT_TRUE(ended);
    });
  }
}

}  // namespace
}  // namespace beachdb::background_sync_test
