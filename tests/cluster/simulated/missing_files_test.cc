// Checks that a node takes no missing file as proof that it is new, and destroys none that returns.
#include "tests/cluster/simulated/missing_files.h"

#include <cstdint>
#include <string>
#include <vector>

#include "raft_store/member_directory.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

std::vector<std::string> AllPathsBut(SimDisk& disk, const std::string& kept) {
  std::vector<std::string> paths = *disk.List("/db");
  std::erase(paths, kept);
  for (std::string& path : paths) path.insert(0, "/db/");
  return paths;
}

// Expects that the stopped node refuses two starts without `paths`, and then starts it with them.
void ExpectRefusalUntilReturn(SimCluster& sim, int i, const std::vector<std::string>& paths,
                              const std::string& text) {
  const AbsentFiles absent(sim.machine(i).disk(), paths);
  sim.node(i).may_fail = true;
  for (int start = 0; start < 2; ++start) {
    sim.Start(i);
    EXPECT_THAT(sim.node(i).error.value_or(Error(Code::kBusy, "it runs")).message(),
                HasSubstr(text));
    sim.Crash(i);
    sim.machine(i).Boot();
  }
  absent.Return();
  sim.node(i).may_fail = false;
  sim.Start(i);
}

CLUSTER_TEST(MissingFilesTest, AMemberThatHasKeptOnlyItsIdDoesNotVote) {
  Form(3);
  Crash(2);
  EXPECT_EQ(Ask(0, "SET a acknowledged"), "OK");
  Crash(0);
  Crash(1);
  Start(2);
  ExpectRefusalUntilReturn(*this, 1, AllPathsBut(machine(1).disk(), "NODE"),
                           "/db/CURRENT is missing");
  WaitUntil("the write is served", [&] { return Ask(2, "GET a") == "\"acknowledged\""; });
}

CLUSTER_TEST(MissingFilesTest, ASnapshotSurvivesAStartWithoutItsName) {
  Form(3);
  Crash(1);
  ExpectRefusalUntilReturn(*this, 1, {"/db/ENGINE"}, "/db/ENGINE is missing");
  Crash(1);
  ExpectRefusalUntilReturn(*this, 1, AllPathsBut(machine(1).disk(), "ENGINE"), "/db/ENGINE shows");
  const std::string engine = ShardOf(1).db.path();
  Crash(1);
  ExpectRefusalUntilReturn(*this, 1, {engine}, engine + "/CURRENT is missing");
  ExpectEqualReplicas(*this, 3);
}

CLUSTER_TEST(MissingFilesTest, ASoleMemberDoesNotStartAgainWithoutItsLog) {
  Form(1);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  Crash(0);
  ExpectRefusalUntilReturn(*this, 0, {"/db/raft"}, "beach cluster recover");
  EXPECT_EQ(Ask(0, "GET a"), "\"1\"");
}

CLUSTER_TEST(MissingFilesTest, AMemberWithoutItsIdBecomesNeitherStandaloneNorANewMember) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  Crash(0);
  ExpectRefusalUntilReturn(*this, 0, {"/db/NODE", "/db/raft", "/db/LOCK"}, "database of a member");
  Crash(0);
  const AbsentFiles absent(machine(0).disk(), {"/db/NODE", "/db/LOCK"});
  node(0).settings.cluster = service::kClusterOff;
  node(0).may_fail = true;
  Start(0);
  ASSERT_TRUE(node(0).error.has_value());
  EXPECT_THAT(node(0).error->message(), HasSubstr("/db/NODE is missing"));
}

CLUSTER_TEST(MissingFilesTest, AStandaloneDatabaseIsNotCreatedBesideTheRestOfAnEarlierOne) {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  Stop(0);
  ExpectRefusalUntilReturn(*this, 0, AllPathsBut(machine(0).disk(), "EVENTS.log"),
                           "/db/CURRENT is missing");
  EXPECT_EQ(Ask(0, "GET a"), "\"1\"");
}

CLUSTER_TEST(MissingFilesTest, AStandaloneDatabaseThatReturnsToANewMemberIsSetAside) {
  Form(2);
  const int late = AddNode();
  node(late).settings.cluster = service::kClusterOff;
  Start(late);
  EXPECT_EQ(Ask(late, "SET standalone 1"), "OK");
  Crash(late);
  SimDisk& disk = machine(late).disk();
  const AbsentFiles absent(disk, AllPathsBut(disk, "LOCK"));
  node(late).settings.cluster = service::kClusterJoin;
  Start(late);
  AwaitVoters(3);
  Stop(late);
  absent.Return();
  Start(late);
  ExpectEqualReplicas(*this, 3);

  std::vector<std::string> names = *disk.List("/db");
  std::erase_if(names, [](const std::string& name) { return !name.starts_with("old-engine-"); });
  ASSERT_EQ(names.size(), 1u);
  Stop(late);
  node(late).settings.cluster = service::kClusterOff;
  node(late).settings.dir = "/db/" + names.front();
  Start(late);
  EXPECT_EQ(Ask(late, "GET standalone"), "\"1\"");
}

CLUSTER_TEST(MissingFilesTest, AStandaloneDatabaseWhoseKeysHaveExpiredJoins) {
  Form(2);
  const int late = AddNode();
  node(late).settings.cluster = service::kClusterOff;
  Start(late);
  EXPECT_EQ(Ask(late, "SET brief 1 PX 2000"), "OK");
  Stop(late);
  Pass(3000);
  node(late).settings.cluster = service::kClusterJoin;
  Start(late);
  AwaitVoters(3);
}

// An older release leaves such a directory if it ends while it joins.
CLUSTER_TEST(MissingFilesTest, WithAutoRejoinANodeThatHasOnlyAnUnknownIdJoinsAnew) {
  Form(2);
  const int late = AddNode();
  ASSERT_TRUE(machine(late).disk().CreateDirectory("/db").ok());
  ASSERT_TRUE(cluster::WriteNodeIdentity(machine(late).disk(), "/db",
                                         {.node = 7, .cluster = StatusOf(0).cluster})
                  .ok());
  node(late).settings.auto_rejoin = 1;
  Start(late);
  AwaitVoters(3);
  EXPECT_NE(StatusOf(late).self, 7u);
}

std::uint64_t RunMissingFilesSeed(std::uint64_t seed, EventCounts& counts) {
  SimCluster sim(seed);
  sim.Run([&] {
    sim.Form(3);
    MissingFilesFault fault(
        sim, {"a", "b"}, [] {}, counts);
    for (int round = 0; round < 3 && !testing::Test::HasFailure(); ++round) fault.RunRound();
    ExpectEqualReplicas(sim, 3);
  });
  return sim.trace();
}

TEST(MissingFilesCampaignTest, NothingIsLost) {
  RunMissingFilesCampaign("missing_files", SampleSize(16, 4), RunMissingFilesSeed);
}

TEST(MissingFilesCampaignTest, TheSameSeedGivesTheSameTrace) {
  EventCounts counts;
  EXPECT_EQ(RunMissingFilesSeed(7, counts), RunMissingFilesSeed(7, counts));
}

}  // namespace
}  // namespace beachdb::cluster_test
