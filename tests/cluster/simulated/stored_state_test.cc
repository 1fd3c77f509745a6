// Checks that a node derives no safety property from its flags or from the absence of a file, and
// that the cluster remembers its members.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/restore/expiry_clock.h"
#include "raft_store/offline.h"
#include "raft_store/raft_files.h"
#include "reports/cluster_diagnosis.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

// Crashes a node, and removes those of its Raft files whose names contain `part`.
void ExpectRefusalWithoutRaftFiles(int victim, const std::string& part) {
  SCOPED_TRACE("node " + std::to_string(victim) + " loses the files *" + part);
  SimCluster sim;
  sim.Run([&] {
    sim.Form(3);
    EXPECT_EQ(sim.Ask(0, "SET a 1"), "OK");
    sim.Crash(victim);
    FileSystem& fs = sim.machine(victim).file_system();
    const Result<std::vector<std::string>> names = fs.List("/db/raft");
    ASSERT_TRUE(names.ok());
    for (const std::string& name : *names) {
      if (name.find(part) == std::string::npos) continue;
      ASSERT_TRUE(fs.RemoveFile("/db/raft/" + name).ok());
    }
    sim.node(victim).may_fail = true;
    // The second start shows that the first one has not covered up the loss.
    for (int start = 0; start < 2; ++start) {
      sim.Start(victim);
      ASSERT_TRUE(sim.node(victim).error.has_value());
      EXPECT_THAT(sim.node(victim).error->message(), HasSubstr("beach cluster rejoin"));
      sim.Crash(victim);
    }
    EXPECT_EQ(sim.Ask((victim + 1) % 3, "GET a"), "\"1\"");
  });
}

TEST(StoredStateTest, ANodeThatHasLostItsLogOrItsVoteRefusesToStart) {
  for (const int victim : {0, 2}) {
    for (const char* part : {".raft", "VOTE", ""}) ExpectRefusalWithoutRaftFiles(victim, part);
  }
}

CLUSTER_TEST(StoredStateTest, ADamagedLastEntryIsReportedAndRecoverKeepsTheOthers) {
  Form(1);
  EXPECT_EQ(Ask(0, "SET a earlier"), "OK");
  EXPECT_EQ(Ask(0, "SET b the-last-write"), "OK");
  Pass(300);
  Crash(0);
  SimDisk& disk = machine(0).disk();
  const std::string path =
      cluster::RaftFilePath("/db/raft", cluster::ListRaftFiles(disk, "/db/raft")->back());
  std::string bytes = disk.Contents(path);
  disk.SetContents(path, bytes.replace(bytes.find("the-last-write"), 512, 512, '\0'));
  node(0).may_fail = true;
  Start(0);
  ASSERT_TRUE(node(0).error.has_value());
  EXPECT_THAT(node(0).error->message(), HasSubstr(path));
  EXPECT_THAT(node(0).error->message(), HasSubstr("`beach cluster recover /db`"));
  Crash(0);
  machine(0).Boot();
  ASSERT_TRUE(cluster::Recover("/db", service::EngineOptions(settings, machine(0), {})).ok());
  ForgetHistory();
  Start(0);
  EXPECT_EQ(Ask(0, "MGET a b"), "[\"earlier\" nil]");
}

TEST(StoredStateTest, LeaveAndRecoverKeepTheTtlsAfterACorrectionOfTheClock) {
  const auto remove_lead = [](Db& db, std::int64_t lead_ms) -> Status {
    const auto removed = archive::RemoveClockLead(db, lead_ms, nullptr);
    return removed.ok() ? OkStatus() : removed.error();
  };
  for (const bool leaves : {true, false}) {
    SimCluster sim(1);
    sim.Run([&] {
      sim.Form(1);
      EXPECT_EQ(sim.Ask(0, "SET session v EX 1800"), "OK");
      sim.machine(0).SetClockError(3'600'000);
      sim.Pass(3000);
      sim.Stop(0);
      const Options engine = service::EngineOptions(sim.settings, sim.machine(0), {});
      ASSERT_TRUE(leaves ? cluster::Leave("/db", engine, remove_lead).ok()
                         : cluster::Recover("/db", engine).ok());
      if (leaves) sim.node(0).settings.cluster = service::kClusterOff;
      sim.ForgetHistory();
      sim.Start(0);
      EXPECT_THAT(sim.Ask(0, "TTL session"), testing::MatchesRegex("179[0-9]")) << leaves;
    });
  }
}

CLUSTER_TEST(StoredStateTest, AnEmptyFirstNodeKeepsWaitingForItsPeersWhenItsOptionsChange) {
  AddNode();
  AddNode();
  for (const std::uint64_t mode : {service::kClusterInit, service::kClusterJoin}) {
    node(0).settings.cluster = mode;
    Start(0);
    Pass(500);
    EXPECT_THAT(Ask(0, "SET a 1"), HasSubstr("waits for one of cluster-peers"));
    CutPower(0);
  }
  Start(0);
  Start(1);
  AwaitVoters(2);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("was removed"));
  Wipe(1);
  node(0).settings.cluster = service::kClusterJoin;
  Restart(0);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK") << "a cluster that has had a second member waits no more";
}

CLUSTER_TEST(StoredStateTest, AFirstNodeWhoseLogShowsAFormerMemberDoesNotWaitForItsPeers) {
  Form(2);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("was removed"));
  Wipe(1);
  CutPower(0);
  node(0).settings.cluster = service::kClusterInit;
  Start(0);
  AwaitVoters(1);
  EXPECT_EQ(Ask(0, "GET a"), "\"1\"");
}

TEST(StoredStateTest, AnyTwoVotersServeAfterAPowerCutThatFollowsAHealthyStatus) {
  for (int lost = 0; lost < 3; ++lost) {
    SimCluster sim;
    sim.Run([&] {
      sim.Form(2);
      sim.Start(sim.AddNode());
      sim.WaitUntil("three voters are healthy", [&] {
        const ClusterStatus status = sim.StatusOf(0);
        return status.members.size() == 3 && service::DiagnoseCluster(status).healthy;
      });
      for (int i = 0; i < 3; ++i) sim.machine(i).CutPower({});
      for (int i = 0; i < 3; ++i) sim.CutPower(i);
      sim.Start((lost + 1) % 3);
      sim.Start((lost + 2) % 3);
      EXPECT_EQ(sim.Ask((lost + 1) % 3, "SET a 1"), "OK") << "without node " << lost;
    });
  }
}

CLUSTER_TEST(StoredStateTest, ANewNodeAtASilentMembersAddressReplacesThatMember) {
  Form(3);
  for (int losses = 0; losses < 2; ++losses) {
    const std::string old_id = IdOf(2);
    Wipe(2);
    Start(2);
    WaitUntil("the old member is removed", [&] {
      Pass(100);
      return Ask(0, "BEACH.CLUSTER STATUS").find(old_id) == std::string::npos;
    });
    AwaitVoters(3);
    EXPECT_THAT(Ask(1, "BEACH.CLUSTER REPLACE " + old_id.substr(0, 8)), HasSubstr("was removed"));
  }
  EXPECT_EQ(Ask(2, "SET a 1"), "OK");
}

CLUSTER_TEST(StoredStateTest, ASilentMemberThatReturnsAtAnotherAddressIsNotReplacedLater) {
  Form(3);
  Crash(2);
  const int newcomer = AddNode();
  std::swap(node(newcomer).settings.peer_port, node(2).settings.peer_port);
  // The new node cannot become a voter before the old member is back.
  node(newcomer).on_log = [&](std::string_view line) {
    if (line.ends_with("will replace it")) Isolate(newcomer);
  };
  Start(newcomer);
  WaitUntil("the new node has chosen its predecessor",
            [&] { return node(newcomer).logged.find("will replace it") != std::string::npos; });
  Start(2);
  WaitUntil("the old member is back", [&] { return ServiceOf(2).ready(); });
  Heal();
  AwaitVoters(4);
  Pass(1000);
  Stop(2);
  Pass(2000);
  EXPECT_EQ(StatusOf(Leader()).members.size(), 4U);
}

CLUSTER_TEST(StoredStateTest, AMemberThatMovesToASilentMembersAddressReplacesNobody) {
  Form(3);
  Crash(2);
  node(1).settings.peer_port = node(2).settings.peer_port;
  Restart(1);
  Pass(3000);
  EXPECT_EQ(Ask(1, "SET a 1"), "OK");
  EXPECT_EQ(StatusOf(0).members.size(), 3u);
}

CLUSTER_TEST(DamageTest, ANodeStaysOutOfServiceAcrossRestartsUntilItsFilesAreIntact) {
  Form(3);
  WriteBeyondTheLog(*this, "key");
  EXPECT_EQ(Ask(2, "EXISTS key0\nBEACH.FLUSH\nBEACH.COMPACT"), "1, OK, OK");
  DamageTables(*this, 2);
  EXPECT_THAT(Ask(2, "BEACH.VERIFY"), HasSubstr(".sst"));
  WaitUntil("the node is not ready", [&] { return !ServiceOf(2).ready(); });
  Restart(2);
  Pass(1000);
  EXPECT_THAT(Ask(2, "GET a"), StartsWith("-TRYAGAIN this node has a damaged file"));
  DamageTables(*this, 2);
  Restart(2);
  ExpectEqualReplicas(*this, 3);
}

CLUSTER_TEST(DamageTest, AComparisonNamesDamagedNodesAndTheyServeIfNoneIsIntact) {
  Form(3);
  WriteBeyondTheLog(*this, "key");
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Ask(i, "DBSIZE\nBEACH.FLUSH\nBEACH.COMPACT"), "16, OK, OK");
    Restart(i);  // The blocks are no longer in the cache.
    AwaitVoters(3);
    DamageTables(*this, i);
  }
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER COMPARE"), StartsWith("-"));
  WaitUntil("the status names the damage", [&] {
    return Ask(0, "BEACH.CLUSTER STATUS").find("no other voter is intact") != std::string::npos;
  });
  for (int i = 0; i < 3; ++i)
    WaitUntil("the node serves", [&] { return Ask(i, "SET a 1") == "OK"; });
}

}  // namespace
}  // namespace beachdb::cluster_test
