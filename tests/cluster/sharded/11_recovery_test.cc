// Checks that an operator can bring a cluster back after it has lost nodes for good.
#include <string>
#include <vector>

#include "raft_store/offline_shards.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

using testing::ElementsAre;

// Starts a node that is banned, and expects that it serves no data and disturbs no other node.
void ExpectBannedNodeStaysOut(ShardedCluster& sim, int banned, int via) {
  const std::string key = KeyIn(4, "banned");
  const std::size_t members = sim.StatusOf(via).members.size(), terms = sim.terms_with_leader();
  EXPECT_EQ(sim.Ask(via, "SET " + key + " current"), "OK");
  sim.Start(banned);
  sim.WaitUntil("the node's status names its ban", [&] {
    return sim.Ask(banned, "BEACH.CLUSTER STATUS").find("is banned") != std::string::npos;
  });
  EXPECT_THAT(sim.Ask(banned, "SET " + key + " outdated"), StartsWith("-"));
  EXPECT_THAT(sim.Ask(banned, "GET " + key), StartsWith("-"));
  SteadyLoad(sim, {via}).Finish();
  EXPECT_EQ(sim.Ask(via, "GET " + key), "\"current\"");
  EXPECT_EQ(sim.StatusOf(via).members.size(), members);
  EXPECT_EQ(sim.terms_with_leader(), terms);
  sim.Crash(banned);
}

SHARDED_TEST(RecoveryTest, TheRootAndAllShardsAreRecoveredAndABannedNodeReturns) {
  FormFixed();
  WriteSample(*this, 0);
  ExpectSample(*this, 0);
  const std::vector<cluster::NodeId> lost = {StatusOf(1).self, StatusOf(2).self};
  const cluster::ClusterId id = StatusOf(0).cluster;
  CutPower(1);
  CutPower(2);
  Stop(0);
  RecoverRootOn(0, lost);
  Start(0);
  AwaitVoters(2);
  EXPECT_EQ(StatusOf(kOutsider).cluster, id);
  EXPECT_THAT(Ask(kOutsider, "GET " + KeyIn(4, "a")), StartsWith("-TRYAGAIN"));

  // A shard that is recovered serves its slots while the others still wait.
  Stop(0);
  RecoverShardsOn(0, {4});
  Start(0);
  WaitUntil("shard 4 is served",
            [&] { return Ask(kOutsider, "SET " + KeyIn(4, "a") + " 1") == "OK"; });
  EXPECT_THAT(Ask(kOutsider, "GET " + KeyIn(5, "a")), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(Ask(kOutsider, "DEL " + KeyIn(4, "a")), "1");
  Stop(0);
  RecoverShardsOn(0, {5, 6, 7});
  Start(0);
  Start(AddNode());
  AwaitVoters(3);
  AwaitBalanced();
  for (const ShardNumber shard : Leaves()) EXPECT_THAT(MembersOf(shard), ElementsAre(0, 3, 4));
  ExpectSampleEverywhere(*this);
  Split(4);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
  ExpectBannedNodeStaysOut(*this, 1, kOutsider);
}

SHARDED_TEST(RecoveryTest, OnlyOneShardLosesItsQuorum) {
  FormFixed();
  GrowTo(5);
  for (const ShardNumber shard : {5u, 6u, 7u}) Move(shard, 1, kOutsider);
  AwaitSettled();
  WriteSample(*this, 0);
  ExpectSample(*this, 0);
  const std::string first = IdOf(1), second = IdOf(2);
  EXPECT_THAT(TryToOperate("REMOVE " + first + " FORCE", 0), HasSubstr("is alive"));
  CutPower(1);
  CutPower(2);
  EXPECT_THAT(Ask(4, "GET " + KeyIn(4, "a")), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(Ask(4, "EXISTS " + KeyIn(5, "absent")), "0");
  Operate("REMOVE " + first + " FORCE", 4);
  Operate("REMOVE " + second + " FORCE", 4);
  Stop(0);
  RecoverShardsOn(0, {4});
  Start(0);
  AwaitBalanced();
  for (const ShardNumber shard : Leaves()) EXPECT_THAT(MembersOf(shard), ElementsAre(0, 3, 4));
  ExpectSampleEverywhere(*this);
  ExpectBannedNodeStaysOut(*this, 2, 4);
}

// The operator recovers a survivor that is not the most recent one. The other survivor must give up
// the writes that only it has.
SHARDED_TEST(RecoveryTest, AReplicaThatIsAheadOfTheRecoveredOneIsReplaced) {
  FormFixed();
  WriteSample(*this, 0);
  ExpectSample(*this, 0);
  const std::vector<cluster::NodeId> lost = {StatusOf(2).self, StatusOf(kOutsider).self};
  Stop(0);
  EXPECT_EQ(Ask(1, "SET " + KeyIn(4, "late") + " 1"), "OK");
  CutPower(2);
  CutPower(kOutsider);
  RecoverRootOn(0, lost);
  RecoverShardsOn(0, Leaves());
  Start(0);
  AwaitVoters(2);
  AwaitBalanced();
  EXPECT_THAT(MembersOf(4), ElementsAre(0, 1));
  EXPECT_EQ(Ask(1, "EXISTS " + KeyIn(4, "late")), "0");
  ExpectSampleEverywhere(*this);
}

// The two lost nodes have died just after the seal, so the children never had a quorum.
SHARDED_TEST(RecoveryTest, TheChildrenOfAnUnfinishedSplitAreRecovered) {
  FormFixed();
  WriteSample(*this, 0);
  const int survivor = LeaderOf(4);
  const std::vector<int> others = {FollowerOf(4), FollowerOf(4, 1)};
  ExpectSample(*this, survivor);
  const std::vector<cluster::NodeId> lost = {StatusOf(others[0]).self, StatusOf(others[1]).self};
  AtSeal(4, [&](int /*node*/) {
    for (const int i : others) machine(i).CutPower({});
  });
  const RespClient admin = BeginSplit(4, survivor);
  AwaitSeal(4);
  for (const int i : others) CutPower(i);
  WaitUntil("the survivor has both children",
            [&] { return ReportOf(survivor, 8) && ReportOf(survivor, 9); });
  Stop(survivor);
  RecoverRootOn(survivor, lost);
  const Result<cluster::AppliedState> parent =
      cluster::StoppedShardedNode::Lock("/db", OfflineOptionsOf(survivor))->Recover(4);
  ASSERT_FALSE(parent.ok());
  EXPECT_THAT(parent.error().message(), HasSubstr("shard 4 has split"));
  RecoverShardsOn(survivor, Leaves());
  Start(survivor);
  AwaitVoters(2);
  AwaitRetirement(4);
  AwaitBalanced();
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(RecoveryTest, ADiscardedReplicaIsReplaced) {
  FormFixed();
  WriteSample(*this, 0);
  Stop(1);
  const Result<std::string> copy =
      cluster::StoppedShardedNode::Lock("/db", OfflineOptionsOf(1))->Discard(4);
  ASSERT_TRUE(copy.ok()) << copy.error().ToString();
  EXPECT_THAT(DirectoriesOf(1), ElementsAre(5, 6, 7));
  Start(1);
  ExpectSample(*this, 1);
  WaitUntil("the members of shard 4 have changed",
            [&] { return history().LatestMembers(4) != nullptr; });
  AwaitBalanced();
  EXPECT_EQ(MembersOf(4).size(), 3u);
  ExpectSampleEverywhere(*this);
}

}  // namespace
}  // namespace beachdb::cluster_test
