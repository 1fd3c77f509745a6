// Tests what operators and the clients of the cluster port see of a sharded cluster.
#include <memory>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "commands/cluster_port.h"
#include "reports/metric_export.h"
#include "reports/topology.h"
#include "service/status/lasting_totals.h"
#include "tests/server/simulated/fake_cluster.h"

namespace beachdb::server_test::sharding_status_test {
namespace {

using testing::Not;

FAKE_CLUSTER_TEST(ShardingStatusTest, StatusShowsShardsAndMovesAndItsVerdictCoversThem) {
  service().sharding = &sharding;
  fake.view.members.push_back(LiveVoter(4));
  std::string text = Ask("BEACH.CLUSTER STATUS");
  EXPECT_THAT(text, StartsWith("\"Healthy"));
  EXPECT_THAT(text, HasSubstr("Sharded: 3 shards with up to 3 replicas, hashed databases 0; bal"));
  EXPECT_THAT(text, testing::ContainsRegex("\n4 +0-4095 +4,8,12 +2.0 KiB +10 +0 +ok +0+2 "));
  EXPECT_THAT(text, Not(HasSubstr("even number")));

  sharding.view.shards[0].members.push_back({4, 2, false});
  sharding.view.nodes[1].report.zone = "\x1b[2J";
  sharding.view.advice = {"Advice."};
  text = Ask("BEACH.CLUSTER STATUS");
  EXPECT_THAT(text, StartsWith("\"Healthy"));
  EXPECT_THAT(text, HasSubstr("Shard 4 is being copied to member 0000000000000004.\n\n- Advice."));
  EXPECT_THAT(text, Not(HasSubstr("\x1b")));

  sharding.view.shards[1].leader = 0;
  sharding.view.problems = {"Shard 5 has no quorum."};
  EXPECT_THAT(Ask("BEACH.CLUSTER STATUS"), StartsWith("\"Not healthy"));
  const std::string json = Ask("BEACH.CLUSTER STATUS JSON");
  EXPECT_THAT(json, HasSubstr(R"("healthy":false,"problems":["Shard 5 has no quorum.")"));
  EXPECT_THAT(json,
              HasSubstr(R"({"number":5,"first_slot":4096,"last_slot":8191,)"
                        R"("whole_databases":[2,6,10,14],"state":"no-leader","leader":null)"));
  const std::string metrics = service::MetricsText(service());
  for (const char* line : {"raft_healthy 0", "shards_without_leader 1", "shards_led 1",
                           "shard_has_leader{shard=\"5\"} 0", "shard_bytes{shard=\"3\"} 2048"})
    EXPECT_THAT(metrics, HasSubstr(std::string("\nbeachd_") + line + "\n"));
}

FAKE_CLUSTER_TEST(ShardingStatusTest, OnlyWellFormedRequestsReachTheCluster) {
  using enum cluster::ShardingRequest::What;
  service().sharding = &sharding;
  sharding.is_sharded = false;
  for (const char* line : {"SPLIT 2", "COMPARE SHARD 2", "TRANSFER a SHARD 2"})
    EXPECT_THAT(Ask(std::string("BEACH.CLUSTER ") + line), HasSubstr("not sharded")) << line;
  EXPECT_THAT(Ask("BEACH.CLUSTER REMOVE 3 CANCEL"), HasSubstr("nothing to cancel"));
  Ask("BEACH.CLUSTER REMOVE 3\nBEACH.CLUSTER SHARD 0 3");
  EXPECT_EQ(fake.requests.size(), 1U);
  ASSERT_EQ(sharding.requests.size(), 1U);
  EXPECT_EQ(sharding.requests[0].layout.kinds, "hwwhwwwwwwwwwwww");

  sharding.is_sharded = true;
  sharding.requests.clear();
  for (const char* line : {"SHARD DRY-RUN", "SHARD 16", "SHARD 0 1", "SPLIT 0", "SPLIT 4294967298",
                           "SPLIT x", "MOVE 4 1", "BALANCE maybe", "REMOVE 3 now",
                           "REMOVE 3 FORCE CANCEL", "TRANSFER a b", "TRANSFER SHARD 0"})
    EXPECT_THAT(Ask(std::string("BEACH.CLUSTER ") + line), HasSubstr("ERR")) << line;
  EXPECT_THAT(Ask("BEACH.CLUSTER SHARD 0"), HasSubstr("already sharded with these"));
  for (const char* line :
       {"SPLIT 5", "MOVE 4 a b", "BALANCE on", "REMOVE c FORCE", "REMOVE c CANCEL", "REPLACE d"})
    EXPECT_EQ(Ask(std::string("BEACH.CLUSTER ") + line), "\"Done.\"") << line;
  const auto& got = sharding.requests;
  ASSERT_EQ(got.size(), 6U);
  EXPECT_TRUE(got[0].what == kSplit && got[0].shard == 5);
  EXPECT_TRUE(got[1].what == kMove && got[1].shard == 4 && got[1].from == "a" && got[1].to == "b");
  EXPECT_TRUE(got[2].what == kBalance && got[2].on);
  EXPECT_TRUE(got[3].what == kRemove && got[3].from == "c" && got[3].force);
  EXPECT_TRUE(got[4].what == kCancelRemoval && got[4].from == "c");
  EXPECT_TRUE(got[5].what == kReplace && got[5].from == "d");
}

FAKE_CLUSTER_TEST(ShardingStatusTest, OnlyTheClusterPortShowsEachLeaderAsAMaster) {
  service().sharding = &sharding;
  const auto describe = [&](std::string_view subcommand) {
    std::string bytes;
    protocol::Reply reply(bytes, protocol::Dialect::kResp2);
    const Status replied = service::DescribeShardedCluster(service(), subcommand, reply);
    return replied.ok() ? bytes : replied.error().message();
  };
  const auto range = [](const std::string& slots, cluster::NodeId node) {
    return fmt::format("*3\r\n{}*3\r\n$5\r\nnode{}\r\n:7379\r\n$40\r\n{}\r\n", slots, node,
                       service::RedisNodeId(node));
  };
  EXPECT_EQ(describe("slots"),
            "*2\r\n" + range(":0\r\n:8191\r\n", 2) + range(":8192\r\n:16383\r\n", 1));
  EXPECT_THAT(describe("nodes"),
              HasSubstr(" node1:7379@16379 myself,master - 0 0 2 connected 8192-16383\n"));
  EXPECT_THAT(describe("shards"), Not(HasSubstr("replica\r")));
  settings.redis_cluster_mode = 1;
  EXPECT_THAT(Ask("CLUSTER SLOTS"), StartsWith(R"([[0 16383 ["node2" 6379)"));

  // Another voter stands in for a leader that has failed.
  sharding.view.nodes[1].live = false;
  sharding.view.shards[0].leader = sharding.view.shards[1].leader = 0;
  sharding.view.shards[0].master = sharding.view.shards[1].master = 1;
  EXPECT_EQ(describe("slots"), "*1\r\n" + range(":0\r\n:16383\r\n", 1));
  EXPECT_THAT(describe("info"), HasSubstr("cluster_state:ok"));
  EXPECT_THAT(describe("info"), HasSubstr("cluster_slots_fail:8192"));
  sharding.is_sharded = false;
  EXPECT_THAT(describe("slots"), HasSubstr("not sharded yet"));
}

TEST(LastingTotalsTest, TotalsNeverDecrease) {
  using Counters = service::LastingTotals::Counters;
  service::LastingTotals totals;
  const auto kept = std::make_shared<int>();
  auto gone = std::make_shared<int>();
  totals.Note(kept, {5});
  EXPECT_EQ(totals.Note(gone, {7}), Counters{12});
  gone.reset();
  EXPECT_EQ(totals.Note(kept, {4}), Counters{12});
  EXPECT_EQ(totals.Note(kept, {6}), Counters{13});
  EXPECT_EQ(totals.Note(std::make_shared<int>(), {1}), Counters{14});
}

}  // namespace
}  // namespace beachdb::server_test::sharding_status_test
