// Checks that the inspector reports only what a replica knows about the job queues and the indexes.
#include <string>

#include <fmt/format.h>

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
    return InspectQueues(*this, 0, 8).starts_with(R"({"state")") &&
           InspectQueues(*this, 0, 9).starts_with(R"({"state")");
  });
  EXPECT_THAT(InspectQueues(*this, 0, 8), HasSubstr(R"("returns":7,)"));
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

}  // namespace
}  // namespace beachdb::cluster_test
