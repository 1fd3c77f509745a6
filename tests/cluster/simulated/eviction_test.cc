// Checks that a cluster evicts as one cache, whichever nodes serve the reads and whichever leads.
#include <string>
#include <vector>

#include "raft_store/offline.h"
#include "server_base/cache_report.h"
#include "service/write/low_space.h"
#include "tests/cluster/simulated/cache_user.h"
#include "tests/cluster/simulated/option_steps.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

void ExpectHotKeysToSurviveAFailover(SimCluster& sim, const std::string& policy) {
  sim.Form(3);
  CacheUser user(sim, policy);
  user.Churn(/*writer=*/2, /*reader=*/1);
  // The new leader evicts before any further read, and has served none of the earlier ones.
  TransferTo(sim, 2);
  user.WriteColdKeys(2, CacheUser::kCapacity / 2);
  user.ExpectFullCache(1);
  sim.Crash(2);
  const int leader = sim.LeaderOtherThan(2);
  user.Churn(leader, sim.Follower());
  sim.Start(2);
  ExpectEqualReplicas(sim, 3);
}

CLUSTER_TEST(ClusterEvictionTest, KeysThatAFollowerReadsSurviveUnderLru) {
  ExpectHotKeysToSurviveAFailover(*this, "allkeys-lru");
}

CLUSTER_TEST(ClusterEvictionTest, KeysThatAFollowerReadsSurviveUnderLfu) {
  ExpectHotKeysToSurviveAFailover(*this, "allkeys-lfu");
}

CLUSTER_TEST(ClusterEvictionTest, EveryNodeCountsTheEvictionsOfAllLeaders) {
  Form(3);
  CacheUser user(*this, "allkeys-lru");
  user.Churn(/*writer=*/1, /*reader=*/2);
  const int first = user.ExpectAllNodesToCountTheEvictions();
  TransferTo(*this, 1);
  user.Churn(/*writer=*/0, /*reader=*/2);
  const int both = user.ExpectAllNodesToCountTheEvictions();
  EXPECT_EQ(user.Statistic(0, "evicted_keys_by_this_node"), first);
  EXPECT_EQ(user.Statistic(1, "evicted_keys_by_this_node"), both - first);
  EXPECT_EQ(user.Statistic(2, "evicted_keys_by_this_node"), 0);

  // The other nodes keep the count of a node that restarts, and add its later evictions.
  Restart(0);
  AwaitVoters(3);
  TransferTo(*this, 0);
  user.Churn(/*writer=*/1, /*reader=*/2);
  Pass(2000);
  const int later = user.Statistic(0, "evicted_keys_by_this_node");
  EXPECT_GT(later, 0);
  EXPECT_EQ(user.Statistic(2, "evicted_keys"), both + later);
  EXPECT_EQ(user.Statistic(0, "evicted_keys"), both - first + later);

  ASSERT_EQ(Ask(2, "CONFIG RESETSTAT"), "OK");
  Pass(2000);
  EXPECT_EQ(user.Statistic(2, "evicted_keys"), 0);
}

CLUSTER_TEST(ClusterEvictionTest, StoredOptionsOverrideTheWiderOnesOfANewLeader) {
  Form(3);
  CacheUser user(*this, "allkeys-lru");
  for (int i = 0; i < 3; ++i) {
    CutPower(i);
    service::Settings& own = node(i).settings;
    ASSERT_TRUE(service::FindSetting("maxmemory").value()->Set(own, "1000").ok());
    ASSERT_TRUE(service::FindSetting("maxmemory-policy").value()->Set(own, "allkeys-random").ok());
  }
  for (int i = 1; i < 3; ++i) Start(i);
  const int leader = Leader();
  user.Churn(leader, Follower());
  EXPECT_EQ(Ask(Follower(), "CONFIG GET maxmemory-databases"), R"(["maxmemory-databases" "0"])");
  Pass(2000);
  EXPECT_THAT(Ask(Follower(), "INFO"),
              HasSubstr("evictable_bytes:" +
                        std::to_string(user.CachedKeys(leader) * CacheUser::kKeyBytes)));
}

service::OptionMap EvictAllOf(const std::string& databases) {
  service::OptionMap flags = {{"maxmemory", "1"}, {"maxmemory-policy", "allkeys-lru"}};
  if (!databases.empty()) flags["maxmemory-databases"] = databases;
  return flags;
}

// Lets the node lead, and expects that it evicts from database 1 only, or not at all.
void ExpectEvictionUnder(SimCluster& sim, int leader, bool evicts) {
  sim.AwaitVoters(3);
  if (sim.Leader() != leader) TransferTo(sim, leader);
  ASSERT_EQ(sim.Ask(leader, "SET durable text\nSELECT 1\nSET cached text"), "OK, OK, OK");
  sim.Pass(2500);
  EXPECT_EQ(sim.Ask(leader, "EXISTS durable\nSELECT 1\nEXISTS cached"),
            evicts ? "1, OK, 0" : "1, OK, 1");
}

CLUSTER_TEST(ClusterEvictionTest, ALeaderWithoutTheFlagKeepsTheStoredDatabases) {
  for (const char* databases : {"1", "1", ""}) SetFlags(*this, AddNode(), EvictAllOf(databases));
  Form(3);
  ExpectEvictionUnder(*this, 2, /*evicts=*/true);
  SetFlags(*this, 1, EvictAllOf(""));
  Restart(1);
  ExpectEvictionUnder(*this, 1, /*evicts=*/true);
}

CLUSTER_TEST(ClusterEvictionTest, FlagsNeedAllVotersOnlyIfTheyDeleteMore) {
  Form(3);
  ExpectFlagsToNeedAllVotersOnlyIfTheyDeleteMore(*this, 2);
}

CLUSTER_TEST(ClusterEvictionTest, ANodeThatJoinsForgetsTheFlagsOfItsStandaloneStart) {
  SetFlags(*this, AddNode(), EvictAllOf("1"));
  AddNode();
  service::Settings& last = node(AddNode()).settings;
  last.cluster = service::kClusterOff;
  SetFlags(*this, 2, EvictAllOf("1"));
  Start(2);
  Stop(2);
  Start(0);
  Pass(1000);
  last.cluster = service::kClusterJoin;
  SetFlags(*this, 2, {});
  for (const int i : {1, 2}) Start(i);
  ExpectEvictionUnder(*this, 2, /*evicts=*/true);
}

CLUSTER_TEST(ClusterEvictionTest, AnUpgradeStoresOnlyTheDatabasesThatAllVotersName) {
  for (const char* databases : {"1", "1", "2"}) {
    const int i = AddNode();
    node(i).version = cluster::kOldestVersion;
    SetFlags(*this, i, EvictAllOf(databases));
  }
  Form(3);
  for (int i = 0; i < 3; ++i) {
    node(i).version = cluster::kProtocolVersion;
    Stop(i);
  }
  for (int i = 0; i < 3; ++i) Start(i);
  ExpectEvictionUnder(*this, 0, /*evicts=*/false);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"),
              testing::AllOf(HasSubstr("Not healthy"), HasSubstr("name no common database")));
  ReloadFlags(*this, 2, EvictAllOf(""));
  ExpectEvictionUnder(*this, 2, /*evicts=*/true);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"), StartsWith("\"Healthy"));
}

CLUSTER_TEST(ClusterEvictionTest, APolicyThatIsSetDuringAnUpgradeKeepsTheDatabasesOfItsLeader) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  node(0).settings.maxmemory_databases = "1";
  Form(3);
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru"), "OK");
  ExpectEvictionUnder(*this, 1, /*evicts=*/true);
}

CLUSTER_TEST(ClusterEvictionTest, AServerThatHasLeftItsClusterKeepsTheStoredDatabases) {
  settings.maxmemory = 1;
  ASSERT_TRUE(service::FindSetting("maxmemory-policy").value()->Set(settings, "allkeys-lru").ok());
  Form(1);
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory-databases 1\nSET durable v"), "OK, OK");
  Stop(0);
  Options options;
  options.environment = &machine(0);
  ASSERT_TRUE(cluster::Leave("/db", options).ok());
  node(0).settings.cluster = service::kClusterOff;
  Start(0);
  Pass(2500);
  EXPECT_EQ(Ask(0, "EXISTS durable"), "1");
}

CLUSTER_TEST(ClusterEvictionTest, ItCanBeTurnedOnWhenTheDiskIsFull) {
  Form(1);
  ASSERT_EQ(Ask(0, "SET k v"), "OK");
  machine(0).faults().LimitSpace(100'000);
  WaitUntil("values are refused", [&] { return Ask(0, "SET k v").starts_with("-TRYAGAIN"); });
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru"), "OK");
  WaitUntil("the key is evicted", [&] { return Ask(0, "EXISTS k") == "0"; });
}

CLUSTER_TEST(ClusterEvictionTest, ForwardedWritesThatWaitForEvictionRunOnce) {
  Form(3);
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 20k maxmemory-policy volatile-lru"), "OK");
  std::vector<RespClient> writers;
  while (writers.size() < 10) writers.push_back(Connect(Follower()));
  for (int round = 0; round < 10; ++round) {
    for (RespClient& client : writers) {
      client.Send(
          R"lua(EVAL "redis.call('SETEX', redis.call('INCR', 'runs'), 99, ('v'):rep(4000))" 0)lua");
    }
    for (RespClient& client : writers) EXPECT_EQ(client.Read(), "nil");
    EXPECT_LE(std::stoi(Ask(Leader(), "DBSIZE")), 8);
  }
  EXPECT_EQ(Ask(Follower(), "GET runs"), R"("100")");
  EXPECT_GT(ShardOf(Leader()).service.metrics.writes_awaiting_eviction, 0u);
}

CLUSTER_TEST(ClusterEvictionTest, EveryNodeReportsSparedDataAndIsUnhealthyOnceADiskRunsLow) {
  Form(3);
  WriteSparedHashes(*this);
  TransferTo(*this, 1);
  Pass(3000);
  for (int i = 0; i < 3; ++i) ExpectSparedHashesToBeReported(*this, i, "Healthy");
  // The node itself is not low on space yet.
  machine(2).faults().LimitSpace(service::LowSpaceMark(settings) * 19 / 10);
  for (int i = 0; i < 3; ++i) ExpectSparedHashesToBeReported(*this, i, "Not healthy");
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"), HasSubstr("the disk is running low"));

  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory-databases 0"), "OK");
  WaitUntil("the hashes are evicted", [&] { return std::stoi(Ask(0, "DBSIZE")) < 70; });
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"), testing::Not(HasSubstr("eviction spares")));
}

CLUSTER_TEST(ClusterEvictionTest, ANodeOfVersion3GetsTheSizesWithoutTheSparedOnes) {
  for (int i = 0; i < 3; ++i) node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  for (const int i : {0, 1}) {
    node(i).version = cluster::kProtocolVersion;
    Restart(i);
    AwaitVoters(3);
  }
  if (Leader() != 0) TransferTo(*this, 0);
  ASSERT_EQ(Ask(0, "SET k v"), "OK");
  WriteSparedHashes(*this);
  EXPECT_THAT(Ask(1, "INFO"), HasSubstr("evictable_bytes:26\r\nspared_bytes:30000\r"));
  EXPECT_THAT(Ask(2, "INFO"), HasSubstr("evictable_bytes:26\r\nspared_bytes:0\r"));
}

CLUSTER_TEST(ClusterEvictionTest, APausedLeaderEvictsNothingAndDelaysNoForwardedWrite) {
  Form(3);
  CacheUser user(*this, "allkeys-lru");
  // Only the leader pauses, as it does for a client of Redis Cluster.
  ServiceOf(0).pause.Begin(service::Pause::Mode::kWrites, service::kForever);
  user.WriteColdKeys(1, 2 * CacheUser::kCapacity);
  Pass(2500);
  EXPECT_GT(user.CachedKeys(1), 2 * CacheUser::kCapacity);
  ASSERT_EQ(Ask(0, "CLIENT UNPAUSE"), "OK");
  WaitUntil("eviction has resumed", [&] { return user.CachedKeys(1) <= CacheUser::kCapacity; });
}

CLUSTER_TEST(ClusterEvictionTest, AllNodesAgreeOnAnIdleTime) {
  Form(3);
  ASSERT_EQ(Ask(0, "SET k 1"), "OK");
  EXPECT_EQ(Ask(1, "OBJECT IDLETIME k"), "0");
  Pass(5000);
  EXPECT_EQ(Ask(2, "STRLEN k"), "1");
  Pass(2200);
  EXPECT_EQ(Ask(1, "CLIENT NO-TOUCH ON\nSETNX k 2"), "OK, 0");  // It runs on the leader.
  Pass(200);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "OBJECT IDLETIME k"), "2");
}

}  // namespace
}  // namespace beachdb::cluster_test
