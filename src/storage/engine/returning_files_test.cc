// Tests that files which are missing for one open are not destroyed when they return. A
// database opens without a WAL file only if a release up to 0.5.0 has written its MANIFEST.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest.h"
#include "manifest/manifest_reader.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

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
  // Rewrites the MANIFEST without its record of the WAL files, as release 0.5.0 would write it.
  void ForgetRequiredLogs() {
    const FileIdentity identity{*DecodeIdentity(disk_.Contents("/db/IDENTITY")),
                                *DecodeCurrent(disk_.Contents("/db/CURRENT"))};
    LoadedManifest loaded = *LoadManifest(disk_, "/db", identity.number, identity.database);
    loaded.state.required_logs = nullptr;
    Return({{ManifestName(identity.number),
             Manifest::Encode(world_.clock(), identity, loaded.state, loaded.next_file_number)}});
  }
  // Opens the database, writes `key`, and leaves the files of a killed process of release 0.5.0.
  void OpenAndCrash(std::string_view key) {
    Files crashed;
    {
      Db db = Db::Open("/db", options_).value();
      EXPECT_TRUE(db.Put(key, "spiral").ok());
      crashed = Read();
    }
    TakeAway("");
    Return(crashed);
    ForgetRequiredLogs();
  }

  // Returns the names of those `files` that the directory does not hold under a set-aside name.
  std::vector<std::string> NotSetAside(const Files& files) {
    const Files aside = Read(".set-aside");
    std::vector<std::string> names;
    for (const auto& file : files) {
      const auto found = aside.find(file.first + ".set-aside");
      if (found == aside.end() || found->second != file.second) names.push_back(file.first);
    }
    return names;
  }
  // Writes one key to each of two WAL files, and leaves the database as it was before either.
  Files MakeTwoMissingLogs() {
    Files before;
    Files logs;
    {
      Db db = Db::Open("/db", options_).value();
      before = Read();
      for (const char* key : {"conch", "cowrie"}) {
        EXPECT_TRUE(db.Put(key, "spiral").ok());
        for (const auto& log : Read(".wal")) {
          if (log.second.find(key) != std::string::npos) logs.insert(log);
        }
        EXPECT_TRUE(db.Flush().ok());
      }
    }
    EXPECT_EQ(logs.size(), 2u);
    TakeAway("");
    Return(before);
    TakeAway(".wal");
    Return({{"000099.wal", ""}});  // The process was preparing its next WAL file.
    return logs;
  }

  // Returns the WAL files that hold `text`.
  Files LogsWith(std::string_view text) {
    Files logs = Read(".wal");
    std::erase_if(logs,
                  [&](const auto& log) { return log.second.find(text) == std::string::npos; });
    return logs;
  }
  // Opens the database, does random work, writes `last`, and then closes it or kills the process.
  void Work(Random& random, std::string_view last, bool is_killed) {
    Files crashed;
    {
      Db db = Db::Open("/db", options_).value();
      ASSERT_TRUE(db.SetChangeRetention(random.OneIn(3) ? 1u << 20 : 0).ok());
      for (std::uint64_t steps = random.Uniform(6); steps > 0; --steps) {
        ASSERT_TRUE(db.Put("conch", "worn").ok());
        ASSERT_TRUE(random.OneIn(2) || db.Flush().ok());
        ASSERT_TRUE(!random.OneIn(4) || db.CompactRange().ok());
      }
      // A checkpoint takes a file number without an edit, so the next open may assign it again.
      for (std::uint64_t copies = random.Uniform(4); copies > 0; --copies) {
        ASSERT_TRUE(db.Checkpoint("/copy-" + std::to_string(++copies_)).ok());
      }
      ASSERT_TRUE(db.Put("conch", last).ok());
      if (!is_killed) return;
      crashed = Read();
    }
    TakeAway("");
    Return(crashed);
  }

  int copies_ = 0;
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

TEST_F(ReturningFilesTest, ALogThatReturnsAfterFurtherWritesIsSetAside) {
  OpenAndCrash("conch");
  const Files logs = TakeAway(".wal");
  ASSERT_TRUE(Db::Open("/db", options_)->Put("whelk", "ribbed").ok());
  const Files used = {*logs.begin()};
  Return(used);
  EXPECT_EQ(*Db::Open("/db", options_)->Get("whelk"), "ribbed");
  EXPECT_EQ(NotSetAside(used), std::vector<std::string>());
}

TEST_F(ReturningFilesTest, ALogThatWasReplayedIsRemoved) {
  OpenAndCrash("conch");
  const Files logs = Read(".wal");
  ASSERT_TRUE(Db::Open("/db", options_)->Put("whelk", "ribbed").ok());
  Return(logs);
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), "spiral");
  EXPECT_TRUE(Read(".wal").empty());
}

TEST_F(ReturningFilesTest, TwoLogsThatReturnAreBothSetAside) {
  for (const bool writes : {false, true}) {
    SCOPED_TRACE(writes ? "after a write" : "without a write");
    const Files logs = MakeTwoMissingLogs();
    {
      Db db = Db::Open("/db", options_).value();
      ASSERT_TRUE(!writes || db.Put("whelk", "ribbed").ok());
      // The second file then has only seqnos of the database, and none of a flushed table.
      ASSERT_TRUE(!writes || db.Flush().ok());
      for (int i = 0; writes && i < 3; ++i) ASSERT_TRUE(db.Put("whelk", "worn").ok());
    }
    Return(logs);
    ASSERT_TRUE(Db::Open("/db", options_).ok());
    EXPECT_EQ(NotSetAside(logs), std::vector<std::string>());
    TakeAway("");
  }
}

TEST_F(ReturningFilesTest, TheSecondOfTwoLogsIsSetAsideIfItReturnsAlone) {
  const Files second = {*MakeTwoMissingLogs().rbegin()};
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  Return(second);
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  EXPECT_EQ(NotSetAside(second), std::vector<std::string>());
}

TEST_F(ReturningFilesTest, AfterAnyWorkAReturningLogIsKeptAndLeftoversAreRemoved) {
  CampaignSeeds seeds(100);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed) +
                 " engine_test --gtest_filter='ReturningFilesTest.AfterAnyWork*'");
    Random random(*seed);
    if (random.OneIn(2)) Work(random, "early", random.OneIn(2));
    Work(random, "missing", true);
    const Files missing = LogsWith("missing");
    ASSERT_EQ(missing.size(), 1u);
    const std::string& name = missing.begin()->first;
    TakeAway(name);
    ForgetRequiredLogs();
    while (random.OneIn(3)) Work(random, "later", random.OneIn(2));
    Work(random, "latest", random.OneIn(2));
    // The returning file must not replace one with unflushed writes.
    ASSERT_TRUE(!LogsWith("latest").contains(name) || Db::Open("/db", options_).ok());
    Return(missing);

    const bool opens = Db::Open("/db", options_).ok();
    ASSERT_TRUE(opens ? NotSetAside(missing).empty() : Read(name) == missing) << name;
    TakeAway(name);
    Db db = Db::Open("/db", options_).value();
    ASSERT_EQ(*db.Get("conch"), "latest");
    ASSERT_TRUE(db.SetChangeRetention(0).ok());
    ASSERT_EQ(Read(".wal").size(), 0u);
    ASSERT_TRUE(db.Close().ok());
    TakeAway("");
  }
}

TEST_F(ReturningFilesTest, TheManifestForgetsLogsThatAreGone) {
  {
    Db db = Db::Open("/db", options_).value();
    for (int i = 0; i < 50; ++i) ASSERT_TRUE(db.Put("conch", "spiral").ok() && db.Flush().ok());
    ASSERT_TRUE(db.CompactRange().ok());
  }
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  EXPECT_LT(Read("MANIFEST").begin()->second.size(), 250u);
}

TEST_F(ReturningFilesTest, TheIdentityAndTheManifestOfAUsedDatabaseAreSetAside) {
  OpenAndCrash("conch");
  Files away = TakeAway("CURRENT");
  for (const char* part : {".wal", "EVENTS", "RESERVE"}) away.merge(TakeAway(part));
  Files kept = Read("MANIFEST");
  kept.merge(Read("IDENTITY"));
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), std::nullopt);
  ASSERT_EQ(NotSetAside(kept), std::vector<std::string>());
  TakeAway("");
  Return(kept);
  Return(away);
  EXPECT_EQ(*Db::Open("/db", options_)->Get("conch"), "spiral");
}

TEST_F(ReturningFilesTest, TheRemainsOfAUsedDatabaseAreNotTakenForANewOne) {
  Files killed;
  {
    Db db = Db::Open("/db", options_).value();
    ASSERT_TRUE(db.Put("conch", "spiral").ok());
    killed = Read();
  }
  const std::vector<std::vector<std::string>> kRemains = {
      {"MANIFEST"}, {"MANIFEST", "IDENTITY"}, {"EVENTS", "IDENTITY"}};
  for (const std::vector<std::string>& remains : kRemains) {
    for (const bool is_damaged : {false, true}) {
      SCOPED_TRACE(remains.front() + " and " + remains.back());
      TakeAway("");
      Return(killed);
      Files left;
      for (const std::string& part : remains) left.merge(Read(part));
      if (is_damaged) left.rbegin()->second.back() ^= 1;
      TakeAway("");
      Return(left);
      const Result<Db> refused = Db::Open("/db", options_);
      ASSERT_FALSE(refused.ok());
      EXPECT_NE(refused.error().message().find("CURRENT is missing, but " + remains.front()),
                std::string::npos)
          << refused.error().message();
      TakeAway("LOCK");
      EXPECT_TRUE(Read() == left);
    }
  }
}

TEST_F(ReturningFilesTest, AnIdentityWithoutAnyOtherFileIsSetAside) {
  OpenAndCrash("conch");
  for (const char* part : {"CURRENT", "MANIFEST", ".wal", "EVENTS", "RESERVE"}) TakeAway(part);
  const std::string identity = Read("IDENTITY").begin()->second;
  ASSERT_TRUE(Db::Open("/db", options_).ok());
  const Files aside = Read(".set-aside");
  ASSERT_EQ(aside.size(), 1u);
  EXPECT_EQ(aside.begin()->second, identity);
}

TEST_F(ReturningFilesTest, InterruptedCreationsDoNotPileUpFiles) {
  for (const bool was_used : {false, true}) {
    ASSERT_TRUE(Db::Open("/db", options_).ok());
    Files first = Read("MANIFEST");
    first.merge(Read("IDENTITY"));
    for (int start = 0; start < 10; ++start) {
      TakeAway("CURRENT");
      TakeAway("RESERVE");
      TakeAway("EVENTS");
      if (!was_used) Return({{Read("MANIFEST").begin()->first, "BEACHMAN"}});
      ASSERT_TRUE(Db::Open("/db", options_).ok());
    }
    EXPECT_EQ(Read(".set-aside").size(), was_used ? 8u : 0u);
    EXPECT_EQ(NotSetAside(first).empty(), was_used);
    TakeAway("");
  }
}

}  // namespace
}  // namespace beachdb::returning_files_test
