// Checks on every shard those guarantees of docs/reference/guarantees.md that no campaign judges.
// README.md lists the test of each guarantee.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"
#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

// Sends `lines` once for each of four shards, with "{0}" replaced by the shard's hash tag.
void ExpectInEachShard(SimCluster& sim, int via, const std::string& lines,
                       const testing::Matcher<std::string>& reply) {
  for (const std::string& tag : TagsOfShards(4)) {
    const std::string request = fmt::format(fmt::runtime(lines), tag);
    EXPECT_THAT(sim.Ask(via, request), reply) << request << " on node " << via;
  }
}

void AwaitNoLeadershipOn(ShardedCluster& sim, int i, std::uint64_t timeout) {
  const auto is_led_by_another = [&](ShardNumber shard) {
    return sim.FindLeader(shard).value_or(i) != i;
  };
  sim.WaitUntil(
      "other nodes lead all shards",
      [&] { return std::ranges::all_of(sim.Leaves(), is_led_by_another); }, timeout);
}

SHARDED_TEST(ShardGuaranteesTest, AReadAfterWatchIsNeverStale) {
  FormFixed();
  Operate("TRANSFER " + IdOf(0));
  ExpectInEachShard(*this, 1, "SET {0} old\nGET {0}", R"(OK, "old")");
  DelayLink(0, 1, 100);
  for (const std::string& key : TagsOfShards(4)) {
    RespClient watcher = Connect(1);
    EXPECT_EQ(watcher.Ask("READONLY\nWATCH " + key), "OK, OK");
    EXPECT_EQ(Ask(0, "SET " + key + " new"), "OK");
    EXPECT_EQ(StaleGet(*this, 1, key), "\"old\"");
    EXPECT_EQ(watcher.Ask("GET " + key), "\"new\"");
  }
  DelayLink(0, 1, 0);
}

SHARDED_TEST(ShardGuaranteesTest, AnExpiredKeyNeverReturns) {
  FormFixed();
  for (const int via : {1, kOutsider}) {
    ExpectInEachShard(*this, via, "SET {0} 1 PX 1500", "OK");
    Pass(1520);
    ExpectInEachShard(*this, via, "GET {0}", "nil");
    for (int i = 0; i < size(); ++i) CutPower(i);
    for (int i = 0; i < size(); ++i) machine(i).SetClockError(std::int64_t{-60'000} * via);
    for (int i = 0; i < size(); ++i) Start(i);
    for (int i = 0; i < size(); ++i) ExpectInEachShard(*this, i, "GET {0}", "nil");
  }
}

SHARDED_TEST(ShardGuaranteesTest, DowntimeCountsButOneWrongClockCannotAddToIt) {
  FormFixed();
  const std::uint64_t set_at_ms = NowMs();
  ExpectInEachShard(*this, 0, "SET {0} 1 EX 1000", "OK");
  // New replicas must not mistake this jump for downtime.
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(500'000);
  Split(4);
  Move(5, 0, kOutsider);
  Pass(5000);
  for (int i = 0; i < size(); ++i) CutPower(i);
  Pass(100'000);
  machine(1).SetClockError(86'400'000);
  for (int i = 0; i < size(); ++i) Start(i);
  AwaitSettled();
  for (const std::string& key : TagsOfShards(4)) {
    const int age = 1000 - std::stoi(Ask(kOutsider, "TTL " + key));
    EXPECT_NEAR(age, static_cast<double>(NowMs() - set_at_ms) / 1000, 3) << key;
  }
}

SHARDED_TEST(ShardGuaranteesTest, ADamagedLeaderStopsNoShardAndIsReplaced) {
  FormFixed();
  Operate("TRANSFER " + IdOf(0));
  for (const std::string& tag : TagsOfShards(4)) WriteBeyondTheLog(*this, tag);
  EXPECT_EQ(Ask(0, "BEACH.FLUSH\nBEACH.COMPACT"), "OK, OK");
  std::vector<std::string> databases;
  VisitReplicas(0, [&](const service::Shard& replica) {
    if (replica.number != kRootShard) databases.push_back(replica.db.path());
  });
  for (const std::string& database : databases) DamageTablesIn(machine(0).file_system(), database);
  SteadyLoad load(*this, {1, kOutsider});
  EXPECT_THAT(Ask(0, "BEACH.VERIFY DEEP"), HasSubstr(".sst"));
  AwaitNoLeadershipOn(*this, 0, 5 * kSecond);
  AwaitBalanced();
  load.Finish(5000);
  Operate("COMPARE");
}

SHARDED_TEST(ShardGuaranteesTest, ALeaderWithLittleSpaceOrSlowSyncsHandsOver) {
  FormFixed();
  Operate("TRANSFER " + IdOf(0));
  Pass(2000);
  machine(0).faults().LimitSpace(1u << 20);
  AwaitNoLeadershipOn(*this, 0, 5 * kSecond);
  ExpectInEachShard(*this, kOutsider, "SET {0} 1", "OK");
  EXPECT_THAT(Ask(1, "BEACH.CLUSTER STATUS"), HasSubstr("is low on disk space"));
  machine(0).faults().LimitSpace(1ULL << 40);

  Operate("TRANSFER " + IdOf(1));
  SteadyLoad load(*this, {kOutsider});
  machine(1).SetSyncTime(80 * kMillisecond);
  AwaitNoLeadershipOn(*this, 1, 20 * kSecond);
  load.Finish(5000);
  EXPECT_THAT(Ask(2, "BEACH.CLUSTER STATUS"), HasSubstr("much slower"));
}

SHARDED_TEST(ShardGuaranteesTest, AnElectionSucceedsWithSyncsOfASecond) {
  FormFixed();
  Operate("TRANSFER " + IdOf(0));
  for (int i = 0; i < size(); ++i) machine(i).SetSyncTime(kSecond);
  Pass(5000);
  Crash(0);
  AwaitNoLeadershipOn(*this, 0, 20 * kSecond);
  for (const std::string& key : TagsOfShards(4))
    WaitUntil("a write succeeds", [&] { return Ask(kOutsider, "SET " + key + " 1") == "OK"; });
  for (int i = 0; i < size(); ++i) machine(i).SetSyncTime(kMillisecond);
  Start(0);
}

SHARDED_TEST(ShardGuaranteesTest, IdleReplicasCompareThemselvesAtMidnight) {
  constexpr std::uint64_t kDayMs = 86'400'000;
  Pass(2 * kDayMs - 15'000 - world.clock().WallMicros() / 1000 % kDayMs);
  FormFixed();
  const auto has_compared = [this](ShardNumber shard) {
    const ClusterStatus status = StatusOf(LeaderOf(shard), shard);
    return std::ranges::all_of(status.members, [](const cluster::MemberStatus& member) {
      return member.report && member.report->checksum.index != 0;
    });
  };
  Pass(2000);
  EXPECT_TRUE(std::ranges::none_of(Leaves(), has_compared));
  WaitUntil("all shards have compared their replicas",
            [&] { return std::ranges::all_of(Leaves(), has_compared); });
}

SHARDED_TEST(ShardGuaranteesTest, ACursorWorksOnEveryNode) {
  FormFixed();
  ExpectInEachShard(*this, 0, "MSET {0}a 1 {0}b 1 {0}c 1", "OK");
  std::string cursor = "0", seen;
  int pages = 0;
  for (; pages == 0 || cursor != "0"; ++pages, Pass(10)) {
    const std::string reply = Ask(pages % size(), "SCAN " + cursor + " COUNT 2");
    ASSERT_THAT(reply, StartsWith("[\""));
    ASSERT_LT(pages, 50);
    cursor = reply.substr(2, reply.find('"', 2) - 2);
    seen += reply;
  }
  EXPECT_GT(pages, size());
  EXPECT_EQ(std::ranges::count(seen, '{'), 12) << seen;
}

}  // namespace
}  // namespace beachdb::cluster_test
