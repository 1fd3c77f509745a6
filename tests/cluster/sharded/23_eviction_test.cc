// Checks that the shards of a cluster share one limit, and keep the hot keys.
#include <string>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/simulated/cache_user.h"
#include "tests/cluster/simulated/option_steps.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(ShardedEvictionTest, HotKeysSurviveASplitAMoveAndAFailover) {
  FormFixed();
  CacheUser user(*this, "allkeys-lru");
  user.Churn(0, kOutsider);
  const int before = user.CachedKeys(0);
  Split(5);
  AwaitSettled();
  EXPECT_EQ(user.CachedKeys(0), before) << "the keys of a sibling must not count";
  Move(4, 0, kOutsider);
  user.Churn(1, kOutsider);
  const int lost = LeaderOf(6);
  Crash(lost);
  user.Churn(kOutsider, (lost + 1) % 3);
  Start(lost);
}

SHARDED_TEST(ShardedEvictionTest, EveryNodeReportsTheSparedDataOfAllShardsTogether) {
  FormFixed();
  WriteSparedHashes(*this);
  for (int i = 0; i < size(); ++i) ExpectSparedHashesToBeReported(*this, i, "Healthy");
  Split(5);
  AwaitSettled();
  Pass(3000);
  ExpectSparedHashesToBeReported(*this, kOutsider, "Healthy");
}

SHARDED_TEST(ShardedEvictionTest, ANodeWithoutAReplicaCountsTheEvictionsOfAllShards) {
  FormFixed();
  CacheUser user(*this, "allkeys-lru");
  user.Churn(kOutsider, kOutsider);
  const int evicted = user.ExpectAllNodesToCountTheEvictions();
  int sum = 0;
  for (int i = 0; i < size(); ++i) sum += user.Statistic(i, "evicted_keys_by_this_node");
  EXPECT_EQ(sum, evicted);
  EXPECT_EQ(user.Statistic(kOutsider, "evicted_keys_by_this_node"), 0);
}

SHARDED_TEST(ShardedEvictionTest, ANewShardDoesNotEvictByTheOptionsFromBeforeAReload) {
  settings.maxmemory = 1;
  ASSERT_TRUE(service::FindSetting("maxmemory-policy").value()->Set(settings, "allkeys-lru").ok());
  FormFixed();
  for (int i = 0; i < size(); ++i) {
    ReloadFlags(
        *this, i,
        {{"maxmemory", "1"}, {"maxmemory-policy", "allkeys-lru"}, {"maxmemory-databases", "1"}});
  }
  ExpectOption(*this, "maxmemory-databases", "1");
  for (const ShardNumber shard : {10u, 11u})
    ASSERT_EQ(Ask(0, "SET " + KeyIn(shard, "k") + " v"), "OK");
  Split(5);
  AwaitSettled();
  EXPECT_EQ(Ask(0, "DBSIZE"), "2");
}

SHARDED_TEST(ShardedEvictionTest, FlagsNeedAllNodesOnlyIfTheyDeleteMore) {
  FormFixed();
  ExpectFlagsToNeedAllVotersOnlyIfTheyDeleteMore(*this, kOutsider);
}

SHARDED_TEST(ShardedEvictionTest, LeadersWithoutTheFlagsKeepTheDatabasesAndTheFeatures) {
  const service::OptionMap kept = {{"maxmemory-databases", "1"},
                                   {"notify-keyspace-events", "eE"},
                                   {"stream-idmp-duration", "500"}};
  const service::OptionMap limit = {{"maxmemory", "1"}, {"maxmemory-policy", "allkeys-lru"}};
  service::OptionMap flags = kept;
  flags.insert(limit.begin(), limit.end());
  for (int i = 0; i <= kOutsider; ++i) SetFlags(*this, AddNode(), flags);
  FormFixed();
  // Only the node without replicas keeps its flags.
  for (int i = 0; i < kOutsider; ++i) {
    SetFlags(*this, i, limit);
    Restart(i);
    AwaitSettled();
  }
  Split(5);
  AwaitSettled();
  for (const auto& [name, value] : kept) ExpectOption(*this, name, value);

  RespClient subscriber = Connect(1);
  subscriber.Ask("SUBSCRIBE __keyevent@1__:evicted");
  for (const ShardNumber shard : Leaves()) {
    EXPECT_THAT(Ask(0, fmt::format("SET {} text\nXADD {} IDMP p 1 * f v\nXINFO STREAM {}",
                                   KeyIn(shard, "k"), KeyIn(shard, "s"), KeyIn(shard, "s"))),
                HasSubstr(R"("idmp-duration" 500)"));
  }
  ASSERT_EQ(Ask(0, "SELECT 1\nSET cached text"), "OK, OK");
  EXPECT_THAT(subscriber.Read(), HasSubstr(R"("cached")"));
  Pass(2500);
  EXPECT_EQ(Ask(0, "DBSIZE"), std::to_string(2 * Leaves().size()));
}

SHARDED_TEST(ShardedEvictionTest, PausedLeadersEvictNothingUntilThePauseEnds) {
  FormFixed();
  CacheUser user(*this, "allkeys-lru");
  // The outsider does not pause, so that it can fill the cache.
  for (int i = 0; i < kOutsider; ++i)
    ServiceOf(i).pause.Begin(service::Pause::Mode::kWrites, service::kForever);
  user.WriteColdKeys(kOutsider, 2 * CacheUser::kCapacity);
  Pass(10'000);  // The shards may fall asleep meanwhile.
  EXPECT_GT(user.CachedKeys(kOutsider), 2 * CacheUser::kCapacity);
  ASSERT_EQ(Ask(0, "CLIENT UNPAUSE"), "OK");
  Pass(10'000);
  EXPECT_LE(user.CachedKeys(kOutsider), CacheUser::kCapacity);
}

SHARDED_TEST(ShardedEvictionTest, AFullCacheSurvivesTheStartOfSharding) {
  Form(3);
  CacheUser user(*this, "allkeys-lfu");
  user.Churn(0, 1);
  Shard();
  user.Churn(0, 1);
  AwaitBalanced();
}

SHARDED_TEST(ShardedEvictionTest, ASleepingShardGivesUpOnlyTheSpaceThatItHasBorrowed) {
  settings.raft_log_size = 8u << 20;  // A shard stays awake while its log exceeds this size.
  FormFixed();
  CacheUser user(*this, "allkeys-lru", TagIn(4));
  user.Churn(0, 1, TagIn(5));
  ExpectUndisturbedSleep(3000);

  // These requests reach only shard 7.
  for (int i = 0; i < 10; ++i) {
    user.WriteColdKeys(0, CacheUser::kCapacity / 5, TagIn(7));
    Pass(300);
    EXPECT_TRUE(IsAsleep(4) && IsAsleep(6));
  }
  AwaitSleep();
  EXPECT_LE(user.CachedKeys(0), CacheUser::kCapacity);
  user.ExpectFullCache(0);
  for (const ShardNumber shard : {5u, 7u}) {
    EXPECT_GT(std::stoi(Ask(0, "BEACH.COUNT \"\" \"\" PREFIX " + TagIn(shard))),
              CacheUser::kCapacity * 4 / 10);
  }
}

SHARDED_TEST(ShardedEvictionTest, TheLimitHoldsWhileTheRootHasNoQuorum) {
  FormFixed();
  GrowTo(5);
  AwaitVoters(5);
  CacheUser user(*this, "allkeys-lru");
  for (const int i : {2, 3, 4}) Crash(i);
  WaitUntil("the root has no leader", [this] { return !FindLeader(); });
  user.Churn(0, 1);
  for (const int i : {2, 3, 4}) Start(i);
}

SHARDED_TEST(ShardedEvictionTest, ANodeWithoutAReplicaPassesNoTouchOn) {
  FormFixed();
  ASSERT_EQ(Ask(kOutsider, "SET k 1\nOBJECT IDLETIME k"), "OK, 0");
  Pass(2500);
  EXPECT_EQ(Ask(kOutsider, "CLIENT NO-TOUCH ON\nSTRLEN k\nSETNX k 2"), "OK, 1, 0");
  Pass(200);
  for (int i = 0; i < size(); ++i) EXPECT_EQ(Ask(i, "OBJECT IDLETIME k"), "2");
  EXPECT_EQ(Ask(kOutsider, "STRLEN k"), "1");
  Pass(200);
  for (int i = 0; i < size(); ++i) EXPECT_EQ(Ask(i, "OBJECT IDLETIME k"), "0");
}

}  // namespace
}  // namespace beachdb::cluster_test
