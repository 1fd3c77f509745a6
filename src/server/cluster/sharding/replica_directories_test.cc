#include "sharding/replica_directories.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/failpoint.h"
#include "base/try.h"
#include "server_base/data_directory.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"

namespace beachdb::sharding::replica_directories_test {
namespace {

using cluster::ShardNumber;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr cluster::NodeId kNode = 0xa1;

std::string DataOf(ShardNumber shard, std::uint64_t generation) {
  return fmt::format("shard {}, generation {}", shard, generation);
}

// The directories of a node whose data directory is /d.
struct Node {
  explicit Node(FileSystem& file_system)
      : fs(file_system),
        directories(fs, "/d", LoadShardsFile(fs, "/d", kNode)->value_or(ShardsFile{kNode})) {}

  Status Create(ShardNumber shard, std::uint64_t generation) {
    RETURN_IF_ERROR(
        directories.Create(shard, generation, [&](const std::string& path) -> Result<bool> {
          RETURN_IF_ERROR(fs.CreateDirectory(path));
          RETURN_IF_ERROR(fs.WriteFileSynced(path + "/log", DataOf(shard, generation)));
          RETURN_IF_ERROR(fs.WriteFileSynced(path + "/vote", DataOf(shard, generation)));
          RETURN_IF_ERROR(fs.SyncDirectory(path));
          RETURN_IF_ERROR(fs.SyncDirectory("/d/shards"));
          return true;
        }));
    return OkStatus();
  }

  FileSystem& fs;
  ReplicaDirectories directories;
};

// The life of a node: the first split, a move away and back, and a second split.
const std::vector<std::function<Status(Node&)>>& Steps() {
  static const std::vector<std::function<Status(Node&)>> kSteps = {
      [](Node& node) { return node.directories.Recover(); },
      [](Node& node) { return node.Create(2, 1); },
      [](Node& node) { return node.Create(3, 1); },
      [](Node& node) { return node.directories.PrepareToOpen(3); },
      [](Node& node) { return node.directories.Retire(1); },
      [](Node& node) { return node.directories.MarkDeleted(3); },
      [](Node& node) { return node.directories.Remove(3); },
      [](Node& node) { return node.Create(3, 4); },
      [](Node& node) { return node.directories.Reserve(2, 4096); },
      [](Node& node) { return node.directories.Release(2); },
      [](Node& node) { return node.Create(4, 1); },
      [](Node& node) { return node.Create(5, 1); },
      [](Node& node) { return node.directories.Retire(2); },
      [](Node& node) { return node.directories.Remove(2); }};
  return kSteps;
}

void CreateDataDirectory(FileSystem& fs) {
  ASSERT_TRUE(fs.CreateDirectory("/d").ok());
  ASSERT_TRUE(fs.SyncDirectory("/").ok());
}

// Starts a node on the disk, checks that it has exactly the complete directories that it lists, and
// returns that list.
ShardsFile Restart(const DiskImage& image) {
  SimDisk disk(image);
  Node node(disk);
  EXPECT_TRUE(node.directories.Recover().ok());
  const ShardsFile& file = node.directories.file();
  std::vector<std::string> held;
  for (const auto& [shard, entry] : file.shards) {
    if (!file.Holds(shard)) continue;
    held.push_back(std::to_string(shard));
    for (const char* name : {"/log", "/vote"})
      EXPECT_EQ(disk.Contents(node.directories.PathOf(shard) + name),
                DataOf(shard, entry.generation));
  }
  EXPECT_EQ(*disk.List("/d/shards"), held);
  return file;
}

// Takes all steps, and repeats those that fail. Then cuts the power at every operation. A node must
// find the list as it was before or after the interrupted step.
void RunAndCutPower(SimDisk& disk, FileSystem& fs) {
  Node node(fs);
  std::vector<std::uint64_t> ends = {disk.Mark()};
  std::vector<ShardsFile> files = {node.directories.file()};
  for (const auto& step : Steps()) {
    ASSERT_TRUE(step(node).ok() || step(node).ok());
    ends.push_back(disk.Mark());
    files.push_back(node.directories.file());
  }
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t position = ends.front(); position <= ends.back(); ++position) {
    history.AdvanceTo(position);
    const auto done =
        static_cast<std::size_t>(std::ranges::upper_bound(ends, position) - ends.begin() - 1);
    for (const NameFate names : {NameFate::kLost, NameFate::kKept, NameFate::kSubset}) {
      const CutPolicy policy{DataFate::kSectors, names};
      SCOPED_TRACE(fmt::format("cut {} at event {}", policy.ToString(), position));
      const ShardsFile found = Restart(history.Cut(policy, position));
      ASSERT_TRUE(found == files[done] || (position != ends[done] && found == files[done + 1]));
    }
  }
}

TEST(ReplicaDirectoriesTest, EveryStepSurvivesAPowerCutAtEveryOperation) {
  SimDisk disk;
  CreateDataDirectory(disk);
  RunAndCutPower(disk, disk);
}

TEST(ReplicaDirectoriesTest, AFailedChangeCanBeRepeatedAndStillSurvivesPowerCuts) {
  for (std::uint64_t skip = 0; !HasFailure(); ++skip) {
    SCOPED_TRACE(fmt::format("change {} fails", skip));
    SimDisk disk;
    CreateDataDirectory(disk);
    FaultFileSystem faults(disk);
    using enum FileOp;
    faults.Inject(
        {.ops = {kWrite, kSync, kAllocate, kCreateDirectory, kSyncDirectory, kRename, kRemove},
         .skip = skip,
         .times = 1,
         .code = Code::kNoSpace});
    RunAndCutPower(disk, faults);
    if (faults.FaultCount() == 0) break;
  }
}

class ListedReplicasTest : public ::testing::Test {
 protected:
  void SetUp() override {
    CreateDataDirectory(disk_);
    Node node(disk_);
    ASSERT_TRUE(node.directories.Recover().ok());
    ASSERT_TRUE(node.Create(2, 3).ok());
    ASSERT_TRUE(node.Create(3, 1).ok());
    ASSERT_TRUE(node.directories.PrepareToOpen(2).ok() && node.directories.PrepareToOpen(3).ok());
  }
  void TearDown() override { DisarmFailpoints(); }

  SimDisk disk_;
};

TEST_F(ListedReplicasTest, AMissingOrEmptyDirectoryStaysHeldAndWorksWhenItReturns) {
  ASSERT_TRUE(disk_.Rename("/d/shards", "/d/volume").ok());
  ASSERT_TRUE(disk_.CreateDirectory("/d/shards/3").ok());
  Node without(disk_);
  ASSERT_TRUE(without.directories.Recover().ok());
  for (const ShardNumber shard : {2u, 3u})
    EXPECT_THAT(without.directories.PrepareToOpen(shard).ToString(), HasSubstr("is missing"));
  EXPECT_FALSE(without.directories.MayCreate(2, 3));
  EXPECT_TRUE(without.directories.MayCreate(2, 4));
  ASSERT_TRUE(RemoveTree(disk_, "/d/shards").ok() && disk_.Rename("/d/volume", "/d/shards").ok());
  Node again(disk_);
  ASSERT_TRUE(again.directories.Recover().ok());
  EXPECT_TRUE(again.directories.file().Holds(2) && again.directories.PrepareToOpen(2).ok());
  EXPECT_EQ(disk_.Contents("/d/shards/2/log"), DataOf(2, 3));
  ASSERT_TRUE(again.directories.Retire(4).ok());
  EXPECT_FALSE(again.directories.MayCreate(2, 4));
}

// An older release lists a missing replica as deleted, without any notice.
TEST_F(ListedReplicasTest, ADirectoryThatTheNodeHasNotGivenUpIsSetAside) {
  ShardsFile file = Node(disk_).directories.file();
  file.shards[2].state = ShardsFile::State::kDeleted;
  file.shards.erase(3);
  ASSERT_TRUE(WriteShardsFile(disk_, "/d", file).ok());
  ASSERT_TRUE(disk_.CreateDirectory("/d/shards/2.old-1").ok());
  ASSERT_TRUE(disk_.CreateDirectory("/d/shards/lost+found").ok());
  Node node(disk_);
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(node.directories.Recover().ok());
    EXPECT_THAT(node.directories.TakeSetAside(),
                ElementsAre("/d/shards/2.old-1", "/d/shards/2.old-2", "/d/shards/3.old-1"));
    EXPECT_THAT(node.directories.TakeSetAside(), IsEmpty());
  }
  EXPECT_THAT(*disk_.List("/d/shards"), ElementsAre("2.old-1", "2.old-2", "3.old-1", "lost+found"));
  EXPECT_EQ(disk_.Contents("/d/shards/2.old-2/log"), DataOf(2, 3));
}

TEST_F(ListedReplicasTest, ADirectoryThatReturnsToARunningNodeIsSetAside) {
  ASSERT_TRUE(disk_.WriteFileSynced("/d/shards/3.unused", "").ok());
  ASSERT_TRUE(disk_.Rename("/d/shards", "/d/volume").ok());
  Node node(disk_);
  ASSERT_TRUE(node.directories.Recover().ok());
  ASSERT_FALSE(node.directories.PrepareToOpen(2).ok() || node.directories.PrepareToOpen(3).ok());
  ASSERT_TRUE(RemoveTree(disk_, "/d/shards").ok() && disk_.Rename("/d/volume", "/d/shards").ok());
  ASSERT_TRUE(node.directories.MarkDeleted(2).ok() && node.directories.Retire(3).ok());
  EXPECT_FALSE(disk_.Has("/d/shards/2.unused"));
  ASSERT_TRUE(node.directories.Remove(2).ok() && node.directories.Remove(3).ok());
  EXPECT_THAT(*disk_.List("/d/shards"), ElementsAre("2.old-1", "3.old-1"));
  // The next generation is removed as usual.
  ASSERT_TRUE(node.Create(2, 4).ok() && node.directories.MarkDeleted(2).ok());
  ASSERT_TRUE(node.directories.Remove(2).ok());
  EXPECT_THAT(*disk_.List("/d/shards"), ElementsAre("2.old-1", "3.old-1"));
}

TEST_F(ListedReplicasTest, ARemovedDirectoryDoesNotOutliveItsMarker) {
  for (const bool syncs : {true, false}) {
    const ShardNumber shard = syncs ? 2 : 3;
    Node node(disk_);
    ASSERT_TRUE(node.directories.MarkDeleted(shard).ok());
    if (!syncs) {
      ASSERT_TRUE(ArmFailpoints("shards_remove_sync=skip").ok());
    }
    ASSERT_TRUE(node.directories.Remove(shard).ok());
    disk_.CutPower({}, 1);
    EXPECT_EQ(*disk_.Exists(node.directories.PathOf(shard)), !syncs);
  }
}

TEST_F(ListedReplicasTest, ALostDamagedOrForeignListRemovesNoReplica) {
  EXPECT_THAT(LoadShardsFile(disk_, "/d", kNode + 1).error().message(),
              HasSubstr("belongs to node 00000000000000a1"));
  disk_.SetContents("/d/SHARDS", "damaged");
  EXPECT_THAT(LoadShardsFile(disk_, "/d", kNode).error().message(),
              HasSubstr("beach cluster rejoin /d"));
  ASSERT_TRUE(disk_.RemoveFile("/d/SHARDS").ok());
  EXPECT_THAT(Node(disk_).directories.Recover().error().message(), HasSubstr("SHARDS is missing"));
  EXPECT_THAT(*disk_.List("/d/shards"), ElementsAre("2", "3"));
}

TEST_F(ListedReplicasTest, ADeclinedDirectoryIsRemovedAndNotListed) {
  Node node(disk_);
  ASSERT_TRUE(node.directories.Recover().ok());
  EXPECT_FALSE(*node.directories.Create(4, 1, [this](const std::string& path) -> Result<bool> {
    RETURN_IF_ERROR(disk_.CreateDirectory(path));
    return false;
  }));
  EXPECT_THAT(*disk_.List("/d/shards"), ElementsAre("2", "3"));
  EXPECT_TRUE(node.directories.MayCreate(4, 1));
}

TEST_F(ListedReplicasTest, AStartMakesTheListOfACrashedProcessDurable) {
  for (const bool syncs : {false, true}) {
    ASSERT_TRUE(ArmFailpoints("member_directory_sync=skip").ok());
    ASSERT_TRUE(Node(disk_).directories.Retire(1).ok());
    DisarmFailpoints();
    if (!syncs) {
      ASSERT_TRUE(ArmFailpoints("shards_recover_sync=skip").ok());
    }
    ASSERT_TRUE(Node(disk_).directories.Recover().ok());
    DisarmFailpoints();
    disk_.CutPower({}, 1);
    EXPECT_EQ(Node(disk_).directories.file().IsRetired(1), syncs);
  }
}

}  // namespace
}  // namespace beachdb::sharding::replica_directories_test
