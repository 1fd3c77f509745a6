// Tests how the WAL file that is prepared in advance affects writers and recovery, in simulated
// time.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::next_log_test {
namespace {

constexpr std::uint64_t kMillisecond = 1'000'000;

class NextLogTest : public testing::Test {
 protected:
  Result<Db> Open() {
    return Db::Open("/db", {.write_buffer = 4u << 20,
                            .log = [](LogLevel, std::string_view) {},
                            .environment = &world_});
  }
  // Returns the sorted names of the files that end in `suffix`.
  std::vector<std::string> Files(std::string_view suffix) {
    std::vector<std::string> names = disk_.List("/db").value();
    std::erase_if(names, [&](const std::string& name) { return !name.ends_with(suffix); });
    std::sort(names.begin(), names.end());
    return names;
  }
  // Fills about three memtables in 60 ms, and returns the duration of the slowest write.
  std::uint64_t SlowestOfManyWrites(Db& db) {
    Clock& clock = world_.clock();
    std::uint64_t slowest = 0;
    for (int i = 0; i < 60'000; ++i) {
      const std::uint64_t began = clock.MonotonicNanos();
      EXPECT_TRUE(db.Put(fmt::format("{:016}", i), value_, {Durability::kBuffered}).ok());
      slowest = std::max(slowest, clock.MonotonicNanos() - began);
      if (i % 1000 == 0) clock.SleepNanos(kMillisecond);
    }
    return slowest;
  }

  const std::string value_ = std::string(64, 'v');
  SimDisk disk_;
  FaultFileSystem fs_{disk_};
  SimWorld world_{fs_, 1, SimWorld::Threads::kInterleaved};
};

TEST_F(NextLogTest, ASlowPreparationDelaysManyWritesBrieflyInsteadOfOneForLong) {
  world_.Run([&] {
    Db db = Open().value();
    ASSERT_TRUE(db.Put("shell", "conch").ok());
    ASSERT_TRUE(db.Flush().ok());
    // The writer itself recycles the first file. The second one is recycled in the background.
    fs_.Inject({.ops = {FileOp::kRename},
                .name = ".wal",
                .skip = 1,
                .times = 1,
                .then = [&](const FileCall&) { world_.clock().SleepNanos(600 * kMillisecond); }});
    EXPECT_LE(SlowestOfManyWrites(db), 25 * kMillisecond);
    EXPECT_EQ(fs_.FaultCount(), 1u);
    EXPECT_GE(db.GetStats().stall_micros, 400'000u);
  });
}

TEST_F(NextLogTest, TheLossOfAnUnusedLogDuringARecoveryIsNotCorruption) {
  world_.Run([&] {
    {
      Db db = Open().value();
      ASSERT_TRUE(db.Put("shell", "conch").ok());
      ASSERT_TRUE(db.Flush().ok());
      ASSERT_TRUE(db.Put("shell", "whelk").ok());
      world_.clock().SleepNanos(10 * kMillisecond);
      fs_.Freeze();
    }
    fs_.Heal();
    const std::vector<std::string> logs = Files(".wal");
    ASSERT_EQ(logs.size(), 2u);

    // The recovery ends after it has written its table, and before it has recorded that.
    fs_.Inject({.ops = {FileOp::kSync}, .name = ".sst", .times = 1, .then = [&](const FileCall&) {
                  fs_.Freeze();
                }});
    static_cast<void>(Open());  // Whether the open fails or its flush does is not of interest.
    fs_.Heal();
    ASSERT_EQ(Files(".sst").size(), 2u);
    ASSERT_TRUE(disk_.RemoveFile("/db/" + logs.back()).ok());

    const Result<Db> db = Open();
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    EXPECT_EQ(db->Get("shell").value(), "whelk");
  });
}

}  // namespace
}  // namespace beachdb::next_log_test
