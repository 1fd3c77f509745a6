// Tests that files which are missing for one open are not destroyed when they return.
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::returning_files_test {
namespace {

class ReturningFilesTest : public testing::Test {
 protected:
  using Files = std::map<std::string, std::string>;

  // Returns the files whose names contain `part`.
  Files Read(std::string_view part = "") {
    Files files;
    const std::vector<std::string> names = *disk_.List("/db");
    for (const std::string& name : names) {
      if (name.find(part) != std::string::npos) files[name] = disk_.Contents("/db/" + name);
    }
    return files;
  }
  Files TakeAway(std::string_view part) {
    Files files = Read(part);
    for (const auto& file : files) EXPECT_TRUE(disk_.RemoveFile("/db/" + file.first).ok());
    return files;
  }
  void Return(const Files& files) {
    for (const auto& file : files)
      EXPECT_TRUE(disk_.WriteFileSynced("/db/" + file.first, file.second).ok());
  }
  // Opens the database, writes `key`, and leaves the files of a killed process.
  void OpenAndCrash(std::string_view key) {
    Files crashed;
    {
      Db db = Db::Open("/db", options_).value();
      EXPECT_TRUE(db.Put(key, "spiral").ok());
      crashed = Read();
    }
    TakeAway("");
    Return(crashed);
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  const Options options_{.log = [](LogLevel, std::string_view) {}, .environment = &world_};
};

TEST_F(ReturningFilesTest, AManifestThatListsTablesIsNoLeftoverOfACreation) {
  {
    Db db = Db::Open("/db", options_).value();
    ASSERT_TRUE(db.Put("conch", "spiral").ok() && db.Flush().ok());
  }
  Files away = TakeAway("CURRENT");
  away.merge(TakeAway(".sst"));
  const Result<Db> refused = Db::Open("/db", options_);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Code::kCorruption);
  Return(away);
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), "spiral");
}

TEST_F(ReturningFilesTest, ALogThatReturnsAfterACleanCloseIsReplayed) {
  OpenAndCrash("conch");
  const Files logs = TakeAway(".wal");
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), std::nullopt);
  Return(logs);
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), "spiral");
}

TEST_F(ReturningFilesTest, ALogThatReturnsAfterALaterRecoveryIsSetAside) {
  OpenAndCrash("conch");
  const Files logs = TakeAway(".wal");
  ASSERT_FALSE(logs.empty());
  Return({{"000099.wal", ""}});  // The process was preparing its next WAL file.
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  Return(logs);
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  const Files aside = Read(".wal.set-aside");
  ASSERT_EQ(aside.size(), 1u);
  EXPECT_TRUE(aside.begin()->second == logs.begin()->second);
  ASSERT_TRUE(Db::Open("/db", options_)->Put("whelk", "ribbed").ok());
  EXPECT_TRUE(Read(".wal.set-aside") == aside);
}

}  // namespace
}  // namespace beachdb::returning_files_test
