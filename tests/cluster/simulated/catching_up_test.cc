// Checks that a member that is behind catches up with little traffic, and that one that cannot does
// not make the logs grow.
#include <cstdint>
#include <string>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

// Overwrites one key `count` times with 100 kB.
void Overwrite(SimCluster& sim, int i, int count) {
  RespClient client = sim.Connect(i);
  for (int n = 0; n < count; ++n)
    ASSERT_EQ(client.AskWords({"SET", "busy", std::string(100'000, 'x')}), "OK");
}

CLUSTER_TEST(CatchingUpTest, AFollowerOnASlowLinkReceivesEachEntryOnce) {
  settings.raft_log_size = 64u << 20;
  settings.write_buffer = 2u << 20;
  Form(3);
  Stop(2);
  Overwrite(*this, 0, 300);
  SimLan::Host& leader = machine(0).network();
  SimLan::Host& follower = machine(2).network();
  lan.Shape(leader, follower, {.bytes_per_second = 5'000'000});
  const std::uint64_t before = lan.BytesSent(leader, follower);
  Start(2);
  AwaitVoters(3);
  EXPECT_THAT(lan.BytesSent(leader, follower) - before,
              testing::AllOf(testing::Gt(30'000'000u), testing::Lt(31'500'000u)));
}

CLUSTER_TEST(CatchingUpTest, ANewNodeNeedsOneSnapshotHoweverMuchIsWrittenMeanwhile) {
  settings.snapshot_rate = 64u << 10;
  Form(1);
  WriteBeyondTheLog(*this, "key");
  const int late = AddNode();
  lan.Shape(machine(0).network(), machine(late).network(), {.bytes_per_second = 500'000});
  Start(late);
  WaitUntil("the node fetches a snapshot", [&] { return IsFetching(*this, late); });
  Overwrite(*this, 0, 60);  // The link needs 12 s for this, and the log's limit is 512 KiB.
  AwaitVoters(2);
  EXPECT_EQ(StatusOf(late).counters.snapshots_installed, 1u);
}

CLUSTER_TEST(CatchingUpTest, AFetchThatAlwaysFailsHoldsNeitherTheLogNorOldData) {
  Form(3);
  Pass(5000);  // The snapshots with which the followers have joined hold the log for this long.
  for (const char* prefix : {"a", "b", "c", "d", "e", "f", "g", "h"})
    WriteBeyondTheLog(*this, prefix);
  const int small = AddNode();
  machine(small).faults().LimitSpace(1'000'000);
  Start(small);
  WaitUntil("the fetch has failed", [&] {
    return Ask(small, "BEACH.CLUSTER STATUS").find("failed to fetch") != std::string::npos;
  });
  Overwrite(*this, 0, 30);
  for (int i = 0; i < 3; ++i) {
    WaitUntil(
        "the log is short", [&] { return StatusOf(i).log_bytes < 8 * settings.raft_log_size; },
        3 * kSecond);
  }
  EXPECT_EQ(Ask(0, "FLUSHALL\nBEACH.COMPACT"), "OK, OK");
  AwaitVoters(4, 10 * kSecond);
}

CLUSTER_TEST(CatchingUpTest, AFetchThatFailsWhileItWritesDoesNotHoldTheLog) {
  Form(3);
  Pass(5000);  // The snapshots with which the followers have joined hold the log for this long.
  WriteBeyondTheLog(*this, "key");
  const int late = AddNode();
  machine(late).faults().Inject({.ops = {FileOp::kWrite}, .name = ".sst"});
  Start(late);
  WaitUntil("the fetch has failed", [&] {
    return Ask(late, "BEACH.CLUSTER STATUS").find("failed to fetch") != std::string::npos;
  });
  Overwrite(*this, 0, 30);
  for (int i = 0; i < 3; ++i) {
    WaitUntil(
        "the log is short", [&] { return StatusOf(i).log_bytes < 8 * settings.raft_log_size; },
        5 * kSecond);
  }
  machine(late).faults().Heal();
  AwaitVoters(4, 10 * kSecond);
}

CLUSTER_TEST(CatchingUpTest, ALeaderWhoseSnapshotIsRejectedFindsItsDamageAndHandsOver) {
  Form(3);
  WriteBeyondTheLog(*this, "key");
  EXPECT_EQ(Ask(0, "BEACH.FLUSH\nBEACH.COMPACT"), "OK, OK");
  DamageTables(*this, 0);
  const int late = AddNode();
  Start(late);
  WaitUntil("the new node is a voter", [&] { return StatusOf(late).role == Role::kFollower; });
  EXPECT_NE(Leader(), 0);
  EXPECT_FALSE(ServiceOf(0).ready());
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER STATUS"), HasSubstr("has a damaged file. Stop it"));
}

}  // namespace
}  // namespace beachdb::cluster_test
