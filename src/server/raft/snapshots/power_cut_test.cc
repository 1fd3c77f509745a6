// Cuts the power while a joining node fetches and installs a snapshot.
#include "sim/power_cut.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/failpoint.h"
#include "format/member_files.h"
#include "server_base/data_directory.h"
#include "snapshots/old_engines.h"
#include "snapshots/transfer_test_util.h"

namespace beachdb::cluster {
namespace {

// The journal of the joining node's disk, and the positions at which its steps had returned.
struct Installation {
  DiskJournal journal;
  std::string folder;
  ClusterId cluster = 0;
  NodeId member = 0;  // the only one that the snapshot names
  std::size_t joined = 0;
  std::size_t fetched = 0;
  std::size_t replaced = 0;
};

Installation RecordInstallation(const std::function<void(TransferRig&, SimDisk&)>& before = {}) {
  Installation run;
  SimDisk disk;
  TransferRig::Run(1, disk, [&](TransferRig& rig) {
    ASSERT_TRUE(PrepareToJoin("/b", MemberOptions(rig.target)).ok());
    ServedDb served(disk, "/b", MemberOptions(rig.target), NoPreparation);
    ASSERT_TRUE(served.Open().ok());
    run.joined = disk.Mark();
    if (before) before(rig, disk);
    const Result<FetchedSnapshot> snapshot = rig.Fetch(3);
    ASSERT_TRUE(snapshot.ok()) << snapshot.error().message();
    run.folder = snapshot->folder;
    run.cluster = snapshot->state.cluster;
    run.member = snapshot->state.members.members.front().id;
    run.fetched = disk.Mark();
    ASSERT_TRUE(served.Replace(run.folder).ok());
    run.replaced = disk.Mark();
    ASSERT_TRUE(RemoveEngine(disk, "/b", "/b").ok());
  });
  run.journal = disk.TakeJournal();
  return run;
}

std::vector<std::string> NamesWith(SimDisk& disk, std::string_view part) {
  std::vector<std::string> names = *disk.List("/b");
  std::erase_if(names, [&](const std::string& name) { return name.find(part) == name.npos; });
  return names;
}

// Returns what is wrong with the disk after a power cut at `position`, or an empty string.
std::string ProblemAfterCut(const Installation& run, std::size_t position, const DiskImage& image) {
  SimDisk disk(image);
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  if (position > run.fetched || *disk.Exists("/b/" + run.folder)) {
    const Result<Db> db = Db::OpenReadOnly("/b/" + run.folder, MemberOptions(world));
    if (!db.ok() || !HoldsStateAt(*db, 3)) return "the fetched folder is incomplete";
  }
  ServedDb served(disk, "/b", MemberOptions(world), NoPreparation);
  if (const Status opened = served.Open(); !opened.ok()) return opened.error().message();
  const AppliedState state = *ReadAppliedState(*served.Current());
  const CurrentEngine current{served.path(), {run.cluster}, run.member, state.position.index};
  if (!RemoveOldEngines(world, "/b", current).ok() || !NamesWith(disk, "old-").empty())
    return "old databases cannot be removed";
  if (served.path() == "/b") {
    if (position > run.replaced) return "the installation was lost";
    return HoldsStateAt(*served.Current(), 0) ? "" : "the old state has changed";
  }
  if (disk.Has("/b/CURRENT")) return "the old database was not removed";
  return HoldsStateAt(*served.Current(), 3) ? "" : "the new state is incomplete";
}

// Tries the cuts from `first` on. A cut after a write or at the start of a sync is left out,
// because the cut after the next other event can leave the same states.
std::string FirstProblem(const Installation& run, std::size_t first) {
  constexpr CutPolicy kPolicies[] = {{DataFate::kLost, NameFate::kLost},
                                     {DataFate::kLost, NameFate::kKept},
                                     {DataFate::kSectors, NameFate::kSubset}};
  DiskHistory history(run.journal);
  for (std::size_t position = first + 1; position <= run.journal.events.size(); ++position) {
    const DiskOp op = run.journal.events[position - 1].op;
    if (op == DiskOp::kWrite || op == DiskOp::kSyncData || op == DiskOp::kSyncNames) continue;
    history.AdvanceTo(position);
    for (const CutPolicy& policy : kPolicies) {
      const std::string problem = ProblemAfterCut(run, position, history.Cut(policy, position));
      if (!problem.empty())
        return fmt::format("{} after a cut at {}, {}", problem, position, policy.ToString());
    }
  }
  return "";
}

TEST(SnapshotPowerCutTest, TheDirectoryAlwaysOpensAsTheOldStateOrTheNewOne) {
  const Installation run = RecordInstallation();
  EXPECT_EQ(FirstProblem(run, run.joined), "");
}

TEST(SnapshotPowerCutTest, EachSyncIsNecessary) {
  const Installation run = RecordInstallation();
  std::size_t syncs = 0;
  for (std::size_t end = run.joined; end < run.replaced; ++end) {
    if (run.journal.events[end].op != DiskOp::kSyncEnd) continue;
    const std::string& path = run.journal.events[end].path;
    if (path.starts_with("/b/" + run.folder)) continue;  // The engine's own tests cover Db::Open.
    Installation without = run;
    without.journal.events[end].op = DiskOp::kMark;
    EXPECT_NE(FirstProblem(without, std::max(end, run.fetched)), "") << "a sync of " << path;
    ++syncs;
  }
  EXPECT_GE(syncs, 8u) << "at least four files, their folder, its new name, ENGINE and its name";
}

// Returns whether a database with keys, in the directory of a member whose own database is in a
// subdirectory, is whole after a power cut at any point while it is set aside.
bool ForeignDatabaseSurvivesEveryCut() {
  const std::string own = "/b/" + EngineFolderName(7);
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  EXPECT_TRUE(Db::Open("/b", MemberOptions(world))->Put("key", "value").ok());
  EXPECT_TRUE(Db::Open(own, MemberOptions(world)).ok());
  EXPECT_TRUE(
      ReplaceFileDurably(disk, "/b", kEngineName, EncodeEngineFile(EngineFolderName(7))).ok());
  const std::size_t begin = disk.Mark();
  EXPECT_TRUE(RemoveOldEngines(world, "/b", {own, {5}, 1}).ok());
  EXPECT_EQ(NamesWith(disk, "old-").size(), 1u);
  const std::size_t end = disk.Mark();
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  for (std::size_t position = begin; position <= end; ++position) {
    history.AdvanceTo(position);
    SimDisk after(history.Cut({DataFate::kLost, NameFate::kSubset}, position));
    SimWorld next(after, 2, SimWorld::Threads::kInline);
    EXPECT_TRUE(RemoveOldEngines(next, "/b", {own, {5}, 1}).ok());
    const auto holds_key = [&](const std::string& name) {
      const Result<Db> db = Db::OpenReadOnly("/b/" + name, MemberOptions(next));
      return name.starts_with("old-engine-") && db.ok() && *db->Get("key") == "value";
    };
    if (std::ranges::none_of(*after.List("/b"), holds_key)) return false;
  }
  return true;
}

TEST(SnapshotPowerCutTest, AForeignDatabaseIsSetAsideWhole) {
  EXPECT_TRUE(ForeignDatabaseSurvivesEveryCut());
  ASSERT_TRUE(ArmFailpoints("engine_move_sync=skip").ok());
  EXPECT_FALSE(ForeignDatabaseSurvivesEveryCut());
  DisarmFailpoints();
}

// The directory /b of node 1 of cluster 5 has a second database, at the top or in a subdirectory.
class UnusedEngineTest : public testing::TestWithParam<bool> {
 protected:
  void Create(ClusterId cluster, std::uint64_t index) {
    ASSERT_TRUE(disk_.CreateDirectory("/b").ok() && disk_.SyncDirectory("/").ok());
    Db db = *Db::Open(path_, MemberOptions(world_));
    ASSERT_TRUE(db.Put("key", "value").ok());
    ASSERT_TRUE(WriteAppliedState(db, {cluster, {index, 1}, 0, {{{1, true, {}}}}}).ok());
    ASSERT_TRUE(db.Close().ok());
    ASSERT_TRUE(ReplaceFileDurably(disk_, "/b", kEngineName, EncodeEngineFile(own_)).ok());
  }
  Status Clean(Environment& environment) {
    return RemoveOldEngines(environment, "/b", {"/b/" + own_, {5}, 1, 10});
  }
  void ExpectCleaningSetsTableAside(Environment& environment) {
    EXPECT_TRUE(Clean(environment).ok());
    const std::vector<std::string> aside = NamesWith(disk_, "old-engine-");
    ASSERT_EQ(aside.size(), 1u);
    EXPECT_TRUE(std::ranges::any_of(*disk_.List("/b/" + aside[0]), [](const std::string& name) {
      return name.ends_with(".sst");
    }));
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInline};
  const std::string own_ = EngineFolderName(7);
  const std::string path_ = GetParam() ? "/b" : "/b/" + EngineFolderName(8);
};

INSTANTIATE_TEST_SUITE_P(AtTheTopOrNot, UnusedEngineTest, testing::Bool());

TEST_P(UnusedEngineTest, AnIncompleteDatabaseIsSetAside) {
  Create(5, 3);
  ASSERT_TRUE(disk_.RemoveFile(path_ + "/CURRENT").ok());
  ExpectCleaningSetsTableAside(world_);
}

TEST_P(UnusedEngineTest, ANewerDatabaseOfAnotherClusterIsSetAside) {
  Create(6, 20);
  ExpectCleaningSetsTableAside(world_);
}

TEST_P(UnusedEngineTest, ADatabaseWithAnIoErrorIsSetAside) {
  Create(5, 3);
  EnvironmentOver<FaultFileSystem> failing(world_);
  failing.files().Inject({.ops = {FileOp::kRead}, .name = "MANIFEST"});
  ExpectCleaningSetsTableAside(failing);
}

TEST_P(UnusedEngineTest, AnInterruptedRemovalIsCompleted) {
  Create(5, 3);
  const std::size_t begin = disk_.Mark();
  ASSERT_TRUE(Clean(world_).ok());
  const std::size_t end = disk_.Mark();
  const DiskJournal journal = disk_.TakeJournal();
  DiskHistory history(journal);
  for (std::size_t position = begin; position <= end; ++position) {
    history.AdvanceTo(position);
    for (const NameFate names : {NameFate::kKept, NameFate::kSubset}) {
      SimDisk after(history.Cut({DataFate::kLost, names}, position));
      SimWorld next(after, 2, SimWorld::Threads::kInline);
      ASSERT_TRUE(Clean(next).ok());
      EXPECT_EQ(NamesWith(after, "engine"), std::vector<std::string>()) << "cut at " << position;
      EXPECT_EQ(NamesWith(after, ".sst"), std::vector<std::string>()) << "cut at " << position;
    }
  }
}

TEST(SnapshotPowerCutTest, AFileWhoseSyncFailedIsFetchedAgain) {
  const Installation run = RecordInstallation([](TransferRig& rig, SimDisk& disk) {
    rig.target.files().Inject(
        {.ops = {FileOp::kSync}, .name = ".sst", .times = 1, .then = [&disk](const FileCall& call) {
           disk.DropDirty(call.path, SimDisk::Dropped::kStays);
         }});
    EXPECT_FALSE(rig.Fetch(3).ok());
  });
  EXPECT_EQ(FirstProblem(run, run.replaced), "");
}

// A killed process leaves unsynced pieces in the page cache, and the next process reuses them.
TEST(SnapshotPowerCutTest, AFetchThatResumesAfterAKillAtAnyPointIsDurable) {
  std::uint64_t changes = 0;
  for (bool killed = true; killed && !HasFailure(); ++changes) {
    SCOPED_TRACE("killed after " + std::to_string(changes) + " changes to the disk");
    const Installation run = RecordInstallation([&](TransferRig& rig, SimDisk& disk) {
      rig.target.files().FreezeAfter(changes);
      killed = !rig.Fetch(3).ok();
      rig.RestartFetcher();
      rig.target.files().Heal();
      // DiskHistory tracks names by path, so it would apply a pending rename of the first folder to
      // the files of the second one. This sync makes no file's contents durable.
      EXPECT_TRUE(disk.SyncDirectory("/b").ok());
    });
    DiskHistory history(run.journal);
    for (const std::size_t position : {run.fetched + 1, run.replaced + 1}) {
      history.AdvanceTo(position);
      const DiskImage image = history.Cut({DataFate::kLost, NameFate::kLost}, position);
      EXPECT_EQ(ProblemAfterCut(run, position, image), "") << "after a cut at " << position;
    }
  }
  EXPECT_GT(changes, 12u) << "at least four files are created, written and synced";
}

TEST(SnapshotPowerCutTest, AFetchResumesFromWhateverACutHasLeft) {
  const Installation run = RecordInstallation();
  DiskHistory history(run.journal);
  for (std::size_t position = run.joined + 5; position < run.fetched; position += 6) {
    SCOPED_TRACE("cut at " + std::to_string(position));
    history.AdvanceTo(position);
    SimDisk disk(history.Cut({DataFate::kSectors, NameFate::kKept}, position));
    // Another seed gives the sender different files with the same names.
    TransferRig::Run(1 + position / 6 % 2, disk,
                     [&](TransferRig& rig) { EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 3)); });
  }
}

}  // namespace
}  // namespace beachdb::cluster
