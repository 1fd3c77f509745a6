// Checks what the clients of a follower see when its requests to the leader are late, refused or
// sent again.
#include <string>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(FollowerRequestsTest, ALateConfirmationOfAnEarlierReadAllowsNoStaleRead) {
  Form(3);
  EXPECT_EQ(Ask(1, "SET a old\nBEACH.FLUSH\nGET a"), "OK, OK, \"old\"");
  RespClient reader = Connect(1);
  // Node 0 confirms the first read, but its answer is held back. The next leader confirms it again.
  Block(0, 1);
  reader.Send("GET a");
  Pass(20);
  EXPECT_FALSE(reader.HasReply());
  TransferTo(*this, 2);
  EXPECT_EQ(reader.Read(), "\"old\"");

  // The answer of node 0 arrives while a second read waits, and node 1 lacks the new value.
  Block(2, 1);
  EXPECT_EQ(Ask(2, "SET a new"), "OK");
  reader.Send("GET a");
  Pass(20);
  ResetLinks(1, 2);
  Heal();
  Block(2, 1);
  Pass(20);
  Heal();
  EXPECT_EQ(reader.Read(), "\"new\"");
}

CLUSTER_TEST(FollowerRequestsTest, ATransactionDoesNotRunAfterAFollowerHasRefusedItsWatch) {
  Form(3);
  ServiceOf(1).settings.client_memory = 64u << 10;
  std::string watch = "WATCH";
  for (int i = 0; i < 6000; ++i) watch += " a";
  // The refused WATCH is either the first one, or follows one that the leader knows.
  for (const std::string earlier : {"PING", "WATCH b"}) {
    RespClient client = Connect(1);
    client.Ask(earlier);
    EXPECT_THAT(client.Ask(watch), HasSubstr("client-memory"));
    EXPECT_EQ(Ask(0, "SET a theirs"), "OK");
    EXPECT_EQ(client.Ask("MULTI\nSET a mine"), "OK, QUEUED");
    EXPECT_THAT(client.Ask("EXEC"), testing::AnyOf("nil", StartsWith("-")));
    EXPECT_EQ(Ask(0, "GET a"), "\"theirs\"");
  }
}

CLUSTER_TEST(FollowerRequestsTest, ABlockedXreadGetsAnEntryThatWasAddedDuringAFailover) {
  Form(3);
  EXPECT_EQ(Ask(0, "XADD s 1-0 f old"), "\"1-0\"");
  RespClient reader = Connect(1, 10 * kSecond);
  reader.Send("XREAD BLOCK 0 STREAMS s $");
  WaitUntil("the client is blocked", [&] { return ServiceOf(1).blocked_clients > 0; });
  // The leader drops the waiter with its link, so only the next leader can serve it.
  Isolate(1);
  ResetLinks(0, 1);
  WaitUntil("the leader has lost the link",
            [&] { return testing::Value(Ask(0, "BEACH.CLUSTER STATUS"), HasSubstr("silent")); });
  EXPECT_EQ(Ask(0, "XADD s 2-0 f new"), "\"2-0\"");
  Crash(0);
  Heal();
  EXPECT_EQ(reader.Read(), R"([["s" [["2-0" ["f" "new"]]]]])");
}

}  // namespace
}  // namespace beachdb::cluster_test
