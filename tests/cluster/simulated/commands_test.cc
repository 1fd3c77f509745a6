// Checks that reads, transactions, scans, TTLs and messages work across the nodes of a cluster.
#include <string>

#include "daemon/http_routes.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "tests/server/model/wire.h"

namespace beachdb::cluster_test {
namespace {

using server_model::Wire;

Wire OpenWire(SimCluster& sim, int i, Wire::Framing framing) {
  return {sim.clients, {"127.0.0.1", static_cast<std::uint16_t>(sim.Port(i))}, framing};
}

CLUSTER_TEST(ClusterReadTest, AFollowerReadsTheLatestWriteInEveryProtocol) {
  Form(3);
  // Each read starts while the follower cannot know the latest value.
  const auto read_after_writing = [&](const std::string& value, const auto& read) {
    Block(0, 2);
    EXPECT_EQ(Ask(0, "SET a " + value), "OK");
    const auto healer = Spawn([&] {
      Pass(20);
      Heal();
    });
    EXPECT_THAT(read(), HasSubstr(value));
  };
  const auto http = [&](const char* path) {
    return server::Respond(ServiceOf(2), {.method = "GET", .path = path}).body;
  };
  read_after_writing("conch", [&] { return Ask(2, "GET a"); });
  read_after_writing("whelk", [&] { return Ask(2, "BEACH.RANGE a b"); });
  read_after_writing("clam", [&] {
    return OpenWire(*this, 2, Wire::Framing::kNative).Ask({"GET", "a"}).text;
  });
  read_after_writing("oyster", [&] { return http("/v1/keys/a"); });
  read_after_writing("mussel", [&] { return http("/v1/range"); });
}

CLUSTER_TEST(ClusterReadTest, AStaleReadSeesAWriteWithinMilliseconds) {
  Form(3);
  RespClient readers[] = {Connect(1), Connect(2)};
  for (RespClient& reader : readers) EXPECT_EQ(reader.Ask("READONLY"), "OK");
  for (int round = 1; round <= 10; ++round) {
    Pass(23);
    EXPECT_EQ(Ask(0, "INCR n"), std::to_string(round));
    Pass(2);
    for (RespClient& reader : readers)
      EXPECT_EQ(reader.Ask("GET n"), '"' + std::to_string(round) + '"');
  }
}

CLUSTER_TEST(ClusterReadTest, ReadsAskOneFollowerAndWaitAtMostATickIfThatOneFails) {
  Form(3);
  RespClient client = Connect(0);
  const auto sent = [&] {
    return lan.BytesSent(machine(0).network(), machine(1).network()) +
           lan.BytesSent(machine(0).network(), machine(2).network());
  };
  const std::uint64_t before = sent();
  for (int round = 0; round < 1000; ++round) ASSERT_EQ(client.Ask("GET a"), "nil");
  EXPECT_LT(sent() - before, 1000 * 45u) << "one heartbeat has about 30 bytes";
  for (const int silent : {1, 2, 1, 2}) {
    Block(silent, 0);
    for (int round = 0; round < 100; ++round) {
      const std::uint64_t began = NowMs();
      ASSERT_EQ(client.Ask("GET a"), "nil");
      ASSERT_LE(NowMs() - began, 12u);
    }
    Heal();
  }
}

CLUSTER_TEST(ClusterReadTest, AScanContinuesOnAnyNode) {
  Form(3);
  EXPECT_EQ(Ask(1, "MSET a 1 b 1 c 1 d 1 e 1 f 1 g 1"), "OK");
  std::string keys, cursor = "0";
  int pages = 0;
  do {
    const server_model::Response page =
        OpenWire(*this, pages % 3, Wire::Framing::kResp).Ask({"SCAN", cursor, "COUNT", "2"});
    ASSERT_EQ(page.items.size(), 2u) << page.bytes;
    cursor = page.items[0].bytes;
    for (const server_model::Response& key : page.items[1].items) keys += key.bytes;
  } while (++pages < 10 && cursor != "0");
  EXPECT_EQ(keys, "abcdefg");
  EXPECT_GE(pages, 4);
}

// ---- transactions -------------------------------------------------------------------------------

constexpr const char* kIncrement = "MULTI\nINCR n\nEXEC";
constexpr const char* kAborted = "OK, QUEUED, nil";

CLUSTER_TEST(ClusterTransactionTest, ASelectInsideAForwardedTransactionOutlastsIt) {
  Form(3);
  RespClient client = Connect(1);
  EXPECT_EQ(client.Ask("MULTI\nSET a 0\nSELECT 3\nSET a 3\nGET a\nEXEC\nINCR a\nGET a"),
            "OK, QUEUED, QUEUED, QUEUED, QUEUED, [OK OK OK \"3\"], 4, \"4\"");
  EXPECT_EQ(Ask(2, "GET a\nSELECT 3\nGET a"), "\"0\", OK, \"4\"");

  EXPECT_EQ(client.Ask("WATCH a\nINCR a\nMULTI\nSELECT 0\nEXEC\nGET a"),
            "OK, 5, OK, QUEUED, nil, \"5\"");
}

CLUSTER_TEST(ClusterTransactionTest, AWatchSeesTheWritesOfEveryNode) {
  Form(3);
  int committed = 0;
  for (int watcher = 0; watcher < 3; ++watcher) {
    RespClient client = Connect(watcher);
    for (int writer = 0; writer < 3; ++writer) {
      EXPECT_EQ(client.Ask("WATCH a"), "OK");
      EXPECT_EQ(Ask(writer, "SET a 1"), "OK");
      EXPECT_EQ(client.Ask(kIncrement), kAborted);
    }
    EXPECT_EQ(client.Ask("WATCH a"), "OK");
    EXPECT_EQ(Ask(2, "SET other 1"), "OK");
    EXPECT_EQ(client.Ask(kIncrement), "OK, QUEUED, [" + std::to_string(++committed) + "]");
  }
}

CLUSTER_TEST(ClusterTransactionTest, APipelinedWatchWithAnExpensiveExecSucceeds) {
  settings.inline_size = UINT32_MAX;  // SETRANGE then writes whole values.
  Form(3);
  // The transaction exceeds kShortCommandWork, so it runs in a later turn than the WATCH.
  EXPECT_EQ(Ask(1, "WATCH a\nMULTI\nSETRANGE a 1200000 x\nDEL a\nEXEC"),
            "OK, OK, QUEUED, QUEUED, [1200001 1]");
}

// ---- time ---------------------------------------------------------------------------------------

CLUSTER_TEST(ClusterExpiryTest, OneWrongClockNeitherExpiresKeysNorKeepsThem) {
  Form(3);
  for (const int wrong : {0, 1}) {
    for (const std::int64_t error_ms : {3'600'000, -3'600'000}) {
      SCOPED_TRACE(testing::Message() << "node " << wrong << " is off by " << error_ms << " ms");
      EXPECT_EQ(Ask(wrong, "SET before 1 PX 600"), "OK");
      machine(wrong).SetClockError(error_ms);
      Pass(250);
      EXPECT_EQ(Ask(wrong, "SET after 1 PX 350"), "OK");
      for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "EXISTS before after"), "2");
      Pass(350 + 110);  // A read may lag by 100 ms.
      for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "EXISTS before after"), "0");
      machine(wrong).SetClockError(0);
      Pass(150);  // The other nodes hear of the correction.
    }
  }
}

// Returns whether the key exists as of the logged time, from which the next leader continues.
bool IsStored(SimCluster& sim, int i, const std::string& key) {
  return sim.ShardOf(i).db.Current()->Get(key)->has_value();
}

CLUSTER_TEST(ClusterExpiryTest, AKeyThatATransactionFoundExpiredDoesNotReappear) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a 1 PX 10"), "OK");
  Pass(15);
  EXPECT_EQ(Ask(0, "MULTI\nGET a\nEXEC"), "OK, QUEUED, [nil]");
  EXPECT_FALSE(IsStored(*this, 0, "a"));
}

CLUSTER_TEST(ClusterExpiryTest, AKeyWhoseExpiryAbortedAWatchDoesNotReappear) {
  Form(3);
  RespClient client = Connect(0);
  EXPECT_EQ(client.Ask("SET a 1 PX 10\nWATCH a"), "OK, OK");
  Pass(15);
  EXPECT_EQ(client.Ask(kIncrement), kAborted);
  EXPECT_FALSE(IsStored(*this, 0, "a"));
}

// ---- messages -----------------------------------------------------------------------------------

RespClient SubscribeToNews(SimCluster& sim, int i) {
  RespClient subscriber = sim.Connect(i, 5 * kSecond);
  EXPECT_EQ(subscriber.Ask("SUBSCRIBE news"), R"(["subscribe" "news" 1])");
  return subscriber;
}
std::string News(const std::string& text) { return R"(["message" "news" ")" + text + "\"]"; }

CLUSTER_TEST(ClusterPubSubTest, AMessageReachesTheSubscribersOfAllNodesOnce) {
  Form(3);
  RespClient subscribers[] = {SubscribeToNews(*this, 0), SubscribeToNews(*this, 1),
                              SubscribeToNews(*this, 2)};
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Ask(i, "PUBLISH news " + std::to_string(i)), "3");
    // The follower that has completed the majority does not wait for the next heartbeat.
    Pass(2);
    EXPECT_TRUE(subscribers[1].HasReply() || subscribers[2].HasReply());
    for (RespClient& subscriber : subscribers)
      EXPECT_EQ(subscriber.Read(), News(std::to_string(i)));
  }
  Pass(100);
  for (RespClient& subscriber : subscribers) EXPECT_FALSE(subscriber.HasReply());
}

CLUSTER_TEST(ClusterInspectorTest, ANodeAnswersWithoutALeaderAndRemembersTheElections) {
  Form(3);
  EXPECT_EQ(Ask(0, "SET a conch"), "OK");
  const auto get = [&](const std::string& route) {
    return server::Respond(ServiceOf(0), {.method = "GET", .path = "/inspector/api/" + route}).body;
  };
  Isolate(0);
  const int leader = LeaderOtherThan(0);
  Pass(5000);
  EXPECT_THAT(get("cluster"), HasSubstr(R"("leader":null}],"status":)"));
  EXPECT_THAT(get("overview"), HasSubstr(R"({"level":"error","summary":"There is no quorum)"));
  EXPECT_THAT(get("keys"), HasSubstr("conch"));
  Heal();
  WaitUntil("node 0 knows the leader", [&] { return StatusOf(0).leader != 0; });
  EXPECT_THAT(get("cluster"), HasSubstr(R"("leader":")" + IdOf(leader) + R"("}],"status":)"));
}

CLUSTER_TEST(ClusterPubSubTest, ARestartedNodeDeliversNoOldMessages) {
  Form(3);
  RespClient before = SubscribeToNews(*this, 2);
  EXPECT_EQ(Ask(0, "PUBLISH news old"), "1");
  EXPECT_EQ(before.Read(), News("old"));
  // The isolated node can replay its last entry, and get those that it has missed, only after the
  // subscriber has connected.
  Isolate(2);
  Crash(2);
  Ask(0, "PUBLISH news missed");
  Start(2);
  RespClient after = Connect(2);
  after.Send("SUBSCRIBE news");
  Pass(100);
  Heal();
  EXPECT_EQ(after.Read(), R"(["subscribe" "news" 1])");
  EXPECT_EQ(Ask(0, "PUBLISH news new"), "1");
  EXPECT_EQ(after.Read(), News("new"));
}

CLUSTER_TEST(ClusterPubSubTest, SubscribersThatANodeCannotKeepUpWithAreDisconnected) {
  Form(3);
  RespClient subscriber = SubscribeToNews(*this, 2);
  RespClient bystander = Connect(2);
  EXPECT_EQ(bystander.Ask("SUBSCRIBE other"), R"(["subscribe" "other" 1])");
  service::RelaxedAtomic& undelivered = ServiceOf(2).undelivered_bytes;
  undelivered.Add(settings.client_memory / 2);
  EXPECT_EQ(Ask(0, "PUBLISH news missed"), "1");
  EXPECT_EQ(subscriber.Read(), RespClient::kClosed);
  undelivered.Add(0 - settings.client_memory / 2);
  EXPECT_EQ(Ask(0, "PUBLISH other 1"), "1");
  EXPECT_EQ(bystander.Read(), R"(["message" "other" "1"])");
  WaitUntil("the message is released", [&] { return undelivered == 0; });
}

CLUSTER_TEST(ClusterSortedSetTest, ThePopsOfALostTurnLeaveNoLookaheadBehind) {
  Form(3);
  std::string add = "ZADD z";
  for (int i = 0; i < 200; ++i) add += " " + std::to_string(i) + " " + std::to_string(i);
  EXPECT_EQ(Ask(0, add), "200");
  RespClient client = Connect(0);
  Isolate(0);
  client.Send("ZPOPMIN z\nZPOPMIN z\nZPOPMIN z");
  const int leader = LeaderOtherThan(0);
  EXPECT_EQ(Ask(leader, "ZREM z 1 3"), "2");
  Heal();
  EXPECT_EQ(client.Read(3), R"(["0" "0"], ["2" "2"], ["4" "4"])");
  EXPECT_EQ(Ask(0, "ZPOPMIN z\nZCARD z"), R"(["5" "5"], 194)");
}

}  // namespace
}  // namespace beachdb::cluster_test
