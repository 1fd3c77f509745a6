// Checks that a node without a replica gives the same answers as one that has the data.
#include <cstdint>
#include <string>

#include "tests/cluster/sharded/rdb_file.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

SHARDED_TEST(OutsiderTest, SyncSendsTheSameFileAsBeforeShardingOrNone) {
  Form(3);
  WriteSample(*this, 0);
  EXPECT_EQ(
      Ask(0, "SELECT 15\nZADD z 1 a 2 b\nXADD x 1-1 f v\nHSET h f v\nHEXPIRE h 9999 FIELDS 1 f"),
      "OK, 2, \"1-1\", 1, [1]");
  EXPECT_EQ(
      Connect(0).AskWords(
          {"FUNCTION", "LOAD", "#!lua name=shells\nredis.register_function('f', function() end)"}),
      "\"shells\"");
  const std::string whole = RdbFileFrom(*this, 0);
  EXPECT_THAT(whole, testing::AllOf(HasSubstr("name=shells"), HasSubstr("sample:hash")));

  Shard();
  AwaitBalanced();
  Operate("BALANCE OFF");
  GrowTo(4);
  AwaitSettled();
  for (const int via : {0, kOutsider}) EXPECT_EQ(RdbFileFrom(*this, via), whole) << via;

  Move(4, 0, kOutsider);
  AwaitSettled();
  for (const int i : {0, 1}) Crash(i);
  EXPECT_EQ(RdbFileFrom(*this, kOutsider), "") << "only shard 4 has a quorum";
  for (const int i : {0, 1}) Start(i);
}

SHARDED_TEST(OutsiderTest, InfoCountsEachAcknowledgedKeyAndAnswersInAnOutage) {
  FormFixed();
  RespClient client = Connect(kOutsider);
  int keys = 0;
  for (const std::string& tag : TagsOfShards(8)) {
    EXPECT_THAT(client.Ask("SET " + tag + " 1\nINFO"),
                HasSubstr("db0:keys=" + std::to_string(++keys) + ","));
  }
  EXPECT_THAT(client.Ask("SELECT 1\nSET a 1 EX 1000\nINFO keyspace"),
              HasSubstr("db1:keys=1,expires=1,"));
  WaitUntil("the three members have reported their nine keys", [&] {
    const auto status = ShardingOf(kOutsider);
    int reported = 0;
    for (const cluster::ShardingStatus::Node& one : status->nodes) {
      for (const cluster::ReplicaReport& replica : one.report.replicas)
        reported += static_cast<int>(replica.keys);
    }
    return reported == 3 * 9;
  });
  Isolate(kOutsider);
  for (int second = 0; second < 8; ++second, Pass(1000)) {
    const std::uint64_t began_ms = NowMs();
    EXPECT_THAT(Ask(kOutsider, "INFO"), HasSubstr(second == 0 ? "db0:keys=8," : "# Keyspace"));
    EXPECT_LT(NowMs() - began_ms, 400u);
  }
  Heal();
}

// The leader is slow to notice that it was replaced, and the outsider hears only that node.
SHARDED_TEST(OutsiderTest, AReadNeverMissesAWriteOfANewerLeader) {
  FormFixed();
  const std::string key = KeyIn(4, "n");
  for (int round = 1; round <= 6; ++round) {
    const int leader = LeaderOf(4), follower = FollowerOf(4);
    RespClient reader = Connect(kOutsider);
    Partition({leader, kOutsider});
    WaitUntil("the other side has a leader", [&] {
      const cluster::NodeId known = StatusOf(follower, 4).leader;
      return known != 0 && known != StatusOf(leader).self;
    });
    EXPECT_EQ(Ask(follower, "INCR " + key), std::to_string(round));
    reader.Send("GET " + key);
    Pass(50);
    Heal();
    EXPECT_EQ(reader.Read(), '"' + std::to_string(round) + '"');
    AwaitSettled();
  }
}

SHARDED_TEST(OutsiderTest, AWriteIsNotResentIfItsShardHasRetiredUnseen) {
  FormFixed();
  // With these options, the node keeps a write open for longer than a parent waits for it.
  ServiceOf(kOutsider).settings.election_timeout = 10 * kSecond;
  ServiceOf(kOutsider).settings.deadline = 120 * kSecond;
  const int leader = LeaderOf(4);
  const std::string key = KeyIn(8, "n");
  RespClient client = Connect(kOutsider, 120 * kSecond);
  Block(leader, kOutsider);
  client.Send("INCR " + key);
  WaitUntil("the write has run", [&] { return Ask(leader, "GET " + key) != "nil"; });
  Isolate(kOutsider);
  const RespClient admin = BeginSplit(4, leader);
  AwaitRetirement(4);
  Pass(1000);
  ASSERT_FALSE(client.HasReply());
  for (int i = 0; i < kOutsider; ++i) ResetLinks(i, kOutsider);
  Heal();
  EXPECT_THAT(client.Read(), StartsWith("-UNKNOWN"));
  EXPECT_EQ(Ask(leader, "GET " + key), "\"1\"");
}

}  // namespace
}  // namespace beachdb::cluster_test
