// Checks that the nodes of a cluster agree on the options of job queues.
#include <string>

#include "raft_store/offline.h"
#include "tests/cluster/simulated/job_steps.h"
#include "tests/cluster/simulated/option_steps.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(JobOptionsTest, StoredValuesSurviveAFailoverARestartAndAReload) {
  settings.job_queues = "rq";
  Form(3);
  EXPECT_EQ(
      Ask(1, "CONFIG SET job-queues key:q job-queues-hold 1m job-queues-trust-close no\nFLUSHALL"),
      "OK, OK");
  Crash(0);
  const int leader = LeaderOtherThan(0);
  ExpectConfirmedPop(*this, Connect(Follower()), "q", leader);
  for (int i = 1; i < 3; ++i) CutPower(i);
  for (int i = 0; i < 3; ++i) Start(i);
  for (int i = 0; i < 3; ++i) {
    AwaitJobQueues(*this, i, "key:q");
    ReloadFlags(*this, i, {{"job-queues", "rq"}});
    EXPECT_EQ(Ask(i, "CONFIG GET job-queues*"),
              R"(["job-queues" "key:q" "job-queues-hold" "1m" "job-queues-trust-close" "no"])");
    EXPECT_EQ(ShardOf(i).job_options.Get()->hold_seconds, 60u);
    EXPECT_FALSE(ShardOf(i).job_options.Get()->trusts_close);
  }
  EXPECT_EQ(Ask(2, R"(CONFIG SET job-queues "")"), "OK");
  for (int i = 0; i < 3; ++i) AwaitJobQueues(*this, i, "");
}

CLUSTER_TEST(JobOptionsTest, ALeaderWithoutTheFlagsKeepsTheirFeatures) {
  const service::OptionMap flags = {
      {"job-queues", "key:q"}, {"notify-keyspace-events", "xE"}, {"stream-idmp-duration", "500"}};
  for (int i = 0; i < 3; ++i) SetFlags(*this, AddNode(), flags);
  Form(3);
  Pass(500);
  SetFlags(*this, 1, {});
  Restart(1);
  AwaitVoters(3);
  TransferTo(*this, 1);
  for (const auto& [name, value] : flags) ExpectOption(*this, name, value);
  ExpectConfirmedPop(*this, Connect(Follower()), "q", 1);
  EXPECT_THAT(Ask(0, "XADD s IDMP p 1 * f v\nXINFO STREAM s"), HasSubstr(R"("idmp-duration" 500)"));
  EXPECT_THAT(node(1).logged, HasSubstr("job-queues is 'key:q' (the flag is not set)"));
}

CLUSTER_TEST(JobOptionsTest, BeforeVersion4ANodeReadsTheOptionsOfStreamsWithoutItsLeader) {
  settings.stream_idmp_maxsize = 7;
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  for (const int i : {0, 1}) Crash(i);
  EXPECT_EQ(Ask(2, "CONFIG GET STREAM-IDMP-MAXSIZE"), R"(["stream-idmp-maxsize" "7"])");
  for (const int i : {0, 1}) Start(i);
}

CLUSTER_TEST(JobOptionsTest, BeforeVersion4ANodeSetsItsOwnOptionsOfStreams) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  const int leader = Leader(), follower = Follower();
  EXPECT_EQ(Ask(follower, "CONFIG SET stream-idmp-maxsize 9 slow-request 1s"), "OK");
  EXPECT_EQ(Ask(leader, "CONFIG SET stream-idmp-maxsize 7"), "OK");
  Pass(1500);
  EXPECT_EQ(Ask(follower, "CONFIG GET stream-idmp-maxsize"), R"(["stream-idmp-maxsize" "9"])");
  EXPECT_THAT(Ask(leader, "XADD s IDMP p 1 * f v\nXINFO STREAM s"),
              HasSubstr(R"("idmp-maxsize" 7)"));
}

// Release 0.5.0 does not know that value, so its nodes would keep the previous one.
CLUSTER_TEST(JobOptionsTest, BeforeVersion4OnlyTheFlagTurnsReceiptsOff) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  EXPECT_THAT(Ask(0, "CONFIG SET job-queues off"), HasSubstr("needs cluster version 4"));
  EXPECT_EQ(Ask(0, "CONFIG GET job-queues"), R"(["job-queues" ""])");
  for (int i = 0; i < 3; ++i) {
    node(i).version = cluster::kProtocolVersion;
    SetFlags(*this, i, {{"job-queues", "off"}});
    Restart(i);
    AwaitVoters(3);
  }
  for (int i = 0; i < 3; ++i) AwaitJobQueues(*this, i, "off");
}

CLUSTER_TEST(JobOptionsTest, ASnapshotBringsTheStoredValues) {
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  EXPECT_EQ(Ask(Leader(), "CONFIG SET job-queues rq"), "OK");
  WriteBeyondTheLog(*this, "more");
  Start(behind);
  AwaitJobQueues(*this, behind, "rq");
}

CLUSTER_TEST(JobOptionsTest, ARefusedOrLostChangeLeavesNoValue) {
  Form(3);
  EXPECT_THAT(Ask(1, "CONFIG SET job-queues rq deadline 1m"),
              HasSubstr("set deadline with a command of its own"));
  EXPECT_THAT(Ask(1, "CONFIG SET job-queues rq job-queues-hold 0"), HasSubstr("expected"));
  Isolate(0);
  EXPECT_THAT(Ask(0, "CONFIG SET job-queues huey"), StartsWith("-"));
  LeaderOtherThan(0);
  Heal();
  AwaitVoters(3);
  for (int i = 0; i < 3; ++i) AwaitJobQueues(*this, i, "");
}

CLUSTER_TEST(JobOptionsTest, AServerThatHasLeftItsClusterKeepsItsValues) {
  Form(1);
  EXPECT_EQ(Ask(0, "CONFIG SET job-queues rq"), "OK");
  Stop(0);
  Options options;
  options.environment = &machine(0);
  ASSERT_TRUE(cluster::Leave("/db", options).ok());
  node(0).settings.cluster = service::kClusterOff;
  Start(0);
  EXPECT_EQ(Ask(0, "CONFIG GET job-queues"), R"(["job-queues" "rq"])");
}

}  // namespace
}  // namespace beachdb::cluster_test
