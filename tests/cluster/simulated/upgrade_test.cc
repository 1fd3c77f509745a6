// Checks the cluster version, with nodes that present themselves as older releases. `make
// check-upgrade` runs the real programs of a release.
#include <cstdint>
#include <string>

#include "raft_store/member_directory.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

using cluster::kOldestVersion;
using cluster::kProtocolVersion;

void FormOld(SimCluster& sim) {
  for (int i = 0; i < 3; ++i) sim.node(sim.AddNode()).version = kOldestVersion;
  sim.Form(3);
}

void Upgrade(SimCluster& sim, int i) {
  sim.Stop(i);
  sim.node(i).version = kProtocolVersion;
  sim.Start(i);
  sim.AwaitVoters(3);
}

std::uint32_t DirectoryVersion(SimCluster& sim, int i) {
  return (*cluster::ReadNodeIdentity(sim.machine(i).file_system(), "/db"))->version;
}

CLUSTER_TEST(UpgradeTest, TheVersionRisesOnlyWhenEveryMemberRunsTheNewRelease) {
  FormOld(*this);
  Upgrade(*this, 0);
  Upgrade(*this, 1);
  Stop(2);
  Pass(3000);
  Start(2);
  AwaitVoters(3);
  Pass(1000);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(StatusOf(i).version, kOldestVersion);
    EXPECT_EQ(DirectoryVersion(*this, i), kOldestVersion);
  }
  Upgrade(*this, 2);
  for (int i = 0; i < 3; ++i) {
    WaitUntil("the version has risen", [&] { return StatusOf(i).version == kProtocolVersion; });
    EXPECT_EQ(DirectoryVersion(*this, i), kProtocolVersion);
  }
  for (int i = 0; i < 3; ++i) Crash(i);
  for (int i = 0; i < 3; ++i) Start(i);
  ExpectEqualReplicas(*this, 3);
  EXPECT_EQ(StatusOf(Leader()).version, kProtocolVersion);
}

CLUSTER_TEST(UpgradeTest, AMixedClusterServesUnderEitherKindOfLeader) {
  FormOld(*this);
  Upgrade(*this, 1);
  Upgrade(*this, 2);
  for (const int leader : {0, 1}) {
    TransferTo(*this, leader);
    RespClient client = Connect(2);
    EXPECT_EQ(client.Ask("SET a 1 EX 100\nWATCH a"), "OK, OK");
    TransferTo(*this, 1 - leader);
    EXPECT_EQ(client.Ask("MULTI\nINCR a\nEXEC"), "OK, QUEUED, [2]");
    for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "GET a"), "\"2\"");
  }
}

CLUSTER_TEST(UpgradeTest, LibrariesSurviveAnUpgradeAndAFailover) {
  const std::string load =
      R"(FUNCTION LOAD "#!lua name=a\nredis.register_function('f', function() )"
      R"lua(return redis.call('INCR', 'n') end)")lua";
  FormOld(*this);
  EXPECT_EQ(Ask(Follower(), load + "\nFCALL f 0"), "\"a\", 1");
  for (int i = 0; i < 3; ++i) Upgrade(*this, i);
  const int first = Leader(), second = Follower();
  Crash(first);
  WaitUntil("a new leader serves", [&] { return Ask(second, "SET other 1") == "OK"; });
  EXPECT_EQ(Ask(second, "FCALL f 0\nFUNCTION DELETE a"), "2, OK");
  Start(first);
  ExpectEqualReplicas(*this, 3);
  EXPECT_EQ(Ask(first, "FCALL f 0"), "-ERR Function not found");
}

CLUSTER_TEST(UpgradeTest, AnOlderNodeCannotJoinAndANewOneMarksItsDirectory) {
  Form(3);
  const int late = AddNode();
  node(late).version = kOldestVersion;
  Start(late);
  WaitUntil("the node is told to upgrade", [&] {
    return Ask(late, "BEACH.CLUSTER STATUS").find("upgrade it") != std::string::npos;
  });
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER ADD " + PeerAddress(late)), HasSubstr("runs an older release"));
  EXPECT_EQ(StatusOf(Leader()).members.size(), 3u);
  EXPECT_EQ(DirectoryVersion(*this, late), cluster::kFirstVersion);
  Stop(late);
  node(late).version = kProtocolVersion;
  Start(late);
  AwaitVoters(4);
  EXPECT_EQ(DirectoryVersion(*this, late), kProtocolVersion);
}

CLUSTER_TEST(UpgradeTest, NodesWithASecretRefuseClearTextOnceTheVersionHasRisen) {
  for (int i = 0; i < 4; ++i) {
    node(AddNode()).version = kOldestVersion;
    node(i).access.peers.secret = "sixteen or more bytes";
  }
  Form(3);
  for (int i = 0; i < 3; ++i) Upgrade(*this, i);
  WaitUntil("the version has risen",
            [&] { return DirectoryVersion(*this, 0) == kProtocolVersion; });
  // Without a quorum, the restarted node knows the version only from its own directory.
  for (const bool restarts : {false, true}) {
    if (restarts) {
      for (int i = 0; i < 3; ++i) Crash(i);
      Start(0);
    }
    node(0).logged.clear();
    Start(3);
    WaitUntil("the older node is refused",
              [&] { return node(0).logged.find("offers only clear text") != std::string::npos; });
    EXPECT_EQ(StatusOf(3).cluster, 0u);
    Stop(3);
  }
}

CLUSTER_TEST(UpgradeTest, AMemberBelowVersion3GetsNoLink) {
  Form(3);
  const int old = Follower();
  Stop(old);
  node(old).version = kOldestVersion - 1;
  Start(old);
  WaitUntil("the status names the cause", [&] {
    return Ask(Leader(), "BEACH.CLUSTER STATUS").find("upgrade the older node") !=
           std::string::npos;
  });
  EXPECT_EQ(StatusOf(old).leader, 0u);
}

}  // namespace
}  // namespace beachdb::cluster_test
