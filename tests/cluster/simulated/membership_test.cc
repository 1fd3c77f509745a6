// Checks how a cluster starts, and how an operator changes its members.
#include <algorithm>
#include <string>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(MembershipTest, AStandaloneDirectoryBecomesACluster) {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  EXPECT_EQ(Ask(0, "SET flushed 1\nBEACH.FLUSH\nSET logged 2 EX 100\nSELECT 5\nSET a 3"),
            "OK, OK, OK, OK, OK");
  CutPower(0);
  node(0).settings.cluster = service::kClusterInit;
  Form(3);
  Crash(0);
  EXPECT_EQ(Ask(2, "MGET flushed logged\nPERSIST logged\nSELECT 5\nGET a"),
            "[\"1\" \"2\"], 1, OK, \"3\"");
}

CLUSTER_TEST(MembershipTest, AWipedFirstNodeJoinsInsteadOfStartingASecondCluster) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  const std::string old_id = IdOf(0);
  Wipe(0);
  node(0).settings.cluster = service::kClusterInit;
  Start(0);
  WaitUntil("the node is a voter", [&] { return StatusOf(0).role == Role::kFollower; });
  AwaitVoters(3);
  EXPECT_EQ(StatusOf(0).cluster, StatusOf(1).cluster);
  EXPECT_EQ(Ask(0, "GET a"), "\"1\"");
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REPLACE " + old_id), HasSubstr("was removed"));
  ExpectEqualReplicas(*this, 3);
}

// A wiped first node whose peers are down cannot tell this situation from its own.
CLUSTER_TEST(MembershipTest, AnEmptyFirstNodeServesNobodyUntilAPeerHasJoined) {
  AddNode();
  AddNode();
  for (int start = 0; start < 2; ++start) {
    if (start > 0) Crash(0);
    node(0).settings.cluster = service::kClusterInit;
    Start(0);
    Pass(500);
    EXPECT_THAT(Ask(0, "SET a 1"), HasSubstr("waits for one of cluster-peers"));
    EXPECT_THAT(Ask(0, "GET a"), StartsWith("-TRYAGAIN"));
  }
  Start(1);
  AwaitVoters(2);
  EXPECT_EQ(Ask(0, "SET a 2 NX"), "OK");
}

// Wipes node 0, which then has the options of a first node that was never given any peers.
void WipeFirstNodeWithoutPeers(SimCluster& sim) {
  sim.Form(3);
  EXPECT_EQ(sim.Ask(0, "SET a 1"), "OK");
  sim.Wipe(0);
  sim.node(0).settings.cluster = service::kClusterInit;
  sim.node(0).settings.cluster_peers.clear();
  sim.node(0).may_fail = true;
}

// Starts node 0 again and again, as a supervisor does, and then follows the advice of its error.
void ExpectRefusalsUntilItJoins(SimCluster& sim, bool has_directory) {
  for (int start = 0; start < 4; ++start) {
    sim.Start(0);
    ASSERT_TRUE(sim.node(0).error.has_value());
    EXPECT_THAT(sim.node(0).error->message(), HasSubstr("must not serve a second cluster"));
  }
  if (has_directory) sim.Wipe(0);
  sim.node(0).settings.cluster = service::kClusterJoin;
  sim.node(0).settings.cluster_peers = SimCluster::PeerAddress(1);
  sim.Start(0);
  sim.WaitUntil("the node is a voter", [&] { return sim.StatusOf(0).role == Role::kFollower; });
  EXPECT_EQ(sim.Ask(0, "GET a"), "\"1\"");
}

CLUSTER_TEST(MembershipTest, AWipedFirstNodeWithoutPeersDoesNotStartWhileItsClusterDialsIt) {
  WipeFirstNodeWithoutPeers(*this);
  ExpectRefusalsUntilItJoins(*this, false);
}

CLUSTER_TEST(MembershipTest, AWipedFirstNodeWithoutPeersStopsWhenItsClusterReturns) {
  WipeFirstNodeWithoutPeers(*this);
  for (const int i : {1, 2}) Crash(i);
  // The fixture follows the history of only one cluster.
  ForgetHistory();
  Start(0);
  EXPECT_EQ(Ask(0, "SET a 2"), "OK");
  CutPower(0);
  Start(0);
  EXPECT_EQ(Ask(0, "GET a"), "\"2\"");
  ForgetHistory();
  Start(1);
  WaitUntil("the node has ended", [&] { return node(0).error.has_value(); });
  ForgetHistory();
  Start(2);
  ExpectRefusalsUntilItJoins(*this, true);
}

CLUSTER_TEST(MembershipTest, ASingleNodeKeepsServingIfAnotherClusterOnlyTriesItsAddress) {
  Form(2);
  Crash(1);
  Stop(0);
  ForgetHistory();
  const int single = AddNode();
  node(single).settings.cluster = service::kClusterInit;
  node(single).settings.cluster_peers.clear();
  Start(single);
  EXPECT_EQ(Ask(single, "SET a 1"), "OK");
  ForgetHistory();
  Start(0);  // It misses a member, so it dials all of its cluster-peers.
  WaitUntil("the node was dialled",
            [&] { return testing::Value(node(single).logged, HasSubstr("different clusters")); });
  Pass(2000);
  EXPECT_EQ(Ask(single, "GET a"), "\"1\"");
}

CLUSTER_TEST(MembershipTest, AWaitingNodeServesNoReadsUntilItIsAdded) {
  Form(2);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  node(AddNode()).settings.cluster_peers.clear();
  Start(2);
  Pass(200);
  EXPECT_EQ(StatusOf(2).role, Role::kJoining);
  EXPECT_THAT(StaleGet(*this, 2, "a"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER ADD " + PeerAddress(2)), HasSubstr("is a member"));
  AwaitVoters(3);
  EXPECT_EQ(Ask(2, "READONLY\nGET a"), "OK, \"1\"");
}

CLUSTER_TEST(MembershipTest, ARemovalThatWouldLoseTheQuorumIsRefused) {
  Form(3);
  const std::string dead = IdOf(2);
  Crash(2);
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("would lose the quorum"));
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REMOVE nobody"), HasSubstr("names no member"));
  EXPECT_EQ(StatusOf(0).members.size(), 3u);
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER REMOVE " + dead), HasSubstr("was removed"));
  AwaitVoters(2);
  EXPECT_EQ(Ask(1, "SET a 1"), "OK");
}

CLUSTER_TEST(MembershipTest, ALearnerThatIsRemovedDuringItsFetchStaysRemoved) {
  settings.snapshot_rate = 32u << 10;
  Form(1);
  WriteBeyondTheLog(*this, "key");
  Start(AddNode());
  WaitUntil("the fetch has begun", [&] { return IsFetching(*this, 1); });
  EXPECT_THAT(StaleGet(*this, 1, "key0"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("was removed"));
  WaitUntil("the node has asked again and was refused", [&] {
    return testing::Value(StatusOf(1).problems, testing::Contains(HasSubstr("was removed")));
  });
  EXPECT_EQ(StatusOf(0).members.size(), 1u);
}

CLUSTER_TEST(MembershipTest, AnUndecidedRemovalIsReportedAsUnknown) {
  Form(2);
  // The follower cannot append the entry, but it still answers heartbeats.
  machine(1).faults().LimitSpace(0);
  RespClient writer = Connect(0, 200 * kMillisecond);
  WaitUntil("the follower's log is full", [&] {
    return writer.AskWords({"SET", "a", RandomLetters(8000)}) != "OK";
  });
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("UNKNOWN the request"));
  machine(1).faults().Heal();
  AwaitVoters(1);
}

CLUSTER_TEST(MembershipTest, AllAddressesChangeAtOnce) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  for (int i = 0; i < 3; ++i) Crash(i);
  const std::vector moved = {PeerAddress(10), PeerAddress(11), PeerAddress(12)};
  for (int i = 0; i < 3; ++i) {
    node(i).settings.peer_port = node(i).settings.peer_port + 10;
    node(i).settings.cluster_peers = moved[0] + " " + moved[1] + " " + moved[2];
    Start(i);
  }
  EXPECT_EQ(Ask(2, "INCR a"), "2");
  WaitUntil("the members have their new addresses", [&] {
    std::vector<std::string> stored;
    for (const cluster::MemberStatus& one : StatusOf(2).members)
      stored.push_back(one.member.addresses.peer);
    std::sort(stored.begin(), stored.end());
    return stored == moved;
  });
}

// Nodes 1 and 2 stand for copies whose twins are down. The copy of node 0 never starts.
CLUSTER_TEST(MembershipTest, ACopyDoesNotDialTheOriginalCluster) {
  Form(3);
  for (const int i : {1, 2}) Stop(i);
  node(0).logged.clear();
  for (const int i : {1, 2}) {
    node(i).settings.peer_port = node(i).settings.peer_port + 10;
    node(i).settings.cluster_peers =
        PeerAddress(10) + " " + PeerAddress(11) + " " + PeerAddress(12);
    Start(i);
    Pass(2000);
  }
  // By the second round, the copy has stored its new addresses.
  for (const char* const count : {"1", "2", "3"}) {
    WaitUntil("the copy has a leader", [&] { return StatusOf(1).leader != 0; });
    EXPECT_EQ(Ask(1, "INCR a"), count);
    Pass(2000);
    for (const int i : {1, 2}) CutPower(i);
    for (const int i : {1, 2}) Start(i);
  }
  EXPECT_THAT(node(0).logged, testing::Not(HasSubstr("linked to node")));
}

CLUSTER_TEST(MembershipTest, AMovedNodeDialsAllMembersOnceOneIsAtItsFormerAddress) {
  Form(3);
  for (const int i : {1, 2}) Stop(i);
  node(2).settings.peer_port = node(2).settings.peer_port + 10;
  node(2).settings.cluster_peers = PeerAddress(0);
  Start(2);
  WaitUntil("the node has moved", [&] { return Ask(2, "SET a 1") == "OK"; });
  Pass(200);
  EXPECT_FALSE(*machine(2).file_system().Exists("/db/raft/MOVED"));
  Crash(0);
  Start(1);  // It knows only the former address of node 2.
  WaitUntil("the two nodes have a quorum", [&] { return Ask(1, "GET a") == "\"1\""; });
}

CLUSTER_TEST(MembershipTest, AMovedNodeWithoutPeersDialsTheStoredAddresses) {
  Form(3);
  Stop(2);
  node(2).settings.peer_port = node(2).settings.peer_port + 10;
  node(2).settings.cluster_peers.clear();
  Start(2);
  AwaitVoters(3);
  EXPECT_EQ(Ask(2, "SET a 1"), "OK");
}

}  // namespace
}  // namespace beachdb::cluster_test
