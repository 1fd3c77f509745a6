// Turns sharding on, and restarts the nodes. These are the simplest tests of a sharded cluster.
#include <cstdint>
#include <string>

#include "raft_store/member_directory.h"
#include "replication/cluster_node.h"
#include "replication/group_node.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/stored_clusters.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(TurningOnTest, AnUnshardedClusterWritesNoShardedFormat) {
  Form(3);
  WriteSample(*this, 1);
  EXPECT_THAT(TryToOperate("SPLIT 1"), StartsWith("-"));
  TryToOperate("SHARD 0 DRY-RUN");
  for (int i = 0; i < 3; ++i) Restart(i);
  AwaitVoters(3);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(ShardingOf(i), nullptr);
    EXPECT_EQ(ServiceOf(i).shard_view(), nullptr);
    EXPECT_THAT(
        *machine(i).disk().List("/db"),
        testing::Each(testing::Not(testing::AnyOf(HasSubstr("SHARDS"), HasSubstr("shards")))));
    EXPECT_THAT(machine(i).disk().Contents("/db/NODE"),
                testing::AllOf(StartsWith("beachdb-node 4 "), testing::Not(HasSubstr("shard"))));
  }
  EXPECT_EQ(history().splits(), 0u);
  EXPECT_FALSE(history().LatestMembers(kRootShard)->sharding.has_value());
  EXPECT_EQ(hazards["shard-frame-sent"], 0u);
}

SHARDED_TEST(TurningOnTest, OneEmptyNodeSplitsInTwo) {
  Form(1);
  Shard();
  AwaitSettled();
  EXPECT_THAT(Leaves(), testing::ElementsAre(2, 3));
  for (const ShardNumber shard : Leaves())
    EXPECT_EQ(Ask(0, "SET " + KeyIn(shard, "a") + " 1\nGET " + KeyIn(shard, "a")), "OK, \"1\"");
}

SHARDED_TEST(TurningOnTest, OneNodeKeepsItsData) {
  Form(1);
  WriteSample(*this, 0);
  Shard();
  ExpectSample(*this, 0);
  AwaitSettled();
  ExpectSample(*this, 0);
  Restart(0);
  ExpectSample(*this, 0);
}

SHARDED_TEST(TurningOnTest, TheLeaderRefusesToHashAnIndexThatTheCallerHasMissed) {
  Form(1);
  ASSERT_EQ(Ask(0, "FT.CREATE late SCHEMA t TAG"), "OK");
  EXPECT_THAT(TryToOperate("SHARD 0"), HasSubstr("database 0 has the search index 'late'"));

  // The command continues like this if its check has run before the FT.CREATE.
  cluster::Layout layout;
  layout.kinds[0] = cluster::Layout::kHashed;
  auto& root = dynamic_cast<cluster::ClusterNode&>(*ServiceOf(0).cluster);
  root.BeginSharding(layout);
  Pass(2000);
  EXPECT_FALSE(root.members().sharding.has_value());
  EXPECT_EQ(Ask(0, "HSET d t a\nFT._LIST"), R"(1, ["late"])");
  EXPECT_EQ(Ask(0, "FT.DROPINDEX late"), "OK");
  Shard();
}

// Sends FT.CREATE `delay_ms` after the request for sharding, through another node. The delay may be
// negative.
class IndexDuringSharding : public ShardedCluster {
 public:
  explicit IndexDuringSharding(int delay_ms) : ShardedCluster(SeedFromEnvironment(1)) {
    RunChecked([&] {
      Form(3);
      constexpr const char* kCreate = "FT.CREATE shells SCHEMA t TAG";
      const int follower = Follower();
      RespClient client = Connect(Leader(), 120 * kSecond);
      if (delay_ms < 0) {
        client.Send(kCreate);
        Pass(static_cast<std::uint64_t>(-delay_ms));
      }
      RespClient admin = BeginSplit(kRootShard, follower);
      if (delay_ms >= 0) {
        Pass(static_cast<std::uint64_t>(delay_ms));
        client.Send(kCreate);
      }
      const std::string created = client.Read();
      const std::string sharded = admin.Read();
      is_created = created == "OK";
      EXPECT_THAT(is_created ? sharded : created,
                  HasSubstr(is_created ? "has the search index 'shells'" : "is hashed"));
      EXPECT_EQ(Ask(0, "SET a 1\nFT._LIST"), is_created ? R"(OK, ["shells"])" : "OK, []");
    });
  }

  bool is_created = false;
};

TEST(TurningOnTest, OfShardingAndAConcurrentIndexExactlyOneSucceeds) {
  EXPECT_TRUE(IndexDuringSharding(-64).is_created);
  for (const int delay_ms : {-8, -2, -1, 0, 1, 2, 4, 8, 32, 128}) {
    SCOPED_TRACE(delay_ms);
    const IndexDuringSharding run(delay_ms);
  }
  EXPECT_FALSE(IndexDuringSharding(256).is_created);
}

SHARDED_TEST(TurningOnTest, ThreeNodesEndWithFourShards) {
  Form(3);
  WriteSample(*this, 0);
  Operate("SHARD 0", Follower());
  ExpectSampleEverywhere(*this);
  AwaitBalanced();
  EXPECT_THAT(Leaves(), testing::ElementsAre(4, 5, 6, 7));
  for (const ShardNumber shard : Leaves())
    EXPECT_THAT(MembersOf(shard), testing::ElementsAre(0, 1, 2));
  ExpectSampleEverywhere(*this);
}

SHARDED_TEST(TurningOnTest, ClientsKeepWorking) {
  Form(3);
  SteadyLoad load(*this, {0, 1, 2});
  Pass(300);
  Shard();
  AwaitBalanced();
  load.Finish();
}

SHARDED_TEST(TurningOnTest, ASlowCreationOfTheChildrenOnlyDelaysClients) {
  Form(1);
  SteadyLoad load(*this, {0});
  AtSeal(kRootShard, [this](int i) { machine(i).SetSyncTime(800 * kMillisecond); });
  const RespClient admin = BeginSplit(kRootShard, 0);
  AwaitSeal(kRootShard);
  Pass(4500);
  EXPECT_FALSE(FindLeader(2).has_value());
  machine(0).SetSyncTime(kMillisecond);
  AwaitSettled();
  load.Finish(/*pause_ms_max=*/6000);
}

SHARDED_TEST(TurningOnTest, TheHashedDatabasesArePermanent) {
  Form(3);
  for (const char* wrong : {"SHARD 16", "SHARD 0 16 DRY-RUN", "SHARD -1", "SHARD x"}) {
    EXPECT_THAT(TryToOperate(wrong), testing::AllOf(StartsWith("-ERR"), HasSubstr("from 0 to 15")))
        << wrong;
  }
  Shard("0 3");
  EXPECT_THAT(TryToOperate("SHARD 1"), StartsWith("-"));
  const std::string rename = "RENAME " + KeyIn(2, "a") + " " + KeyIn(3, "a");
  EXPECT_THAT(Ask(1, "SELECT 3\n" + rename), StartsWith("OK, -CROSSSLOT"));
  EXPECT_EQ(Ask(1, "SELECT 1\n" + rename), "OK, -ERR no such key");
}

SHARDED_TEST(TurningOnTest, FiveVotersKeepFiveReplicas) {
  Form(5);
  Shard();
  AwaitBalanced();
  for (const ShardNumber shard : Leaves()) EXPECT_EQ(MembersOf(shard).size(), 5u);
}

SHARDED_TEST(TurningOnTest, DirectoriesOfVersion1AreUpgradedAndSharded) {
  const StoredCluster& stored = ClustersOfOldVersions().front();
  AddStoredMembers(*this, stored);
  Form(3);
  Shard();
  AwaitSettled();
  for (int i = 0; i < 3; ++i) ExpectStoredStrings(*this, stored, i);
}

// The settings keep the members, and thus the version, from changing until the root has retired.
SHARDED_TEST(TurningOnTest, ARootOfVersion2ThatHasItsSettingsIsSealedBeforeItsVersionRises) {
  node(AddNode()).settings.cluster = service::kClusterJoin;
  const cluster::Membership members{
      {{0, true, {PeerAddress(0), ""}}}, cluster::kShardsVersion, 0, cluster::ShardingSettings()};
  cluster::NodeIdentity identity = *cluster::FoundCluster("/db", OfflineOptionsOf(0), members);
  identity.sharded = true;
  ASSERT_TRUE(cluster::WriteNodeIdentity(machine(0).file_system(), "/db", identity).ok());
  Start(0);
  AwaitRetirement(kRootShard);
  WaitUntil("the version has risen",
            [&] { return StatusOf(0).version == cluster::kProtocolVersion; });
  EXPECT_EQ(Ask(0, "JSON.SET a $ 1"), "OK");
}

SHARDED_TEST(ShardedRestartTest, ANodeWithoutReplicasServesAllShards) {
  FormFixed();
  WriteSample(*this, kOutsider);
  ExpectSampleEverywhere(*this);
  Restart(kOutsider);
  ExpectSample(*this, kOutsider);
}

SHARDED_TEST(ShardedReadinessTest, ANodeThatCannotSendIsNotReady) {
  FormFixed();
  for (int i = 0; i < 3; ++i) Block(kOutsider, i);
  WaitUntil(
      "the node is not ready", [this] { return !ServiceOf(kOutsider).ready(); }, 5 * kSecond);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(ServiceOf(i).ready()) << "node " << i;
  Heal();
}

SHARDED_TEST(ShardedRestartTest, ARollingRestartOnlyDelaysTheOtherClients) {
  FormFixed();
  WriteSample(*this, 0);
  SteadyLoad load(*this, {kOutsider});
  for (int i = 0; i < 3; ++i) {
    Restart(i);
    AwaitSettled();
  }
  load.Finish();
  ExpectSampleEverywhere(*this);
}

// When all nodes are stopped together, each sees live voters that refuse to take over.
SHARDED_TEST(ShardedRestartTest, AllShardsShareOneWaitForSuccessors) {
  Form(2);
  Shard();
  AwaitSettled();
  VisitReplicas(1, [](service::Shard& replica) {
    static_cast<cluster::GroupNode*>(replica.group)->BeginHandOver();
  });
  Pass(300);
  for (const ShardNumber shard : Leaves()) ASSERT_EQ(LeaderOf(shard), 0);
  const std::uint64_t began_ms = NowMs();
  Stop(0);
  EXPECT_LT(NowMs() - began_ms, 10 * settings.election_timeout / kMillisecond);
  Restart(1);
  Start(0);
}

SHARDED_TEST(ShardedRestartTest, AllNodesLosePower) {
  FormFixed();
  WriteSample(*this, 0);
  for (int i = 0; i < size(); ++i) machine(i).CutPower({});
  for (int i = 0; i < size(); ++i) CutPower(i);
  for (int i = 0; i < size(); ++i) Start(i);
  AwaitSettled();
  ExpectSampleEverywhere(*this);
}

}  // namespace
}  // namespace beachdb::cluster_test
