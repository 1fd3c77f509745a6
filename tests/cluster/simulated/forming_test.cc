// Checks how nodes with `--cluster auto` form a cluster, refuse to form one, and replace a member.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "raft_store/offline.h"
#include "sim/sim_store.h"
#include "tests/cluster/simulated/auto_cluster.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

void ForEachNaming(void (*body)(AutoCluster&)) {
  for (const Naming naming : kNamings) {
    SCOPED_TRACE("naming " + std::to_string(static_cast<int>(naming)));
    AutoCluster sim;
    sim.Run([&] {
      sim.AddMachines(3, naming);
      body(sim);
    });
  }
}

void FormAndWrite(AutoCluster& sim) {
  sim.StartAll();
  sim.Settle();
  EXPECT_EQ(sim.Ask(0, "SET a 1"), "OK");
}

TEST(FormingTest, NodesWaitWithoutWritingAFileUntilAllArePresent) {
  ForEachNaming([](AutoCluster& sim) {
    sim.Hide(2);
    sim.Start(0);
    sim.Start(1);
    sim.AwaitStatus(0, "found 2 of the 3 nodes");
    sim.RevealAll();
    sim.AwaitStatus(0, "connection refused");
    EXPECT_THAT(sim.Ask(0, "SET a 1"), StartsWith("-TRYAGAIN"));
    EXPECT_THAT(StaleGet(sim, 0, "a"), StartsWith("-TRYAGAIN"));
    EXPECT_THAT(sim.Ask(0, "BEACH.CLUSTER COMPARE"), HasSubstr("has not joined the cluster"));
    EXPECT_THAT(sim.Ask(0, "INFO"), HasSubstr("raft_role:joining"));
    EXPECT_FALSE(sim.ServiceOf(0).ready());
    EXPECT_THAT(sim.node(0).logged, HasSubstr("waits to form a cluster of 3 nodes"));
    EXPECT_THAT(sim.node(0).logged, testing::Not(HasSubstr(":memory:")));
    const std::uint64_t began_ms = sim.NowMs();
    sim.Stop(0);
    EXPECT_LT(sim.NowMs() - began_ms, 500u);
    EXPECT_FALSE(sim.node(0).error.has_value());
    EXPECT_THAT(sim.NamesIn(0), testing::IsEmpty());
    FormAndWrite(sim);
    ExpectEqualReplicas(sim, 3);
  });
}

TEST(FormingTest, AWipedNodeReplacesItsMemberWhileAllAddressesChange) {
  ForEachNaming([](AutoCluster& sim) {
    FormAndWrite(sim);
    for (int i = 0; i < 3; ++i) sim.CutPower(i);
    sim.Wipe(2);
    sim.SwapIps(0, 2);
    sim.MoveToNewIp(0);
    sim.MoveToNewIp(1);
    sim.StartAll();
    sim.Settle();
    EXPECT_EQ(sim.Ask(2, "GET a"), "\"1\"");
  });
}

TEST(FormingTest, TwoWipedNodesWaitForTheMemberWithDataAndJoinAfterItsRecovery) {
  ForEachNaming([](AutoCluster& sim) {
    FormAndWrite(sim);
    EXPECT_EQ(sim.Ask(2, "GET a"), "\"1\"");
    sim.Isolate(2);
    sim.Hide(2);
    for (int i = 0; i < 2; ++i) sim.Wipe(i);
    sim.StartAll();
    sim.Pass(4000);
    EXPECT_EQ(sim.StatusOf(0).cluster + sim.StatusOf(1).cluster, 0u);
    sim.Heal();
    sim.RevealAll();
    sim.AwaitStatus(0, "as soon as it has a leader");
    sim.Stop(2);
    const Options engine = service::EngineOptions(sim.node(2).settings, sim.machine(2), {});
    ASSERT_TRUE(cluster::Recover("/db", engine).ok());
    sim.ForgetHistory();
    sim.Start(2);
    sim.Settle();
    EXPECT_EQ(sim.Ask(0, "GET a"), "\"1\"");
  });
}

AUTO_CLUSTER_TEST(FormingTest, EnoughEmptyNodesFormNothingWhileAListedNodeIsSilent) {
  AddMachines(4);
  Hide(3);
  for (int i = 0; i < 3; ++i) Start(i);
  AwaitStatus(0, "It waits for db3.test:16379: the name is not known");
  Pass(2000);
  for (int i = 0; i < 3; ++i) EXPECT_THAT(NamesIn(i), testing::IsEmpty());
  RevealAll();
  FormAndWrite(*this);
}

AUTO_CLUSTER_TEST(FormingTest, NodesMustAgreeOnTheSizeAndTheMode) {
  AddMachines(3);
  node(1).settings.cluster_size = 2;
  node(2).settings.cluster = service::kClusterJoin;
  StartAll();
  AwaitStatus(0, "db1.test:16379 has cluster-size 2, but this node has 3");
  Pass(1000);
  AwaitStatus(0, "db2.test:16379 has not said that it runs with --cluster auto");
  for (const int i : {1, 2}) {
    Stop(i);
    node(i).settings.cluster_size = 3;
    node(i).settings.cluster = service::kClusterAuto;
  }
  FormAndWrite(*this);
}

AUTO_CLUSTER_TEST(FormingTest, ASizeOfOneNeedsNoPeer) {
  settings.cluster_size = 1;
  AddMachines(1);
  FormAndWrite(*this);
}

AUTO_CLUSTER_TEST(FormingTest, OneDirectoryWithKeysBecomesTheFirstNodeAndTwoAreRefused) {
  AddMachines(3);
  Seed(1, "kept");
  Seed(2, "other");
  StartAll();
  for (const int i : {1, 2}) {
    AwaitFailure(i);
    EXPECT_EQ(node(i).error->code(), Code::kInvalidArgument);
    EXPECT_THAT(node(i).error->message(), HasSubstr("a new cluster can keep only one"));
    EXPECT_THAT(NamesIn(i), testing::Not(testing::Contains("NODE")));
  }
  Wipe(2);
  StartAll();
  Settle();
  EXPECT_EQ(Ask(0, "MGET kept other"), "[\"1\" nil]");
  ExpectEqualReplicas(*this, 3);
}

AUTO_CLUSTER_TEST(FormingTest, ADirectoryWithKeysIsRefusedBesideACluster) {
  AddMachines(3);
  FormAndWrite(*this);
  Wipe(2);
  Seed(2, "kept");
  Start(2);
  AwaitFailure(2);
  EXPECT_THAT(node(2).error->message(), HasSubstr("holds a database with keys"));
  node(2).settings.cluster = service::kClusterOff;
  Start(2);
  EXPECT_EQ(Ask(2, "GET kept"), "\"1\"");
}

AUTO_CLUSTER_TEST(FormingTest, ANewClusterServesNobodyUntilAllNodesHaveJoined) {
  AddMachines(3);
  Seed(0, "kept");
  on_founded = [this](int /*founder*/) { Isolate(2); };
  StartAll();
  for (int start = 0; start < 2; ++start) {
    AwaitStatus(0, "So far there are 2");
    Pass(1000);
    EXPECT_THAT(Ask(0, "SET a 1"), StartsWith("-TRYAGAIN"));
    CutPower(0);
    Start(0);
  }
  CutPower(2);
  Heal();
  FormAndWrite(*this);
}

AUTO_CLUSTER_TEST(FormingTest, TheOthersFormAgainIfTheFounderIsWipedBeforeItSharesItsData) {
  AddMachines(3);
  int founder = -1;
  on_founded = [&](int i) {
    if (std::exchange(founder, i) < 0) Isolate((i + 1) % 3);
  };
  StartAll();
  WaitUntil("a second node has joined",
            [&] { return founder >= 0 && StatusOf((founder + 2) % 3).cluster != 0; });
  const cluster::ClusterId lost = StatusOf((founder + 2) % 3).cluster;
  Wipe(founder);
  Heal();
  FormAndWrite(*this);
  EXPECT_NE(StatusOf(0).cluster, lost);
}

TEST(FormingTest, EmptyNodesWaitForTheArchiveAndStillStopAtOnce) {
  SimBucket bucket;
  AutoCluster sim;
  sim.settings.archive = "sim://bucket";
  sim.open_store = [&](int i) {
    return std::unique_ptr<objects::ObjectStore>(
        std::make_unique<SimStore>(bucket, sim.machine(i)));
  };
  sim.Run([&] {
    bucket.SetOutage(StoreOutage::kHangs);
    sim.AddMachines(3);
    sim.StartAll();
    sim.AwaitStatus(0, "holds no data: sim://bucket has not answered");
    sim.Pass(1500);  // The next request hangs now.
    const std::uint64_t began_ms = sim.NowMs();
    sim.Stop(0);
    EXPECT_LT(sim.NowMs() - began_ms, 1000u);
    for (int i = 0; i < 3; ++i) EXPECT_THAT(sim.NamesIn(i), testing::IsEmpty());
    bucket.SetOutage(StoreOutage::kNone);
    FormAndWrite(sim);
  });
}

// The nodes 0 and 1 keep dialling their silent member 2, whose address now belongs to a new node.
// That node and the nodes 3 and 4 list only each other.
void ReuseAnAddressForANewCluster(SimCluster& sim, std::uint64_t mode) {
  sim.Form(3);
  EXPECT_EQ(sim.Ask(0, "SET balance 100"), "OK");
  const cluster::ClusterId old = sim.StatusOf(0).cluster;
  sim.Wipe(2);
  sim.AddNode();
  sim.AddNode();
  for (int i = 2; i < 5; ++i) {
    sim.node(i).settings.cluster = mode;
    sim.node(i).settings.cluster_peers = SimCluster::PeerAddress(2) + " " +
                                         SimCluster::PeerAddress(3) + " " +
                                         SimCluster::PeerAddress(4);
  }
  sim.Start(2);
  sim.WaitUntil("the old cluster has dialled in", [&] {
    return sim.StatusOf(2).cluster == old ||
           testing::Value(sim.StatusOf(2).problems,
                          testing::Contains(HasSubstr("of the cluster " + cluster::IdText(old))));
  });
  sim.Pass(1000);
  ASSERT_EQ(sim.StatusOf(2).cluster, 0u);

  // The fixture follows the history of only one cluster.
  sim.Block(0, 1);
  sim.Block(1, 0);
  sim.WaitUntil("the old cluster stands still", [&] { return !sim.FindLeader(); });
  sim.ForgetHistory();
  if (mode == service::kClusterJoin) sim.node(3).settings.cluster = service::kClusterInit;
  for (int i = 3; i < 5; ++i) sim.Start(i);
  sim.WaitUntil("the new nodes have a cluster",
                [&] { return sim.StatusOf(2).members.size() == 3 && sim.ShardOf(2).log.ready(); });
  EXPECT_NE(sim.StatusOf(2).cluster, old);
  EXPECT_EQ(sim.Ask(2, "GET balance"), "nil");
}

CLUSTER_TEST(FormingTest, NewNodesFormTheirOwnClusterAlthoughAnUnlistedOneDialsIn) {
  ReuseAnAddressForANewCluster(*this, service::kClusterAuto);
}

CLUSTER_TEST(FormingTest, AJoiningNodeIgnoresAnUnlistedClusterThatDialsIn) {
  ReuseAnAddressForANewCluster(*this, service::kClusterJoin);
}

CLUSTER_TEST(FormingTest, AnUnlistedNodeWithKeysDoesNotFoundTheCluster) {
  for (int i = 0; i < 4; ++i) AddNode();
  node(3).settings.cluster = service::kClusterOff;
  Start(3);
  EXPECT_EQ(Ask(3, "SET foreign 1"), "OK");
  Stop(3);
  node(3).may_fail = true;
  for (int i = 3; i >= 0; --i) {
    node(i).settings.cluster = service::kClusterAuto;
    node(i).settings.cluster_peers = PeerAddress(0) + " " + PeerAddress(1) + " " + PeerAddress(2);
    Start(i);
    if (i > 0) Pass(1000);
  }
  AwaitVoters(3);
  EXPECT_EQ(Ask(0, "GET foreign"), "nil");
  WaitUntil("the unlisted node has ended", [&] { return node(3).error.has_value(); });
  EXPECT_THAT(node(3).error->message(), HasSubstr("holds a database with keys"));
}

}  // namespace
}  // namespace beachdb::cluster_test
