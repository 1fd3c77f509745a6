// Checks client-side caching and shard channels for the clients of a follower.
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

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

  // A node without its cluster no longer learns of writes. It would disconnect a subscriber.
  EXPECT_EQ(client.Ask("SUNSUBSCRIBE c"), R"(>["sunsubscribe" "c" 0])");
  Isolate(1);
  EXPECT_EQ(client.Read(), R"(>["invalidate" nil])");
}

CLUSTER_TEST(ClusterTrackingTest, AFollowerQueuesInvalidationsBeforeItAnswersTheWriter) {
  Form(3);
  RespClient reader = Connect(1, 10 * kSecond), writer = Connect(1, 10 * kSecond);
  reader.Ask("HELLO 3\nCLIENT TRACKING ON");
  const std::string large(10'000, 'v');  // The log does not record a reply of this size.
  const std::uint64_t began = NowMs();
  for (const std::string& value : {std::string("small"), large, large}) {
    reader.Ask("STRLEN a");
    writer.AskWords({"GETSET", "a", value});
    EXPECT_EQ(reader.Send("PING").Read(2), R"(>["invalidate" ["a"]], PONG)");
  }
  EXPECT_EQ(writer.Ask("DEL missing"), "0") << "no entry records this command";
  EXPECT_LT(NowMs() - began, 100u) << "no reply waits for a heartbeat or a timeout";
}

CLUSTER_TEST(ClusterTrackingTest, AFollowerReportsNoWriteFromBeforeTrackingBegan) {
  Form(3);
  RespClient client = Connect(1, 10 * kSecond);
  client.Ask("HELLO 3");
  EXPECT_EQ(client.Ask("SET a 1\nCLIENT TRACKING ON BCAST"), "OK, OK");
  EXPECT_EQ(client.Ask("SET b 1"), "OK");
  EXPECT_EQ(client.Read(), R"(>["invalidate" ["b"]])");
}

CLUSTER_TEST(ClusterTrackingTest, NoLoopOnAFollowerHidesOnlyTheClientsOwnWrites) {
  Form(3);
  RespClient client = Connect(1, 10 * kSecond), neighbor = Connect(1, 10 * kSecond);
  client.Ask("HELLO 3\nCLIENT TRACKING ON NOLOOP\nMGET a b");
  neighbor.Ask("HELLO 3\nCLIENT TRACKING ON NOLOOP\nGET a");
  EXPECT_EQ(client.Ask("SET a 1\nPING"), "OK, PONG");
  EXPECT_EQ(neighbor.Read(), R"(>["invalidate" ["a"]])");
  EXPECT_EQ(neighbor.Ask("SET a 2"), "OK");
  EXPECT_EQ(client.Read(), R"(>["invalidate" ["a"]])");

  // The push and the pop that it serves are in one entry, whose batch has only the last version.
  EXPECT_EQ(client.Ask("LLEN list"), "0");
  RespClient waiter = Connect(0, 10 * kSecond);
  waiter.Send("BLPOP list 0");
  WaitUntil("the pop waits", [&] { return ServiceOf(0).blocked_clients == 1; });
  EXPECT_EQ(client.Ask("RPUSH list x y"), "2");
  EXPECT_EQ(client.Read(), R"(>["invalidate" ["list"]])");
}

}  // namespace
}  // namespace beachdb::cluster_test
