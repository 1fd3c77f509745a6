// Tests the archive of a cluster.
#include <cstdint>
#include <string>

#include "tests/cluster/archive/archive_sim.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

void AwaitShortLogs(ArchiveSim& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    sim.WaitUntil("the archived entries are dropped",
                  [&] { return sim.StatusOf(i).log_bytes < 4 * sim.settings.raft_log_size; });
  }
}

ARCHIVE_TEST(ClusterArchiveTest, FailoversLeaveNoGap) {
  settings.archive_base_interval = 4 * kSecond;
  StartCluster();
  for (int round = 0; round < 3; ++round) {
    WriteSteps(Follower(), 15);
    const int leader = Leader();
    if (round == 0) Crash(leader);
    if (round == 1) CutPower(leader);
    if (round == 2) Isolate(leader);
    WriteSteps(LeaderOtherThan(leader), 15);
    round == 2 ? Heal() : Start(leader);
    AwaitVoters(3);
  }
  Pass(2000);
  EXPECT_EQ(RestoredSteps(), last_step());
  ExpectOneTimeline(1);
  EXPECT_THAT(
      Ask(Leader(), "BEACH.CLUSTER STATUS"),
      testing::AllOf(StartsWith("\"Healthy"), HasSubstr("\narchive: sim://bucket, timeline " +
                                                        cluster::IdText(StatusOf(0).cluster))));
}

ARCHIVE_TEST(ClusterArchiveTest, ARequestedBaseOutlastsAChangeOfTheLeader) {
  store_faults.latency_nanos = 200 * kMillisecond;
  StartCluster();
  for (const int later_steps : {0, 30}) {
    const int leader = Leader(), next = Follower();
    const std::size_t bases = Survey().front().bases.size();
    WriteSteps(leader, 3);
    ASSERT_EQ(Ask(leader, "BEACH.ARCHIVE BASE"), "OK");
    Ask(leader, "BEACH.CLUSTER TRANSFER " + PeerAddress(next));
    ASSERT_EQ(LeaderOtherThan(leader), next);
    ASSERT_EQ(Survey().front().bases.size(), bases);
    WriteSteps(next, later_steps);
    Pass(30'000);
    EXPECT_EQ(Survey().front().bases.size(), bases + 1);
  }
  ExpectOneTimeline(1);
}

ARCHIVE_TEST(ClusterArchiveTest, NodesThatGotSnapshotsContinueTheArchive) {
  settings.archive_base_interval = 5 * kSecond;
  blob_bytes = 20'000;
  StartCluster();
  const int behind = Follower();
  const std::uint64_t last_index = StatusOf(behind).log_last_index;
  Isolate(behind);
  WriteSteps(Leader(), 30);
  WaitUntil("the leader has dropped the start of its log",
            [&] { return StatusOf(Leader()).log_first_index > last_index + 8; });
  const std::uint64_t installed = StatusOf(behind).counters.snapshots_installed;
  Heal();
  AwaitVoters(3);
  EXPECT_GT(StatusOf(behind).counters.snapshots_installed, installed);
  TransferTo(*this, behind);
  WriteSteps(behind, 20);

  const int wiped = Follower();
  Wipe(wiped);
  node(wiped).settings.cluster = service::kClusterAuto;
  Start(wiped);
  WaitUntil(
      "the wiped node is a voter again", [&] { return StatusOf(wiped).role == Role::kFollower; },
      60 * kSecond);
  AwaitVoters(3);
  TransferTo(*this, wiped);
  const auto has_made_a_base = [&] {
    WriteSteps(wiped, 2);
    return ArchiveOf(wiped).bases > 0;
  };
  WaitUntil("the wiped node has made a base", has_made_a_base, 60 * kSecond);
  AwaitArchived(wiped);
  ExpectOneTimeline(1);
}

ARCHIVE_TEST(ClusterArchiveTest, RestartedNodesHoldTheirLogsDuringAnOutage) {
  blob_bytes = 20'000;
  StartCluster();
  bucket.SetOutage(StoreOutage::kHangs);
  for (int i = 0; i < 3; ++i) {
    WriteSteps(Leader(), 15);
    const std::uint64_t began = NowMs();
    i == 1 ? CutPower(i) : Stop(i);
    EXPECT_LT(NowMs() - began, 6000u) << "the store has delayed a stop";
    Start(i);
    AwaitVoters(3);
  }
  Pass(1000);
  for (int i = 0; i < 3; ++i) EXPECT_GT(StatusOf(i).log_bytes, 45 * blob_bytes) << "node " << i;

  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(Leader());
  ExpectOneTimeline(1);
  AwaitShortLogs(*this);
}

ARCHIVE_TEST(ClusterArchiveTest, AnOutageBeyondTheBufferLeavesAGapAndThenABase) {
  settings.archive_buffer = 2u << 20;
  blob_bytes = 60'000;
  StartCluster();
  bucket.SetOutage(StoreOutage::kRefuses);
  WriteSteps(Leader(), 70);
  for (int i = 0; i < 3; ++i) EXPECT_LT(StatusOf(i).log_bytes, 2'400'000u) << "node " << i;
  EXPECT_THAT(Ask(Leader(), "BEACH.CLUSTER STATUS JSON"),
              testing::AllOf(HasSubstr(R"("healthy":true)"),
                             HasSubstr(R"("problem":"the archive cannot store new writes)")));

  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(Leader());
  ExpectOneTimeline(2);
}

ARCHIVE_TEST(ClusterArchiveTest, AnAbsentStoreDoesNotFillTheDisks) {
  blob_bytes = 100'000;
  StartCluster();
  for (int i = 0; i < 3; ++i) machine(i).faults().LimitSpace(10u << 20);
  bucket.SetOutage(StoreOutage::kHangs);
  WriteSteps(Leader(), 110);
  for (int i = 0; i < 3; ++i) EXPECT_LT(StatusOf(i).log_bytes, 3u << 20) << "node " << i;
}

ARCHIVE_TEST(ClusterArchiveTest, AFollowerTakesOverFromALeaderWithoutTheStore) {
  StartCluster();
  const int leader = Leader();
  without_store.insert(leader);
  WriteSteps(leader, 20);
  Pass(25'000);
  EXPECT_EQ(RestoredSteps(), last_step());
  without_store.clear();
  AwaitArchived(leader);
  ExpectOneTimeline(1);
}

ARCHIVE_TEST(ClusterArchiveTest, WritesKeepTheSystemTimeOfTheirCommit) {
  StartCluster();
  bucket.SetOutage(StoreOutage::kRefuses);
  WriteSteps(Leader(), 20);
  // The steps have TTLs, so the cluster's time does not follow the system clocks at once.
  for (int i = 0; i < 3; ++i) machine(i).SetClockError(40'000);
  Pass(200);
  WriteSteps(Leader(), 20);
  bucket.SetOutage(StoreOutage::kNone);
  AwaitArchived(Leader());
  ExpectOneTimeline(1);
}

ARCHIVE_TEST(ClusterArchiveTest, AFastClockOfTheLeaderPrunesNothing) {
  settings.archive_base_interval = 2 * kSecond;
  StartCluster();
  WriteSteps(Leader(), 50);
  const Ack early = acks.front();
  const std::uint64_t early_ms = (early.acked_ms + acks[1].sent_ms) / 2;
  const int fast = Leader();
  machine(fast).SetClockError(8 * 86'400'000);
  WriteSteps(fast, 50);
  Restart(fast);
  AwaitVoters(3);
  TransferTo(*this, fast);
  WriteSteps(fast, 50);
  machine(fast).SetClockError(0);
  WriteSteps(fast, 30);
  EXPECT_EQ(Survey().at(0).bases.front().number, 1u);
  EXPECT_EQ(RestoredSteps({.time_ms = early_ms}), early.number);
}

ARCHIVE_TEST(ClusterArchiveTest, StoppingAllNodesAtOnceUploadsTheLastWrites) {
  settings.archive_interval = 3600 * kSecond;
  StartCluster();
  WriteSteps(Follower(), 20);
  for (int i = 0; i < 3; ++i) node(i).must_end = true;
  for (int i = 0; i < 3; ++i) AwaitEnd(i);
  EXPECT_EQ(RestoredSteps(), last_step());
}

ARCHIVE_TEST(ClusterArchiveTest, ALostClusterRefusesToFormEmptyAndIsRestored) {
  StartCluster();
  WriteSteps(Leader(), 10);
  Pass(2000);
  const auto wipe_all = [this] {
    for (int i = 0; i < 3; ++i) {
      Wipe(i);
      machine(i).Boot();
      node(i).settings.cluster = service::kClusterAuto;
    }
    ForgetHistory();
  };
  wipe_all();
  for (int i = 0; i < 3; ++i) {
    node(i).may_fail = true;
    Start(i);
  }
  std::string refusal;
  WaitUntil("a node refuses", [&] {
    for (int i = 0; i < 3; ++i) refusal += node(i).error ? node(i).error->message() : "";
    return !refusal.empty();
  });
  EXPECT_THAT(refusal, HasSubstr("beach backup restore sim://bucket"));

  wipe_all();
  ASSERT_EQ(RestoreTo(machine(1), {}).ToString(), "ok");
  Form(3);
  AwaitRestorable(Leader());
  WriteSteps(Leader(), 5);
  Pass(2000);
  EXPECT_EQ(Survey().size(), 2u);
  EXPECT_EQ(RestoredSteps(), 15u);
}

}  // namespace
}  // namespace beachdb::cluster_test
