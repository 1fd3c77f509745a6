// raft_log_model_test.cc cuts the power at every point. These tests cover the other faults.
#include "raft_store/node_log.h"

#include <array>
#include <memory>
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "raft_store/log_replay.h"
#include "raft_store/raft_files.h"
#include "raft_store/raft_log.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster::node_log_test {
namespace {

using ::testing::HasSubstr;

class NodeLogTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* folder : {"/shards", "/shards/2", "/shards/3"})
      ASSERT_TRUE(disk_.CreateDirectory(folder).ok());
    node_log_.Commit();
    for (const std::uint32_t replica : {0, 1}) {
      ASSERT_EQ(Open(replica), "ok");
      logs_[replica]->UseNodeLog(node_log_, [] {});
      ASSERT_FALSE(Write(replica)) << "The file must first name the node log.";
    }
  }

  std::string Open(std::uint32_t replica) {
    auto log = RaftLog::Open(world_, "/shards/" + std::to_string(2 + replica) + "/raft",
                             {7, 2 + replica}, {.file_bytes = 64u << 10});
    if (!log.ok()) return log.error().message();
    logs_[replica] = *std::move(log);
    return "ok";
  }
  void Begin(std::uint32_t replica) {
    RaftLog& log = *logs_[replica];
    log.Append({log.last_index() + 1, 1, EntryKind::kData, payload_}, 0);
    EXPECT_TRUE(log.BeginSync().ok());
  }
  // Returns whether the node log has made the entry durable.
  bool Write(std::uint32_t replica) {
    Begin(replica);
    node_log_.Commit();
    const bool is_shared = logs_[replica]->is_durable_in_node_log();
    EXPECT_TRUE(logs_[replica]->Sync().ok());
    return is_shared;
  }
  void Crash() {
    faults_.Freeze();
    logs_ = {};
    faults_.Heal();
  }

  const Payload payload_ = std::make_shared<const std::string>(200, 'x');
  SimDisk disk_;
  FaultFileSystem faults_{disk_};
  TestWorld world_{faults_};
  std::string warnings_;
  NodeLog node_log_{world_,
                    Logger([this](LogLevel, std::string_view line) { warnings_ += line; }),
                    {"/shards", 7, 2048, [] {}}};
  const std::string path_ = NodeLogPath("/shards", node_log_.id());
  std::array<std::unique_ptr<RaftLog>, 2> logs_;
};

TEST_F(NodeLogTest, OneCommitRestoresTheWritesOfAllReplicas) {
  const std::array files{RaftFilePath("/shards/2/raft", 1), RaftFilePath("/shards/3/raft", 1)};
  const std::array before{disk_.Contents(files[0]), disk_.Contents(files[1])};
  Begin(0);
  Begin(1);
  EXPECT_TRUE(logs_[0]->awaits_node_log() && logs_[1]->awaits_node_log());
  node_log_.Commit();
  faults_.Freeze();
  EXPECT_TRUE(logs_[0]->Sync().ok() && logs_[1]->Sync().ok());
  Crash();
  for (const std::uint32_t replica : {0, 1}) {
    disk_.SetContents(files[replica], before[replica]);
    ASSERT_EQ(Open(replica), "ok");
    EXPECT_EQ(logs_[replica]->last_index(), 2);
  }
}

TEST_F(NodeLogTest, AReplicaThatLacksAWriteIsRefusedWhileItsCopyIsAbsent) {
  logs_[0]->StateEnds();
  const std::string file = RaftFilePath("/shards/2/raft", 1);
  const std::string before = disk_.Contents(file);
  ASSERT_TRUE(Write(0));
  for (int i = 0; i < 10; ++i) Write(1);
  Crash();
  ASSERT_EQ(ListRaftFiles(disk_, path_)->size(), 3u);
  // Without the newest file, nothing says which writes the replica lacks.
  for (const std::string& absent : {path_, RaftFilePath(path_, 1), RaftFilePath(path_, 3)}) {
    disk_.SetContents(file, before);
    ASSERT_TRUE(disk_.Rename(absent, absent + ".away").ok());
    EXPECT_THAT(Open(0), HasSubstr("needs the node log " + path_)) << absent;
    ASSERT_TRUE(disk_.Rename(absent + ".away", absent).ok());
  }
  EXPECT_EQ(Open(0), "ok");
}

// After a kill, the replicas' own files are complete. After a power cut, they have only what was
// synced. Replica 0 has been idle since its write, and the last round of the node log is replica
// 1's.
TEST_F(NodeLogTest, DamageCondemnsOnlyTheReplicasThatMayLackAWrite) {
  logs_[0]->StateEnds();
  const std::array files{RaftFilePath("/shards/2/raft", 1), RaftFilePath("/shards/3/raft", 1)};
  const std::array synced{disk_.Contents(files[0]), disk_.Contents(files[1])};
  for (const std::uint32_t replica : {1, 0, 1, 1, 1}) ASSERT_TRUE(Write(replica));
  Crash();
  const std::array written{disk_.Contents(files[0]), disk_.Contents(files[1])};
  int refusals = 0;
  const std::vector<std::uint64_t> numbers = *ListRaftFiles(disk_, path_);
  for (const std::uint64_t number : numbers) {
    const std::string damaged = RaftFilePath(path_, number);
    const std::string good = disk_.Contents(damaged);
    for (std::size_t offset = 0; offset < good.size(); offset += 3) {
      SCOPED_TRACE(damaged + " at " + std::to_string(offset));
      std::string bytes = good;
      bytes[offset] = static_cast<char>(bytes[offset] ^ (1 << offset % 8));
      disk_.SetContents(damaged, bytes);
      for (const std::uint32_t replica : {0, 1}) {
        disk_.SetContents(files[replica], written[replica]);
        ASSERT_EQ(Open(replica), "ok");
        EXPECT_EQ(logs_[replica]->last_index(), replica == 0 ? 2 : 5);
        Crash();

        disk_.SetContents(files[replica], synced[replica]);
        if (const std::string error = Open(replica); error != "ok") {
          ++refusals;
          EXPECT_THAT(error, HasSubstr(damaged));
          EXPECT_THAT(error, HasSubstr("rejoin / --shard " + std::to_string(2 + replica) + "`"));
          continue;
        }
        // Only the last round can pass for a torn write.
        EXPECT_GE(logs_[replica]->last_index(), replica == 0 ? 2 : 4);
        Crash();
      }
    }
    disk_.SetContents(damaged, good);
  }
  EXPECT_GT(refusals, 0);
}

TEST_F(NodeLogTest, FileEndsAreListedOnlyOnceTheClusterVersionAllowsIt) {
  ASSERT_TRUE(Write(0));
  EXPECT_EQ(ReplayRaftLog(disk_, path_, {7, kNodeLogGroup})->outline.last().index, 1u);
  logs_[0]->StateEnds();
  ASSERT_TRUE(Write(0));
  EXPECT_EQ(ReplayRaftLog(disk_, path_, {7, kNodeLogGroup})->outline.last().index, 3u);
}

TEST_F(NodeLogTest, ADamagedEndMarkHidesNoWriteOfTheNodeLog) {
  const std::string file = RaftFilePath("/shards/2/raft", 1);
  const std::string synced = disk_.Contents(file);
  ASSERT_TRUE(Write(0));
  for (std::size_t at = synced.size() - kRaftRecordHeaderSize; at < synced.size(); ++at) {
    Crash();
    std::string bytes = synced;
    bytes[at] ^= 1;
    disk_.SetContents(file, bytes);
    ASSERT_EQ(Open(0), "ok");
    EXPECT_EQ(logs_[0]->last_index(), 2) << at;
  }
}

TEST_F(NodeLogTest, ASettledReplicaNeedsNoNodeLogAfterAPowerCut) {
  ASSERT_TRUE(disk_.SyncDirectory("/").ok() && disk_.SyncDirectory("/shards").ok());
  ASSERT_TRUE(Write(0));
  ASSERT_TRUE(logs_[0]->Settle().ok());
  Crash();
  disk_.CutPower({}, 1);
  ASSERT_TRUE(RemoveOtherNodeLogs(disk_, "/shards", node_log_.id() + 1).ok());
  ASSERT_EQ(Open(0), "ok");
  EXPECT_EQ(logs_[0]->last_index(), 2);
}

TEST_F(NodeLogTest, AClosedReplicaNeedsNoNodeLog) {
  ASSERT_TRUE(Write(0));
  logs_ = {};
  ASSERT_TRUE(RemoveOtherNodeLogs(disk_, "/shards", node_log_.id() + 1).ok());
  EXPECT_FALSE(*disk_.Exists(path_));
  ASSERT_EQ(Open(0), "ok");
  EXPECT_EQ(logs_[0]->last_index(), 2);
}

TEST_F(NodeLogTest, AReplicaThatIsSetAsideKeepsItsNodeLog) {
  ASSERT_TRUE(Write(0));
  Crash();
  const std::string unneeded = NodeLogPath("/shards", node_log_.id() + 2);
  ASSERT_TRUE(disk_.CreateDirectory(unneeded).ok());
  ASSERT_TRUE(disk_.CreateDirectory("/shards/4.old-1").ok());
  ASSERT_TRUE(disk_.Rename("/shards/2", "/shards/2.old-1").ok());
  ASSERT_EQ(Open(1), "ok");
  ASSERT_TRUE(RemoveOtherNodeLogs(disk_, "/shards", node_log_.id() + 1).ok());
  EXPECT_FALSE(*disk_.Exists(unneeded));
  ASSERT_TRUE(disk_.Rename("/shards/2.old-1", "/shards/2").ok());
  ASSERT_EQ(Open(0), "ok");
  EXPECT_EQ(logs_[0]->last_index(), 2);
}

TEST_F(NodeLogTest, AStuckReplicaNeitherGrowsTheLogNorStopsAnother) {
  ASSERT_TRUE(Write(0));
  for (int i = 0; i < 100; ++i) Write(1);
  EXPECT_FALSE(Write(1));
  EXPECT_LE(disk_.List(path_)->size(), 5);
  ASSERT_TRUE(logs_[0]->is_file_overdue());
  ASSERT_TRUE(logs_[0]->SyncFile().ok());
  EXPECT_TRUE(Write(1) && Write(1));
  EXPECT_LE(disk_.List(path_)->size(), 3);
}

TEST_F(NodeLogTest, TheReplicasSyncTheirOwnFilesAfterAFailedSync) {
  ASSERT_TRUE(Write(1));
  Begin(0);
  faults_.Inject({.ops = {FileOp::kSync}});
  node_log_.Commit();
  faults_.Heal();
  EXPECT_FALSE(logs_[0]->awaits_node_log() || logs_[0]->is_durable_in_node_log());
  EXPECT_TRUE(logs_[0]->Sync().ok());
  EXPECT_FALSE(Write(0));
  EXPECT_TRUE(logs_[1]->is_file_overdue());
  EXPECT_THAT(warnings_, HasSubstr("until the node restarts"));

  ASSERT_TRUE(logs_[0]->MarkDurable().ok());
  Crash();
  ASSERT_TRUE(RemoveOtherNodeLogs(disk_, "/shards", node_log_.id() + 1).ok());
  EXPECT_EQ(Open(0), "ok") << "The file no longer names the node log.";
}

}  // namespace
}  // namespace beachdb::cluster::node_log_test
