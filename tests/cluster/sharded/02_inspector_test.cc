// Checks that the inspector reports only what a replica knows about the job queues and the indexes,
// and that a node without a replica relays the requests.
#include <map>
#include <string>

#include <fmt/format.h>

#include "base/base64.h"
#include "daemon/http_routes.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

std::string InspectShard(SimCluster& sim, int i, ShardNumber shard, const std::string& route) {
  server::HttpRequest request{.method = "GET", .path = "/inspector/api/" + route};
  request.query.emplace("shard", std::to_string(shard));
  return server::Respond(sim.ServiceOf(i), request).body;
}

std::string InspectQueues(SimCluster& sim, int i, ShardNumber shard) {
  return InspectShard(sim, i, shard, "queues");
}

SHARDED_TEST(ShardInspectorTest, OnlyTheLeaderKnowsTheWaitersAndOnlyTheOwnerListsAQueue) {
  settings.job_queues = "*jobs";
  FormFixed();
  const std::string key = KeyIn(8, "jobs");
  RespClient holder = Connect(0), waiter = Connect(kOutsider);
  EXPECT_EQ(holder.Ask("RPUSH " + key + " a\nLPOP " + key), "1, \"a\"");
  waiter.Send("BLPOP " + key + " 0");
  Pass(500);
  const int leader = LeaderOf(4);
  EXPECT_THAT(InspectQueues(*this, leader, 4), HasSubstr(R"("waiters":1,"receipts":1,)"));
  const std::string of_follower = InspectQueues(*this, FollowerOf(4), 4);
  EXPECT_THAT(of_follower, HasSubstr(R"("waiters":null,"receipts":1,)"));
  EXPECT_THAT(of_follower, testing::ContainsRegex(
                               fmt::format(R"("leads":false,"leader":"[^"]*:{}")", Port(leader))));
  EXPECT_THAT(InspectQueues(*this, leader, kRootShard), HasSubstr("add shard=N"));

  // The table of returns belongs to the node, and both children inherit the receipt.
  ServiceOf(0).jobs.returns_by_queue.Add(key, 7, 0);
  Split(4);
  WaitUntil("both children answer", [&] {
    return InspectQueues(*this, 0, 8).find(R"("returns":7,)") != std::string::npos &&
           InspectQueues(*this, 0, 9).starts_with(R"({"state")");
  });
  EXPECT_THAT(InspectQueues(*this, 0, 9), HasSubstr(R"("queues":[])"));
}

SHARDED_TEST(ShardInspectorTest, EveryReplicaOfTheOwnerListsAnIndexAndNoOtherShardDoes) {
  FormFixed();
  EXPECT_EQ(Ask(kOutsider, "SELECT 1\nFT.CREATE shells SCHEMA a TAG\nHSET conch a b"), "OK, OK, 1");
  const auto indexes = [&](int i, ShardNumber shard) {
    return InspectShard(*this, i, shard, "indexes");
  };
  for (int i = 0; i < 3; ++i) {
    WaitUntil("the replica has the document",
              [&] { return indexes(i, 6).find(R"("documents":1,)") != std::string::npos; });
  }
  EXPECT_THAT(indexes(0, 4), HasSubstr(R"("indexes":[])"));
  EXPECT_THAT(indexes(0, kRootShard), HasSubstr("add shard=N"));
  Split(6);
  WaitUntil("both children answer", [&] {
    return indexes(0, 12).starts_with(R"({"next")") && indexes(0, 13).starts_with(R"({"next")");
  });
  EXPECT_THAT(indexes(0, 12), HasSubstr(R"({"db":1,"name":"shells",)"));
  EXPECT_THAT(indexes(0, 13), HasSubstr(R"("indexes":[])"));
}

// Returns "STATUS BODY". `login` is empty or "USER:PASSWORD".
std::string InspectOnNode(SimCluster& sim, int i, const std::string& route,
                          std::map<std::string, std::string> query, const std::string& login = "") {
  const server::HttpResponse response = server::Respond(
      sim.ServiceOf(i), {.method = "GET",
                         .path = "/inspector/api/" + route,
                         .query = std::move(query),
                         .authorization = login.empty() ? "" : "Basic " + Base64Encode(login)});
  return fmt::format("{} {}", response.status, response.body);
}

void AwaitRelayingVersion(SimCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    sim.WaitUntil("the node knows the cluster's version",
                  [&] { return sim.StatusOf(i).version == cluster::kProtocolVersion; });
  }
}

SHARDED_TEST(ShardInspectorTest, ANodeWithoutAReplicaShowsTheKeysButNotTheFiles) {
  FormFixed();
  AwaitRelayingVersion(*this);
  const std::string key = KeyIn(5, "shell");
  EXPECT_EQ(Ask(0, "SET " + key + " conch"), "OK");
  const auto get = [&](int i, const std::string& route, const std::string& name = "") {
    std::map<std::string, std::string> query = {{"shard", "5"}};
    if (!name.empty()) query.emplace("key", name);
    return InspectOnNode(*this, i, route, query);
  };
  const int leader = LeaderOf(5);
  EXPECT_THAT(get(kOutsider, "value", key), HasSubstr(R"("value":"conch")"));
  for (const char* route : {"keys", "search", "usage", "databases", "indexes", "queues"})
    EXPECT_EQ(get(kOutsider, route), get(leader, route)) << route;
  EXPECT_THAT(get(kOutsider, "explain", key), StartsWith("200 "));
  EXPECT_THAT(get(kOutsider, "value", KeyIn(5, "absent")), StartsWith("404 "));
  EXPECT_THAT(get(kOutsider, "tree"), HasSubstr("no replica of shard 5"));
  EXPECT_THAT(InspectOnNode(*this, kOutsider, "keys", {{"shard", "5"}, {"db", "raw"}}),
              HasSubstr("no replica of shard 5"));

  // One replica is enough, as it is for that replica's own inspector.
  const int survivor = FollowerOf(5), other = FollowerOf(5, 1);
  WaitUntil("the follower has the key", [&] { return get(survivor, "value", key)[0] == '2'; });
  Crash(leader);
  Crash(other);
  WaitUntil("the survivor answers", [&] { return get(kOutsider, "value", key)[0] == '2'; });
  Crash(survivor);
  EXPECT_THAT(get(kOutsider, "value", key), HasSubstr("none of them answers"));
  for (int i = 0; i < 3; ++i) Start(i);
}

SHARDED_TEST(ShardInspectorTest, ARelayedRequestHasTheRightsOfItsUser) {
  FormFixed();
  AwaitRelayingVersion(*this);
  const std::string open = KeyIn(5, "shop:a"), secret = KeyIn(5, "secret");
  EXPECT_EQ(Ask(0, fmt::format("MSET {} 1 {} 2\nACL SETUSER shop on >pw ~{}* +@all", open, secret,
                               KeyIn(5, "shop:"))),
            "OK, OK");
  const std::string listed = InspectOnNode(*this, kOutsider, "keys", {{"shard", "5"}}, "shop:pw");
  EXPECT_THAT(listed, HasSubstr(open));
  EXPECT_THAT(listed, testing::Not(HasSubstr(secret)));
  EXPECT_THAT(
      InspectOnNode(*this, kOutsider, "value", {{"shard", "5"}, {"key", secret}}, "shop:pw"),
      StartsWith("403 "));
}

SHARDED_TEST(ShardInspectorTest, EveryNodeRanksTheKeysThatAnyNodeHasRead) {
  FormFixed();
  AwaitRelayingVersion(*this);
  const std::string key = KeyIn(5, "hot");
  EXPECT_EQ(Ask(0, "SET " + key + " 1"), "OK");
  const auto has = [&](int i, const std::string& text) {
    return InspectOnNode(*this, i, "hottest", {{"shard", "5"}}).find(text) != std::string::npos;
  };
  EXPECT_TRUE(has(kOutsider, R"("counting":"off")"));
  InspectOnNode(*this, kOutsider, "hottest", {{"shard", "5"}, {"start", "1"}});
  const int follower = FollowerOf(5);
  WaitUntil("the follower counts", [&] { return has(follower, R"("counting":"on")"); });
  EXPECT_EQ(Ask(follower, "GET " + key), "\"1\"");
  for (int i = 0; i < size(); ++i) WaitUntil("the node ranks the key", [&] { return has(i, key); });
}

SHARDED_TEST(ShardInspectorTest, NoRequestIsRelayedDuringAnUpgrade) {
  for (int i = 0; i < 3; ++i) AddNode();
  node(0).version = cluster::kOldestVersion;
  FormFixed();
  EXPECT_THAT(InspectOnNode(*this, kOutsider, "keys", {{"shard", "5"}}),
              testing::AllOf(StartsWith("503 "), HasSubstr("finish the upgrade")));
}

CLUSTER_TEST(ClusterOverviewTest, AWarningNamesAMemberByItsClientAddress) {
  Form(3);
  Crash(2);
  WaitUntil("the overview names the silent member", [&] {
    return InspectOnNode(*this, 0, "overview", {}).find("has been silent") != std::string::npos;
  });
  EXPECT_THAT(InspectOnNode(*this, 0, "overview", {}),
              HasSubstr(fmt::format("(127.0.0.1:{}) has been silent", Port(2))));
  Start(2);
}

}  // namespace
}  // namespace beachdb::cluster_test
