// Checks that the inspector reports only what a replica knows about the job queues.
#include <string>

#include <fmt/format.h>

#include "daemon/http_routes.h"
#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

std::string InspectQueues(SimCluster& sim, int i, ShardNumber shard) {
  server::HttpRequest request{.method = "GET", .path = "/inspector/api/queues"};
  request.query.emplace("shard", std::to_string(shard));
  return server::Respond(sim.ServiceOf(i), request).body;
}

SHARDED_TEST(ShardInspectorTest, ReceiptsWaitUntilTheClusterIsUpgraded) {
  settings.job_queues = "*jobs";
  node(AddNode()).version = 2;
  Form(1);
  EXPECT_THAT(InspectQueues(*this, 0, kRootShard), HasSubstr(R"("state":"waiting")"));
  Stop(0);
  node(0).version = cluster::kProtocolVersion;
  Start(0);
  WaitUntil("the version has risen", [&] { return StatusOf(Leader()).version > 2; });
  EXPECT_EQ(Ask(0, "RPUSH jobs a"), "1");
  EXPECT_THAT(InspectQueues(*this, 0, kRootShard), HasSubstr(R"("state":"on")"));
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

}  // namespace
}  // namespace beachdb::cluster_test
