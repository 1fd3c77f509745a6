// Tests that a program without the application's clock removes no value that is live by that clock.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "format/file_names.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::own_clock_test {
namespace {

class OwnClockTest : public testing::Test {
 protected:
  Db Open(const std::string& directory = "/db") { return Db::Open(directory, options_).value(); }
  void SetClock(Db& db) {
    ASSERT_TRUE(db.SetClock([this] { return now_; }).ok());
  }
  // Compacts as the packages for Python and Node.js do, and returns whether `key` is still stored.
  bool SurvivesCompaction(std::string_view key, const std::string& directory = "/db") {
    Db db = Open(directory);
    EXPECT_TRUE(db.SetClock({}).ok() && db.CompactRange().ok());
    return !db.History(key)->empty();
  }
  // Copies the files of the open database, as a killed process would leave them.
  void CopyTo(const std::string& directory) {
    ASSERT_TRUE(disk_.CreateDirectory(directory).ok());
    const std::vector<std::string> names = *disk_.List("/db");
    for (const std::string& name : names) {
      ASSERT_TRUE(
          disk_.WriteFileSynced(JoinPath(directory, name), disk_.Contents("/db/" + name)).ok());
    }
  }

  std::uint64_t now_ = 1000;
  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  Options options_{.log = [](LogLevel, std::string_view) {}, .environment = &world_};
};

TEST_F(OwnClockTest, OnlyWhatHadExpiredByThatClockIsRemoved) {
  {
    Db db = Open();
    SetClock(db);
    ASSERT_TRUE(db.PutExpiring("lease", "held", 5000).ok());
    ASSERT_TRUE(db.PutExpiring("token", "spent", 2000).ok());
    now_ = 3000;
  }
  EXPECT_FALSE(SurvivesCompaction("token"));
  EXPECT_TRUE(SurvivesCompaction("lease"));
}

TEST_F(OwnClockTest, TheClockIsRecordedAfterAKillAndInACheckpoint) {
  for (const bool is_set_late : {false, true}) {
    const std::string suffix = is_set_late ? "-late" : "";
    Db db = Open();
    ASSERT_TRUE(db.PutExpiring("other", "system time", ~std::uint64_t{0} / 2000).ok());
    ASSERT_TRUE(db.Flush().ok());
    ASSERT_TRUE(!is_set_late || db.Put("first", "write").ok());
    SetClock(db);
    ASSERT_TRUE(db.PutExpiring("lease", "held", 5000).ok());
    world_.RunTasks();
    CopyTo("/killed" + suffix);
    ASSERT_TRUE(db.Checkpoint("/checkpoint" + suffix).ok());
    EXPECT_TRUE(SurvivesCompaction("lease", "/killed" + suffix));
    EXPECT_TRUE(SurvivesCompaction("lease", "/checkpoint" + suffix));
  }
}

// The caller may hold a lock that the function takes.
TEST_F(OwnClockTest, SetClockDoesNotCallTheClock) {
  Db db = Open();
  int calls = 0;
  ASSERT_TRUE(db.SetClock([&calls] { return static_cast<std::uint64_t>(++calls); }).ok());
  EXPECT_EQ(calls, 0);
  ASSERT_TRUE(db.Close().ok());
}

TEST_F(OwnClockTest, AReplicaKeepsWhatItsLogMayStillRead) {
  options_.log_owner = LogOwner::kCaller;
  now_ = world_.clock().WallMicros() / 1'000'000;
  {
    Db db = Open();
    SetClock(db);
    ASSERT_TRUE(db.PutExpiring("lease", "held", now_ + 10, {.applied_index = 1}).ok());
  }
  world_.clock().SleepNanos(3600'000'000'000);
  EXPECT_TRUE(SurvivesCompaction("lease"));
}

TEST_F(OwnClockTest, AProgramThatWritesTtlsByTheSystemClockEndsTheProtection) {
  {
    Db db = Open();
    SetClock(db);
    ASSERT_TRUE(db.PutExpiring("lease", "held", 5000).ok());
  }
  ASSERT_TRUE(Open().PutExpiring("session", "over", 6000).ok());
  EXPECT_FALSE(SurvivesCompaction("session"));
}

}  // namespace
}  // namespace beachdb::own_clock_test
