// Checks the rules that the code around the consensus core must keep. The rules that the core's
// shim keeps by itself are tested in src/server/raft/consensus/core_test.cc.
#include <map>
#include <set>
#include <string>

#include "raft_store/member_directory.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(RaftRulesTest, Rule1ANewLeaderAppliesItsFirstEntryBeforeItRunsAWrite) {
  Form(3);
  RespClient one = Connect(1), other = Connect(2);
  // The followers have this entry, but do not learn that it is committed.
  EXPECT_EQ(Ask(0, "INCR n"), "1");
  machine(0).Kill();
  Pass(5);
  one.Send("INCR n");
  other.Send("INCR n");
  EXPECT_THAT((std::set{one.Read(), other.Read()}), testing::ElementsAre("2", "3"));
  EXPECT_EQ(Ask(1, "GET n"), "\"3\"");
}

CLUSTER_TEST(RaftRulesTest, Rule2AWriteIsAcknowledgedOnlyAfterAMajorityHasSyncedIt) {
  Form(3);
  machine(1).StallDisk();
  machine(2).StallDisk();
  RespClient client = Connect(0);
  client.Send("SET a 1");
  Pass(100);
  EXPECT_FALSE(client.HasReply());
  machine(1).ResumeDisk();
  EXPECT_EQ(client.Read(), "OK");

  for (int i = 0; i < 3; ++i) machine(i).CutPower({});
  for (int i = 0; i < 3; ++i) CutPower(i);
  Start(1);
  Start(2);
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
}

CLUSTER_TEST(RaftRulesTest, Rule2AFailedSyncEndsTheProcess) {
  Form(3);
  node(0).may_fail = true;
  machine(0).faults().Inject({.ops = {FileOp::kSync}, .times = 1});
  EXPECT_EQ(Ask(1, "INCR n"), "1");
  WaitUntil("the leader has failed", [&] { return node(0).error.has_value(); });
  EXPECT_EQ(node(0).error->code(), Code::kIoError);
  Start(0);
  EXPECT_EQ(Ask(0, "GET n"), "\"1\"");
}

CLUSTER_TEST(RaftRulesTest, Rule3TheTermOfAVoteSurvivesAPowerCut) {
  Form(3);
  Crash(0);
  const std::uint64_t term = StatusOf(LeaderOtherThan(0)).term;
  const int voter = Follower();
  Isolate(voter);
  CutPower(voter);
  Start(voter);
  EXPECT_EQ(StatusOf(voter).term, term);
}

CLUSTER_TEST(RaftRulesTest, Rule4ConcurrentChangesOfTheMembersTakeEffectOneAtATime) {
  Form(3);
  for (int i = 0; i < 3; ++i) machine(i).SetSyncTime(40 * kMillisecond);
  RespClient one = Connect(1), other = Connect(2);
  one.Send("BEACH.CLUSTER REMOVE " + IdOf(1));
  other.Send("BEACH.CLUSTER REMOVE " + IdOf(2));
  EXPECT_THAT(one.Read(), HasSubstr("was removed"));
  EXPECT_THAT(other.Read(), HasSubstr("was removed"));
  AwaitVoters(1);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(0)), HasSubstr("last voter cannot be removed"));
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
}

CLUSTER_TEST(RaftRulesTest, Rule5ARestartedNodeKnowsTheCommittedMembers) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  const std::uint64_t term = StatusOf(0).term;
  // The node's database was last flushed before the other nodes became voters.
  Isolate(0);
  CutPower(0);
  Start(0);
  Pass(700);
  const ClusterStatus status = StatusOf(0);
  EXPECT_EQ(status.term, term);
  EXPECT_NE(status.role, Role::kLeader);
  EXPECT_EQ(status.members.size(), 3u);
  for (const cluster::MemberStatus& one : status.members) EXPECT_TRUE(one.member.voter);
}

CLUSTER_TEST(RaftRulesTest, Rule6ALeaderHandsOverBeforeItIsRemoved) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(0)), HasSubstr("was removed"));
  AwaitVoters(2);
  const std::string& logged = node(Leader()).logged;
  EXPECT_LT(logged.find("this node is the leader"), logged.find("was removed"));
  EXPECT_EQ(Ask(Leader(), "SET a 2"), "OK");
  WaitUntil("node 0 knows of its removal", [&] { return StatusOf(0).role == Role::kRemoved; });
  EXPECT_THAT(Ask(0, "GET a"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(StaleGet(*this, 0, "a"), StartsWith("-TRYAGAIN"));
}

// Retries a write until it is acknowledged.
void WriteWithRetries(SimCluster& sim, int i) {
  sim.WaitUntil("a write succeeds", [&] { return sim.Ask(i, "SET a 1") == "OK"; });
}

CLUSTER_TEST(RaftRulesTest, Rule9NoLeaderIsVotedOutIfEveryDiskIsSlow) {
  Form(3);
  for (int i = 0; i < 3; ++i) machine(i).SetSyncTime(kSecond);
  for (int i = 0; i < 3; ++i) WriteWithRetries(*this, 1);  // The nodes measure their disks.
  const std::uint64_t term = StatusOf(Leader()).term;
  for (int i = 1; i <= 6; ++i) EXPECT_EQ(Ask(i % 3, "INCR n"), std::to_string(i));
  EXPECT_EQ(StatusOf(Leader()).term, term);
}

CLUSTER_TEST(RaftRulesTest, Rule9AFastAndASlowNodeElectALeader) {
  Form(3);
  machine(0).SetSyncTime(kSecond);
  machine(1).SetSyncTime(kSecond);
  for (int i = 0; i < 3; ++i) WriteWithRetries(*this, 2);
  Crash(0);
  WriteWithRetries(*this, 2);
}

CLUSTER_TEST(RaftRulesTest, Rule9ASlowFollowerDoesNotDelayAFailover) {
  Form(3);
  machine(2).SetSyncTime(900 * kMillisecond);
  const std::uint64_t syncs = StatusOf(2).counters.log_syncs;
  WaitUntil("node 2 has measured its disk", [&] {
    EXPECT_EQ(Ask(0, "SET a 1"), "OK");
    Pass(200);
    return StatusOf(2).counters.log_syncs >= syncs + 3;
  });
  machine(2).SetSyncTime(kMillisecond);
  const std::uint64_t began = NowMs();
  Crash(0);
  LeaderOtherThan(0);
  // One slow sync may still be running. Thirty long ticks would take at least 4.5 s.
  EXPECT_LT(NowMs() - began, 2500u);
}

CLUSTER_TEST(RaftRulesTest, Rule10EntriesThatALinkLosesAreSentAgain) {
  Form(3);
  machine(2).network().SetDelay(5 * kMillisecond);
  for (int i = 1; i <= 5; ++i) {
    Block(0, 2);
    EXPECT_EQ(Ask(0, "INCR n"), std::to_string(i));
    ResetLinks(0, 2);
    Heal();
    EXPECT_EQ(Ask(2, "GET n"), '"' + std::to_string(i) + '"');
  }
  EXPECT_EQ(StatusOf(2).counters.snapshots_installed, 1u) << "only the one with which it joined";
}

CLUSTER_TEST(RaftRulesTest, Rule10AValueOfSeveralMebibytesCausesNoElection) {
  settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
  Form(3);
  const std::uint64_t term = StatusOf(0).term;
  // A link then carries 64 KiB in about 20 ms, so the entry takes several election timeouts.
  for (const int i : {1, 2}) machine(i).network().SetDelay(20 * kMillisecond);
  EXPECT_EQ(Ask(0, "SETRANGE large 3000000 end"), "3000003");
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Ask(i, "STRLEN large\nGETRANGE large -3 -1"), "3000003, \"end\"");
    EXPECT_EQ(StatusOf(i).term, term);
  }
}

CLUSTER_TEST(RaftRulesTest, Rule11ANodeVotesWhileItFetchesASnapshot) {
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  ServiceOf(0).settings.snapshot_rate = 32u << 10;
  Start(behind);
  WaitUntil("the fetch has begun", [&] { return IsFetching(*this, behind); });
  Crash(0);
  EXPECT_NE(LeaderOtherThan(0), behind);
  WaitUntil("the fetch has ended", [&] { return ShardOf(behind).log.ready(); });
  EXPECT_EQ(Ask(behind, "EXISTS key0 key15"), "2");
}

CLUSTER_TEST(RaftRulesTest, Rule11ANodeThatFailsToSwitchItsDatabaseKeepsItsOldState) {
  Form(3);
  const int behind = LeaveAFollowerBehind(*this);
  node(behind).may_fail = true;
  Isolate(behind);
  Start(behind);
  machine(behind).faults().Inject({.ops = {FileOp::kRename}, .name = "ENGINE"});
  Heal();
  WaitUntil("the switch has failed", [&] { return node(behind).error.has_value(); });
  CutPower(behind);
  node(behind).may_fail = false;
  Start(behind);
  ExpectEqualReplicas(*this, 3);
}

CLUSTER_TEST(RaftRulesTest, Rule11OneSnapshotSufficesAlthoughTheLeaderChangesDuringTheFetch) {
  Form(3);
  const int behind = LeaveAFollowerBehind(*this), successor = Follower();
  ServiceOf(0).settings.snapshot_rate = 96u << 10;
  Start(behind);
  WaitUntil("the fetch has begun", [&] { return IsFetching(*this, behind); });
  Pass(200);  // The successor hears of the fetch.
  WriteBeyondTheLog(*this, "later");
  Pass(300);  // The successor has the opportunity to drop these entries.
  TransferTo(*this, successor);
  ASSERT_EQ(StatusOf(behind).counters.snapshots_installed, 0u);
  AwaitVoters(3);
  EXPECT_EQ(StatusOf(behind).counters.snapshots_installed, 1u);
}

CLUSTER_TEST(RaftRulesTest, Rule12ALateConfirmationDoesNotServeALaterRead) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
  RespClient early = Connect(2), late = Connect(2);
  Block(0, 2);
  early.Send("GET a");
  Pass(10);
  EXPECT_EQ(Ask(0, "SET a 2"), "OK");
  late.Send("GET a");
  Pass(10);
  EXPECT_FALSE(late.HasReply());
  Heal();
  EXPECT_THAT(early.Read(), testing::AnyOf("\"1\"", "\"2\""));
  EXPECT_EQ(late.Read(), "\"2\"");
}

CLUSTER_TEST(RaftRulesTest, Rule12ADeposedLeaderServesNoStaleRead) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  // The leader's loop is stuck in a sync, so it still believes that it leads.
  machine(0).StallDisk();
  RespClient writer = Connect(0), reader = Connect(0), transaction = Connect(0);
  writer.Send("SET b 1");
  Pass(5);
  Isolate(0);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "SET a 2"), "OK");
  ASSERT_EQ(StatusOf(0).role, Role::kLeader);
  reader.Send("GET a");
  transaction.Send("MULTI\nGET a\nEXEC");
  machine(0).ResumeDisk();
  Pass(100);
  Heal();
  EXPECT_EQ(reader.Read(), "\"2\"");
  EXPECT_EQ(transaction.Read(3), "OK, QUEUED, [\"2\"]");
  EXPECT_EQ(writer.Read(), "OK");
}

CLUSTER_TEST(RaftRulesTest, Rule13ANodeThatHasLostAcknowledgedEntriesEndsAndNamesTheRemedy) {
  Form(3);
  const std::string directory = cluster::RaftDirectory(settings.dir);
  const std::vector<std::string> names = *machine(2).disk().List(directory);
  std::map<std::string, std::string> old_copy;
  for (const std::string& name : names)
    old_copy[directory + "/" + name] = machine(2).disk().Contents(directory + "/" + name);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  EXPECT_EQ(Ask(2, "GET a"), "\"1\"");
  Pass(10);
  CutPower(2);
  machine(2).Boot();
  for (const auto& [path, bytes] : old_copy) machine(2).disk().SetContents(path, bytes);
  node(2).may_fail = true;
  Start(2);
  WaitUntil("the node has failed", [&] { return node(2).error.has_value(); });
  EXPECT_THAT(node(2).error->message(),
              testing::AllOf(HasSubstr("has acknowledged entry"), HasSubstr("cluster rejoin")));
  EXPECT_EQ(Ask(1, "GET a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
