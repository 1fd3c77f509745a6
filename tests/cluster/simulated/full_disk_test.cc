// Checks a cluster whose disks are full or nearly full. Workers can still drain its queues, and a
// node that needs a snapshot waits for space.
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "server_base/data_directory.h"
#include "service/write/low_space.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(FullDiskTest, EveryMemberAppliesRemovalsAndReceiptsWithoutItsReserve) {
  settings.job_queues = "q*";
  settings.job_queues_trust_close = 0;
  Form(3);
  EXPECT_EQ(Ask(0, "RPUSH q a b c d e\nHSET h a 1 b 2"), "5, 2");
  for (int i = 0; i < 3; ++i) machine(i).faults().LimitSpace(100'000);
  Pass(500);
  // The Raft logs still have room, but the engines cannot write a table.
  for (int i = 0; i < 3; ++i) {
    machine(i).faults().Inject(
        {.ops = {FileOp::kWrite, FileOp::kAllocate}, .name = ".sst", .code = Code::kNoSpace});
    EXPECT_THAT(Ask(i, "BEACH.FLUSH"), StartsWith("-"));
  }
  EXPECT_THAT(Ask(0, "SET a 1"), HasSubstr("TRYAGAIN no space"));
  EXPECT_EQ(Ask(1, "BLPOP q 0"), R"(["q" "a"])");
  EXPECT_THAT(Ask(0, "SET a 1"), HasSubstr("TRYAGAIN no space"));
  EXPECT_EQ(Ask(2, "RPOPLPUSH q to\nLREM q 0 c\nHDEL h a\nDEL to"), R"("e", 1, 1, 1)");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "LRANGE q 0 -1\nHLEN h"), R"(["b" "d"], 1)");
  Pass(25'000);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "LRANGE q 0 -1"), R"(["a" "b" "d"])");
  for (int i = 0; i < 3; ++i) machine(i).faults().Heal();
}

CLUSTER_TEST(FullDiskTest, NoReceiptOrMoveThatExceedsTheFreeSpaceEntersTheLog) {
  settings.job_queues = "q*";
  Form(1);
  const std::string job = RandomLetters(300'000, 1);
  EXPECT_EQ(Connect(0).AskWords({"RPUSH", "q", job, job}), "2");
  Pass(1000);
  machine(0).faults().LimitSpace(200'000);
  Pass(500);
  EXPECT_THAT(Ask(0, "RPOPLPUSH q to"), HasSubstr("TRYAGAIN no space"));
  EXPECT_TRUE(Ask(0, "LPOP q") == '"' + job + '"');
  EXPECT_EQ(ShardOf(0).service.jobs.omitted, 1u);
  EXPECT_EQ(Ask(0, "DEL q"), "1");
}

CLUSTER_TEST(FullDiskTest, JobsAreRefusedWhenTheMajorityHasLessThanTwiceTheMark) {
  settings.job_queues = "q*";
  Form(3);
  const auto fill = [&](int node) {
    machine(node).faults().LimitSpace(service::LowSpaceMark(settings) / 4 * 7);
    Pass(500);
  };
  fill(1);
  EXPECT_EQ(Ask(1, "RPUSH q a"), "1");
  fill(2);
  EXPECT_THAT(Ask(1, "RPUSH q b"), HasSubstr("kept for the workers"));
  EXPECT_EQ(Ask(1, "LPOP q\nHSET unacked a 1"), R"("a", 1)");
  machine(2).faults().Heal();
  Pass(500);
  EXPECT_EQ(Ask(1, "RPUSH q b"), "1");
}

CLUSTER_TEST(FullDiskTest, ANodeReportsAndKeepsASnapshotThatWaitsForSpace) {
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  machine(behind).faults().Inject(
      {.ops = {FileOp::kWrite, FileOp::kAllocate}, .name = "ENGINE", .code = Code::kNoSpace});
  const std::uint64_t sent = StatusOf(0).counters.snapshots_sent;
  Start(behind);
  Pass(12'000);  // The node tries three times.
  EXPECT_THAT(StatusOf(behind).problems, testing::Contains(HasSubstr("allocate ENGINE.new")));
  EXPECT_THAT(Ask(behind, "GET key0"), HasSubstr("disk"));
  machine(behind).faults().Heal();
  ExpectEqualReplicas(*this, 3);
  EXPECT_EQ(StatusOf(0).counters.snapshots_sent, sent + 1);
}

// Starts node `i`, which needs a snapshot. After `changes` changes to its disk, counted from the
// start of the fetch, another program takes all space that is or becomes free. Returns false if the
// node has installed the snapshot before that.
bool FillDiskDuringSnapshot(SimCluster& sim, int i, std::uint64_t changes) {
  FaultFileSystem& disk = sim.machine(i).faults();
  const std::size_t log_start = sim.node(i).logged.size();
  const auto is_installed = [&] {
    return sim.node(i).logged.find("installed a snapshot", log_start) != std::string::npos;
  };
  std::uint64_t seen = 0;
  disk.BeforeChanges([&](const FileCall& call) {
    if (seen > 0 || call.path.find(kFetchFolder) != std::string::npos) ++seen;
    if (seen > changes) disk.LimitSpace(0);
  });
  sim.Start(i);
  sim.WaitUntil("the disk is full", [&] { return seen > changes || is_installed(); });
  const bool is_full = seen > changes;
  sim.Pass(300);
  disk.BeforeChanges({});
  disk.Heal();
  return is_full;
}

TEST(FullDiskSweepTest, ANodeOutlastsADiskThatFillsAtAnyStepOfASnapshot) {
  for (const bool is_new : {false, true}) {
    std::uint64_t changes = 0;
    for (bool was_full = true; was_full && !HasFailure(); ++changes) {
      SimCluster sim(changes);
      sim.Run([&] {
        SCOPED_TRACE(fmt::format("changes and seed {}, new node: {}", changes, is_new));
        sim.Form(is_new ? 2 : 3);
        was_full = FillDiskDuringSnapshot(sim, is_new ? sim.AddNode() : LeaveAFollowerBehind(sim),
                                          changes);
        ExpectEqualReplicas(sim, 3);
      });
    }
    EXPECT_GT(changes, 20u) << "the sweep has missed the snapshot";
  }
}

}  // namespace
}  // namespace beachdb::cluster_test
