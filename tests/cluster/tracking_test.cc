// Checks client-side caching and shard channels for the clients of a follower.
#include <string>

#include "tests/cluster/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(ClusterTrackingTest, AFollowerInvalidatesLocalAndForwardedReads) {
  Form(3);
  RespClient client = Connect(1, 10 * kSecond);
  client.Ask("HELLO 3\nCLIENT TRACKING ON");
  EXPECT_EQ(client.Ask("GET a\nMULTI\nHGET h f\nEXEC"), "nil, OK, QUEUED, [nil]");
  EXPECT_EQ(Ask(2, "SET a 1\nHSET h f 1"), "OK, 1");
  EXPECT_EQ(client.Read(2), R"(>["invalidate" ["a"]], >["invalidate" ["h"]])");

  // Only the leader sees the TTL of a key that a transaction reads.
  EXPECT_EQ(Ask(1, "SET brief 1 PX 500"), "OK");
  EXPECT_EQ(Ask(1, "EXISTS brief"), "1");
  const std::uint64_t began = NowMs();
  EXPECT_EQ(client.Ask("MULTI\nGET brief\nEXEC"), R"(OK, QUEUED, ["1"])");
  EXPECT_EQ(client.Read(), R"(>["invalidate" ["brief"]])");
  EXPECT_NEAR(static_cast<double>(NowMs() - began), 500, 100);

  EXPECT_EQ(client.Ask("SSUBSCRIBE c"), R"(>["ssubscribe" "c" 1])");
  Ask(2, "PUBLISH c plain\nSPUBLISH c sharded\nFLUSHALL");
  EXPECT_THAT(client.Read(2), testing::AllOf(HasSubstr(R"(>["smessage" "c" "sharded"])"),
                                             HasSubstr(R"(>["invalidate" nil])")));

  // A node without its cluster no longer learns of writes.
  Isolate(1);
  EXPECT_EQ(client.Read(), R"(>["invalidate" nil])");
}

}  // namespace
}  // namespace beachdb::cluster_test
