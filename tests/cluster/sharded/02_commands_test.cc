// Checks the commands of a cluster whose shards do not change. A standalone server is the model.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/cluster/sharded/test_load.h"

namespace beachdb::cluster_test {
namespace {

// In these requests, {0} and {1} are hash tags, and {2} is a number. The tags usually differ.
// clang-format off
constexpr const char* kModelRequests[] = {
    // One slot.
    "SET {0}a {2}", "GET {0}a", "INCR {0}a", "APPEND {0}b {2}", "GETDEL {0}b", "TYPE {0}h",
    "SET {0}c {2} EX 100000", "PERSIST {0}c", "RENAME {0}a {0}c", "COPY {0}h {0}g REPLACE",
    "HSET {0}h f{2} {2}", "HMGET {0}h f1 f2 f3", "HLEN {0}g", "GET {0}h", "RPUSH {0}l {2} 7",
    "LRANGE {0}l 0 -1", "LMOVE {0}l {0}m LEFT RIGHT", "SORT {0}l", "BLPOP {0}l {0}m 0.01",
    "SADD {0}s {2} 1", "SINTERSTORE {0}t {0}s {0}s", "SCARD {0}t", "ZADD {0}z {2} m{2}",
    "ZRANGE {0}z 0 -1 WITHSCORES", "XADD {0}x 1-* f {2}", "XRANGE {0}x - +", "PFADD {0}p {2}",
    "PFCOUNT {0}p", "SETBIT {0}bits {2} 1", "BITCOUNT {0}bits", "SPUBLISH {0}channel {2}",
    "JSON.MSET {0}j $ [{2}] {0}k $ {2}", "JSON.ARRAPPEND {0}j $ {2}",
    "MSETNX {0}a 1 {0}b 2", "MULTI\nINCR {0}a\nGET {0}b\nEXEC",
    "WATCH {0}a\nMULTI\nSET {0}b {2}\nEXEC",
    "WATCH {0}a\nINCR {0}a\nMULTI\nSET {0}b {2}\nEXEC",
    "EVAL \"return redis.call('INCR', KEYS[1] .. 'n')\" 1 {0}a",
    // No key.
    "PING", "ECHO {2}", "PUBLISH channel {2}", "EVAL \"return {2}\" 0", "MULTI\nPING\nEXEC",
    "NOSUCHCOMMAND", "GET",
    // Several slots.
    "MGET {0}a {1}a {0}b {1}h", "MSET {0}a {2} {1}b {2} {0}a 5", "DEL {0}a {1}h {0}a",
    "UNLINK {0}l {1}z", "EXISTS {0}a {1}a {0}a", "TOUCH {0}a {1}b",
    "JSON.MGET {0}j {1}j {0}a {1}k $[-1]",
    // All shards.
    "KEYS *a", "BEACH.COUNT", "BEACH.COUNT {0} {1}",
    "MSET r{2} 1 r{0} 2\nBEACH.RANGE r s LIMIT 4", "BEACH.RANGE r s REV LIMIT 3",
    "BEACH.DELRANGE r1 r5", "SCRIPT LOAD \"return {2}\"",
    // A whole database.
    "SELECT 1\nMULTI\nINCR {0}a\nRPUSH {1}l {2}\nEXEC\nSELECT 0",
    "SELECT 1\nRENAME {0}a {1}a\nKEYS *\nSELECT 0",
    "SELECT 2\nEVAL \"return redis.call('INCR', ARGV[1])\" 0 {1}n\nSELECT 0",
    "SELECT 2\nFLUSHDB\nSELECT 0",
};
// clang-format on

// Returns commands that use each of the requests above several times, in a random order.
std::vector<std::string> DrawModelCommands(std::uint64_t seed) {
  const std::vector<std::string> tags = TagsOfShards(4);
  Random random(seed);
  std::vector<std::string> commands = {"FLUSHALL"};
  for (std::size_t n = 0; n < 5 * std::size(kModelRequests); ++n) {
    const std::size_t choice = n % 5 == 0 ? n / 5 : random.Uniform(std::size(kModelRequests));
    const std::string& one = tags[random.Uniform(tags.size())];
    const std::string& other = tags[random.Uniform(tags.size())];
    const std::string lines =
        fmt::format(fmt::runtime(kModelRequests[choice]), one, other, random.Uniform(9)) + "\n";
    for (std::size_t at = 0; at < lines.size(); at = lines.find('\n', at) + 1)
      commands.push_back(lines.substr(at, lines.find('\n', at) - at));
  }
  return commands;
}

std::vector<std::string> RepliesTo(RespClient& client, const std::vector<std::string>& commands,
                                   std::size_t pipeline_size) {
  std::vector<std::string> replies;
  for (std::size_t sent = 0; sent < commands.size();) {
    std::string bytes;
    for (const std::size_t end = sent + pipeline_size; sent < end && sent < commands.size(); ++sent)
      bytes += commands[sent] + "\n";
    client.SendBytes(bytes);
    while (replies.size() < sent) {
      replies.push_back(client.Read());
      if (replies.back() == RespClient::kSilent) return replies;
    }
  }
  return replies;
}

// Compares a member and a node without a replica with the model. `setup` is their first command.
void CompareWithModel(const std::string& setup, std::size_t pipeline_size) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  const std::vector<std::string> commands = DrawModelCommands(seed);
  std::vector<std::string> expected;
  ShardedCluster model;
  model.Run([&] {
    model.node(model.AddNode()).settings.cluster = service::kClusterOff;
    model.Start(0);
    RespClient client = model.Connect(0);
    expected = RepliesTo(client, commands, 1);
  });
  ASSERT_EQ(expected.size(), commands.size());

  ShardedCluster sim(seed);
  sim.RunChecked([&] {
    sim.FormFixed();
    for (const int via : {0, ShardedCluster::kOutsider}) {
      RespClient client = sim.Connect(via, 10 * kSecond);
      ASSERT_EQ(client.Ask(setup), "OK");
      const std::vector<std::string> replies = RepliesTo(client, commands, pipeline_size);
      for (std::size_t n = 0; n < replies.size(); ++n) {
        ASSERT_EQ(replies[n], expected[n]) << "command " << n << " through node " << via
                                           << " with seed " << seed << ": " << commands[n];
      }
    }
  });
}

TEST(ShardedModelTest, SingleCommandsMatchAStandaloneServer) { CompareWithModel("SELECT 0", 1); }
TEST(ShardedModelTest, PipelinesMatchAStandaloneServer) { CompareWithModel("SELECT 0", 25); }
TEST(ShardedModelTest, PipelinesInSlotOrderMatchAStandaloneServer) {
  CompareWithModel("BEACH.ORDER SLOT", 25);
}

SHARDED_TEST(CrossSlotTest, ARequestAcrossSlotsChangesNothing) {
  constexpr const char* kRequests[] = {
      "RENAME {0} {1}",
      "COPY {0} {1} REPLACE",
      "MSETNX {0}new 1 {1}new 1",
      "SUNION {0}set {1}set",
      "BLPOP {0}list {1}list 1",
      "MOVE {0} 1",
      "MULTI\nINCR {0}\nINCR {1}\nEXEC",
      "MULTI\nMSET {0} 2 {1} 2\nEXEC",
      "MULTI\nINCR {0}\nSELECT 1\nSET a 1\nEXEC",
      "WATCH {0}\nMULTI\nINCR {1}\nEXEC",
      "EVAL \"return 1\" 2 {0} {1}",
      "EVAL \"redis.call('INCR', KEYS[1]) return redis.call('GET', ARGV[1])\" 1 {0} {1}",
      "EVAL \"redis.call('INCR', KEYS[1]) redis.pcall('INCR', ARGV[1]) return 1\" 1 {0} {1}",
      "EVAL \"redis.call('INCR', KEYS[1]) return redis.call('DEL', KEYS[1], ARGV[1])\" 1 {0} {1}"};
  FormFixed();
  const std::string key = KeyIn(8, "a");
  // The first of the other keys is in the same shard, and the second is not.
  for (const std::string& other : {KeyIn(9, "a"), KeyIn(5, "a")}) {
    EXPECT_EQ(Ask(0, fmt::format("FLUSHALL\nMSET {} 1 {} 1", key, other)), "OK, OK");
    for (const int via : {0, kOutsider}) {
      for (const char* const form : kRequests) {
        const std::string request = fmt::format(fmt::runtime(form), key, other);
        EXPECT_THAT(Ask(via, request), HasSubstr("CROSSSLOT")) << request << " on node " << via;
        ASSERT_EQ(Ask(via, fmt::format("MGET {} {}\nBEACH.COUNT\nSELECT 1\nKEYS *", key, other)),
                  R"(["1" "1"], 2, OK, [])")
            << "after " << request << " on node " << via;
      }
    }
  }
}

SHARDED_TEST(SpanningTest, AScanVisitsEachKeyOnceWhileAShardSplits) {
  FormFixed();
  std::string mset = "MSET", expected;
  for (int n = 100; n < 200; ++n) {
    mset += fmt::format(" k{} 1", n);
    expected += fmt::format("\"k{}\" ", n);
  }
  EXPECT_EQ(Ask(0, mset), "OK");
  RespClient client = Connect(kOutsider);
  std::string cursor = "0", seen;
  for (int page = 0; page == 0 || cursor != "0"; ++page) {
    if (page == 2) Split(4);
    const std::string reply = client.Ask("SCAN " + cursor + " COUNT 7");
    ASSERT_THAT(reply, StartsWith("[\""));
    ASSERT_LT(page, 200);
    cursor = reply.substr(2, reply.find('"', 2) - 2);
    const std::size_t keys = reply.find('[', 1) + 1;
    if (reply[keys] != ']') seen += reply.substr(keys, reply.size() - keys - 2) + " ";
  }
  EXPECT_EQ(seen, expected);
  EXPECT_EQ(client.Ask("BEACH.COUNT\nFLUSHDB\nDBSIZE"), "100, OK, 0");
}

SHARDED_TEST(SpanningTest, ForeignKeysStayHiddenBeforeThePurge) {
  FormFixed();
  WriteSample(*this, 0);
  const std::string key = KeyIn(9, "deleted");
  EXPECT_EQ(Ask(0, "SET " + key + " 1"), "OK");
  Crash(kOutsider);  // The parent cannot retire, so the children cannot purge.
  const RespClient admin = BeginSplit(4, 0);
  AwaitSeal(4);
  EXPECT_EQ(Ask(1, "DEL " + key), "1");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "KEYS *deleted\nBEACH.COUNT"), "[], 64");
  ExpectSampleEverywhere(*this);
  EXPECT_FALSE(history().IsRetired(4));
  Start(kOutsider);
}

SHARDED_TEST(SpanningTest, AFlushedScriptStaysFlushedOnEveryNode) {
  const auto evalsha = [&](ShardNumber shard) {
    return Ask(0, "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 " + KeyIn(shard, "a"));
  };
  FormFixed();
  EXPECT_EQ(Ask(0, "EVAL \"return 1\" 1 " + KeyIn(4, "a")), "1");
  EXPECT_EQ(evalsha(5), "1");
  EXPECT_EQ(Ask(kOutsider, "SCRIPT FLUSH"), "OK");
  for (const ShardNumber shard : Leaves()) EXPECT_THAT(evalsha(shard), StartsWith("-NOSCRIPT"));
}

SHARDED_TEST(SpanningTest, DbSizeWaitsForAScanOfAnIdleShardOnAnotherNode) {
  FormFixed();
  for (const std::string& tag : TagsOfShards(4)) EXPECT_EQ(Ask(1, "SET " + tag + " 1"), "OK");
  Pass(20'000);
  std::vector<std::shared_ptr<const service::SharedKeyCount::Scan>> scans;
  for (int i = 0; i < kOutsider; ++i) {
    VisitReplicas(i, [&](service::Shard& replica) {
      service::SharedKeyCount& shared = replica.latest_counts[0];
      scans.push_back(shared.Decide(shared.NextNumber(), UINT64_MAX).own_scan);
    });
  }
  RespClient client = Connect(kOutsider);
  client.Send("DBSIZE");
  Pass(100);
  EXPECT_FALSE(client.HasReply());
  scans.clear();
  Pass(20);
  EXPECT_TRUE(client.HasReply());
  EXPECT_EQ(client.Read(), "4");
}

SHARDED_TEST(SpanningTest, InfoCountsTheKeysOfShardsOnOtherNodes) {
  FormFixed();
  Move(4, 0, kOutsider);
  for (const std::string& tag : TagsOfShards(4))
    EXPECT_EQ(Ask(1, fmt::format("SET {0}a 1\nSET {0}b 1 EX 9000", tag)), "OK, OK");
  EXPECT_EQ(Ask(1, "SELECT 1\nSET whole 1"), "OK, OK");
  const auto has_all_keys =
      testing::AllOf(testing::ContainsRegex("db0:keys=8,expires=4,avg_ttl=(89|90)[0-9]{5}"),
                     HasSubstr("db1:keys=1,expires=0,avg_ttl=0"));
  for (int i = 0; i < size(); ++i) {
    WaitFor(
        fmt::format("node {} counts all keys", i),
        [&] {
          const std::string info = Ask(i, "INFO keyspace");
          if (testing::Value(info, has_all_keys)) return std::string();
          Pass(250);
          return info;
        },
        10 * kSecond);
  }
}

// The keys are long, so that a few hundred are too many for a quick count.
SHARDED_TEST(SpanningTest, TheReportedEstimateOfALargeShardGrowsWithIt) {
  FormFixed();
  const std::string prefix = KeyIn(4, std::string(1000, 'k'));
  std::uint64_t written = 0;
  for (const std::uint64_t count : {400U, 1600U}) {
    std::vector<std::string> mset = {"MSET"};
    while (written < count) mset.insert(mset.end(), {prefix + std::to_string(written++), "1"});
    EXPECT_EQ(Connect(0).AskWords(mset), "OK");
    WaitUntil(fmt::format("shard 4 reports about {} keys", count), [&] {
      const std::optional<cluster::ReplicaReport> report = ReportOf(0, 4);
      return report && report->keys > count * 3 / 4;
    });
  }
}

SHARDED_TEST(SpanningTest, AShardWithoutAQuorumStopsOnlyItsOwnSlots) {
  FormFixed();
  GrowTo(5);
  AwaitSettled();
  Move(5, 1, 3);
  Move(5, 2, 4);
  AwaitSettled();
  RespClient blocked = Connect(1);
  blocked.Send("BLPOP " + KeyIn(5, "list") + " 0");
  WaitUntil("the client is blocked", [&] { return ServiceOf(1).blocked_clients == 1; });
  Crash(3);
  Crash(4);
  const std::string lost = KeyIn(5, "a"), kept = KeyIn(4, "a");
  EXPECT_THAT(Ask(1, fmt::format("MSET {} 1 {} 1", lost, kept)), StartsWith("-UNKNOWN"));
  EXPECT_THAT(Ask(1, "GET " + lost), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(Ask(1, "INCR " + kept), "2");
  // The shard now refuses at once. TRYAGAIN would claim that the other shards have changed nothing.
  for (const char* const write : {"MSET {} 1 {} 1", "DEL {} {}", "UNLINK {} {}", "FLUSHDB"})
    EXPECT_THAT(Ask(1, fmt::format(fmt::runtime(write), lost, kept)), StartsWith("-UNKNOWN"))
        << write;
  // As on a node that is not sharded, a worker must reconnect instead of getting an error.
  EXPECT_EQ(blocked.Read(), RespClient::kClosed);
  EXPECT_EQ(Ask(1, "BLPOP " + lost + " 0"), RespClient::kClosed);
  EXPECT_THAT(ShardingOf(1)->problems, testing::Contains(HasSubstr("hard 5")));
  Start(3);
  Start(4);
}

SHARDED_TEST(SpanningTest, ClientsNeedNoQuorumOfTheRoot) {
  FormFixed();
  SteadyLoad load(*this, {0, 1});
  Crash(2);
  Crash(kOutsider);
  Pass(5000);
  EXPECT_EQ(FindLeader(), std::nullopt);
  load.Finish(2000);
  Start(2);
  Start(kOutsider);
}

SHARDED_TEST(ScriptDatabaseTest, AScriptHasTheSlotOfTheDatabaseInWhichItBegins) {
  node(AddNode()).settings.redis_cluster_port = Port(0) + 1000;
  FormFixed();
  const std::string script = R"lua(EVAL "return redis.call('SET', 'k', 3)" 0)lua";
  const std::string leaving = R"lua(EVAL "redis.call('SELECT', 3) redis.call('DEL', 'k')" 0)lua";
  for (const std::uint64_t port : {Port(0), Port(0) + 1000}) {
    RespClient client(clients, port, 10 * kSecond);
    EXPECT_THAT(client.Ask("MULTI\nPUBLISH c m\nSELECT 3\n" + script + "\nSELECT 1\nEXEC"),
                testing::EndsWith("[0 OK OK OK]"));
    EXPECT_THAT(client.Ask(leaving), StartsWith("-CROSSSLOT"));
    EXPECT_THAT(client.Ask(fmt::format("MULTI\n{0}\nSELECT 3\n{0}\nEXEC", script)),
                HasSubstr("QUEUED, -CROSSSLOT"));
    EXPECT_EQ(client.Ask("EXISTS k\nSELECT 3\nGETDEL k"), "0, OK, \"3\"");
  }
}

SHARDED_TEST(ClusterPortTest, OnlyTheLeaderOfASlotAnswers) {
  const auto cluster_port = [](int i) { return Port(i) + 1000; };
  for (int i = 0; i < 4; ++i) node(AddNode()).settings.redis_cluster_port = cluster_port(i);
  FormFixed();
  Pass(1500);  // A node redirects only to a leader that it has known for a second.
  for (const ShardNumber shard : Leaves()) {
    const int leader = LeaderOf(shard);
    const std::string key = KeyIn(shard, "a");
    for (int i = 0; i < size(); ++i) {
      SCOPED_TRACE(fmt::format("shard {} through node {}", shard, i));
      RespClient client(clients, cluster_port(i), 10 * kSecond);
      const std::string moved =
          fmt::format("-MOVED {} 127.0.0.1:{}", cluster::HashSlot(key), cluster_port(leader));
      EXPECT_EQ(client.Ask("SET " + key + " 1"), i == leader ? "OK" : moved);
      EXPECT_EQ(client.Ask("GET " + key), i == leader ? "\"1\"" : moved);
      EXPECT_THAT(client.Ask("CLUSTER SLOTS"),
                  testing::ContainsRegex(
                      fmt::format(R"(\[[0-9]+ [0-9]+ \["127.0.0.1" {} )", cluster_port(leader))));
      EXPECT_EQ(client.Ask("SELECT 1\nSET whole 1"), "OK, OK");
      EXPECT_EQ(Ask(i, "SET " + key + " 1"), "OK") << "the main port never redirects";
    }
  }
  Pass(5000);  // A former leader lists its shard for this long.
  for (int i = 0; i < size(); ++i) {
    const std::string keys = RespClient(clients, cluster_port(i), 10 * kSecond).Ask("KEYS *");
    for (const ShardNumber shard : Leaves())
      EXPECT_EQ(keys.find(KeyIn(shard, "a")) != std::string::npos, LeaderOf(shard) == i) << keys;
  }
}

}  // namespace
}  // namespace beachdb::cluster_test
