// Tests that the archive stores archive-keep, and how the flags of the nodes change it.
#include <cstdint>
#include <optional>
#include <string>

#include "archive/names.h"
#include "io/labelled_file.h"
#include "server_base/data_directory.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test::keep_test {
namespace {

constexpr std::uint64_t kDayNanos = 86'400 * kSecond;

// Gives a node the flag, or none, and restarts it.
void RestartWith(ArchiveSim& sim, int i, std::optional<std::uint64_t> days) {
  service::Settings& settings = sim.node(i).settings;
  settings.archive_keep = days.value_or(7) * kDayNanos;
  settings.given.erase("archive-keep");
  if (days) settings.given.insert("archive-keep");
  sim.Restart(i);
  if (sim.size() > 1) sim.AwaitVoters(sim.size());
}

// Expects that all running nodes settle on a value.
void ExpectKeep(ArchiveSim& sim, const std::string& value) {
  sim.Pass(7000);
  for (int i = 0; i < sim.size(); ++i) {
    if (!sim.IsRunning(i)) continue;
    EXPECT_THAT(sim.Ask(i, "CONFIG GET archive-keep"), HasSubstr('"' + value + '"')) << i;
  }
}

// Lets the bases expire after seconds, unless a node asks for more.
void ExpireQuickly(ArchiveSim& sim) {
  sim.settings.archive_base_interval = 2 * kSecond;
  sim.settings.archive_keep = 10 * kSecond;
}

// Leaves a stopped cluster and its archive without a stored value, as release 0.5.0 does.
void PrepareUpgrade(ArchiveSim& sim) {
  sim.StartCluster();
  for (int i = 0; i < 3; ++i) {
    FileSystem& fs = sim.machine(i).file_system();
    sim.WaitUntil("the node knows the value", [&] { return *fs.Exists("/db/ARCHIVE_KEEP"); });
  }
  for (int i = 0; i < 3; ++i) {
    sim.Stop(i);
    ASSERT_TRUE(sim.machine(i).file_system().RemoveFile("/db/ARCHIVE_KEEP").ok());
  }
  for (const std::string& name : sim.bucket.Names("keep/")) sim.bucket.Remove(name);
}

std::uint64_t OldestBase(ArchiveSim& sim) { return sim.Survey().at(0).bases.at(0).number; }

ARCHIVE_TEST(StoredKeepTest, OnlyAChangedFlagActsLikeConfigSet) {
  settings.archive_keep = 30 * kDayNanos;
  StartServer();
  ASSERT_EQ(Ask(0, "CONFIG SET archive-keep 90d"), "OK");
  RestartWith(*this, 0, 30);
  ExpectKeep(*this, "90d");
  EXPECT_THAT(Ask(0, "BEACH.STATS"), HasSubstr("archive-keep is 90d as stored"));
  EXPECT_THAT(node(0).logged, HasSubstr("archive-keep is 90d as stored"));
  RestartWith(*this, 0, 20);
  ExpectKeep(*this, "20d");
  EXPECT_EQ(ArchiveOf(0).keep_notice, "");
  RestartWith(*this, 0, std::nullopt);
  ExpectKeep(*this, "20d");
  RestartWith(*this, 0, 7);
  ExpectKeep(*this, "7d");
  RestartWith(*this, 0, 2);
  ExpectKeep(*this, "2d");
  RestartWith(*this, 0, std::nullopt);
  ExpectKeep(*this, "7d");
}

ARCHIVE_TEST(StoredKeepTest, AChangeDuringAnOutageSurvivesAPowerCutAndThenARestore) {
  StartServer();
  WriteSteps(0, 2);
  bucket.SetOutage(StoreOutage::kHangs);
  ASSERT_EQ(Ask(0, "CONFIG SET archive-keep 90d"), "OK");
  CutPower(0);
  Start(0);
  ExpectKeep(*this, "90d");
  bucket.SetOutage(StoreOutage::kNone);
  Pass(120'000);

  Wipe(0);
  node(0).settings.cluster = service::kClusterOff;
  machine(0).Boot();
  ASSERT_EQ(RestoreTo(machine(0), {}).ToString(), "ok");
  RestartWith(*this, 0, 3);
  ExpectKeep(*this, "90d");
}

ARCHIVE_TEST(StoredKeepTest, AnOldCopyOfTheDirectoryDoesNotUndoALongerTime) {
  const auto restart_as_copy = [this](const std::optional<std::string>& memory) {
    const std::uint64_t timeline = ArchiveOf(0).timeline;
    Stop(0);
    FileSystem& fs = machine(0).file_system();
    ASSERT_TRUE(fs.RemoveFile("/db/TIMELINE").ok());
    if (memory) {
      ASSERT_TRUE(ReplaceFileDurably(fs, "/db", "ARCHIVE_KEEP", *memory).ok());
    }
    Start(0);
    Pass(5000);
    EXPECT_NE(ArchiveOf(0).timeline, timeline);
  };
  StartServer();
  ExpectKeep(*this, "7d");
  const std::optional<std::string> old_memory =
      ReadLabelledFile(machine(0).file_system(), "/db/ARCHIVE_KEEP", "beachdb-").value();
  ASSERT_EQ(Ask(0, "CONFIG SET archive-keep 90d"), "OK");
  ExpectKeep(*this, "90d");
  restart_as_copy(old_memory);
  ExpectKeep(*this, "90d");

  // A directory that has only been moved keeps a shorter time.
  ASSERT_EQ(Ask(0, "CONFIG SET archive-keep 2d"), "OK");
  ExpectKeep(*this, "2d");
  restart_as_copy(std::nullopt);
  ExpectKeep(*this, "2d");
}

ARCHIVE_TEST(StoredKeepTest, PruningReadsTheStoredValue) {
  ExpireQuickly(*this);
  StartServer();
  Pass(2000);
  // Another node has stored this, and its reports do not arrive.
  bucket.Put(archive::KeepName({ArchiveOf(0).timeline, 2, kDayNanos}), "");
  WriteSteps(0, 200);
  EXPECT_EQ(OldestBase(*this), 1u);
  ExpectKeep(*this, "1d");
  ShardOf(0).archive->SetKeep(5 * kSecond);
  WaitUntil("a base has expired", [&] { return OldestBase(*this) > 1; });
}

ARCHIVE_TEST(StoredKeepTest, AClusterShortensItsHistoryOnlyWhenAllVotersHaveTheFlag) {
  StartCluster();
  ASSERT_EQ(Ask(Follower(), "CONFIG SET archive-keep 30d"), "OK");
  ExpectKeep(*this, "30d");
  RestartWith(*this, 0, 90);
  ExpectKeep(*this, "90d");
  for (const int i : {0, 1}) RestartWith(*this, i, 10);
  ExpectKeep(*this, "90d");
  EXPECT_THAT(ArchiveOf(0).keep_notice, HasSubstr("once all voters have it"));
  RestartWith(*this, 2, 10);
  ExpectKeep(*this, "10d");

  const int joined = AddNode();
  node(joined).settings.archive_keep = kDayNanos;
  Start(joined);
  AwaitVoters(4);
  ExpectKeep(*this, "10d");
}

ARCHIVE_TEST(StoredKeepTest, AnUpgradedClusterStoresTheLongestFlagOfItsVoters) {
  PrepareUpgrade(*this);
  node(2).settings.archive_keep = 90 * kDayNanos;
  for (const int i : {0, 1}) Start(i);
  Pass(10'000);
  Start(2);
  ExpectKeep(*this, "90d");
}

ARCHIVE_TEST(StoredKeepTest, NothingExpiresWhileTheFlagOfAVoterIsUnknown) {
  ExpireQuickly(*this);
  PrepareUpgrade(*this);
  for (const int i : {0, 1}) Start(i);
  Pass(5000);
  WriteSteps(Leader(), 250);
  EXPECT_EQ(OldestBase(*this), 1u);
  EXPECT_THAT(ArchiveOf(0).keep_notice, HasSubstr("nothing expires"));
  // A voter without an archive has no say.
  node(2).settings.archive.clear();
  Start(2);
  WaitUntil("a base has expired", [&] { return OldestBase(*this) > 1; });
  EXPECT_EQ(ArchiveOf(0).keep_notice, "");
}

ARCHIVE_TEST(StoredKeepTest, TheLeaderKeepsWhatANodeWithoutTheStoreHasBeenToldToKeep) {
  ExpireQuickly(*this);
  StartCluster();
  const int follower = Follower();
  without_store = {follower};
  ASSERT_EQ(Ask(follower, "CONFIG SET archive-keep 90d"), "OK");
  WriteSteps(Leader(), 250);
  EXPECT_EQ(OldestBase(*this), 1u);
}

ARCHIVE_TEST(StoredKeepTest, ADelayedChangeDoesNotShortenALaterOne) {
  StartCluster();
  without_store = {1};
  ASSERT_EQ(Ask(1, "CONFIG SET archive-keep 1d"), "OK");
  Pass(2000);
  ASSERT_EQ(Ask(2, "CONFIG SET archive-keep 90d"), "OK");
  Pass(2000);
  without_store.clear();
  ExpectKeep(*this, "90d");
}

ARCHIVE_TEST(StoredKeepTest, AChangeReplacesAKnownValueThatAFastClockHasDated) {
  StartCluster();
  Pass(2000);
  const std::uint64_t tomorrow_ms = machine(1).clock().WallMicros() / 1000 + 86'400'000;
  bucket.Put(archive::KeepName({ArchiveOf(1).timeline, tomorrow_ms, 90 * kDayNanos}), "");
  RestartWith(*this, 1, std::nullopt);
  ExpectKeep(*this, "90d");
  ASSERT_EQ(Ask(1, "CONFIG SET archive-keep 1d"), "OK");
  ExpectKeep(*this, "1d");
}

}  // namespace
}  // namespace beachdb::cluster_test::keep_test
