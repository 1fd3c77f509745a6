// Checks that subscribers, client-side caches and the variables of libraries behave as on one
// server, whichever nodes the clients use.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test::one_server_test {
namespace {

void AwaitVersion(SimCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    sim.WaitUntil("the node knows the cluster's version",
                  [&] { return sim.StatusOf(i).version == cluster::kProtocolVersion; });
  }
}

// ---- subscribers --------------------------------------------------------------------------------

// The reports of one node are late, so a confirmation that did not wait for them would be early.
void CheckCountsOfSubscribers(SimCluster& sim) {
  const int last = sim.size() - 1;
  sim.DelayLink(last, 1, 30);
  std::vector<RespClient> subscribers;
  for (int i = 0; i <= last; ++i) {
    RespClient& subscriber = subscribers.emplace_back(sim.Connect(i));
    subscriber.Ask(fmt::format("PSUBSCRIBE n*\nSSUBSCRIBE news\nSUBSCRIBE own{}", i));
    subscriber.Ask("SUBSCRIBE news");
    EXPECT_EQ(sim.Ask(1, "PUBSUB NUMSUB news"), fmt::format(R"(["news" {}])", i + 1));
  }
  subscribers.back().Ask("UNSUBSCRIBE news");
  for (const int i : {1, 0, last}) {
    EXPECT_EQ(sim.Ask(i, "PUBSUB NUMSUB news\nPUBSUB SHARDNUMSUB news\nPUBSUB NUMPAT"),
              fmt::format(R"(["news" {}], ["news" {}], 1)", last, last + 1));
    EXPECT_EQ(sim.Ask(i, "PUBSUB CHANNELS *[s0-2]"), R"(["news" "own0" "own1" "own2"])");
    EXPECT_EQ(sim.Ask(i,
                      "PUBLISH news m\nSPUBLISH news m\nEVAL \"return "
                      "redis.call('PUBLISH', 'none', 'm')\" 0"),
              fmt::format("{0}, {1}, {1}", 2 * last + 1, last + 1));
  }

  sim.Crash(0);
  const std::string without_first = fmt::format(R"(["news" {}])", last - 1);
  sim.WaitUntil("the subscriber of the dead node is gone",
                [&] { return sim.Ask(1, "PUBSUB NUMSUB news") == without_first; });
  EXPECT_EQ(sim.Ask(last, "PUBLISH news m"), std::to_string(2 * last - 1));
  sim.Start(0);
  sim.WaitUntil("the node is ready", [&] { return sim.ServiceOf(0).ready(); });
  EXPECT_EQ(sim.Ask(0, "PUBSUB NUMSUB news"), without_first);
  subscribers.clear();
  sim.WaitUntil("closed connections do not count",
                [&] { return sim.Ask(0, "PUBSUB CHANNELS\nPUBLISH news m") == "[], 0"; });
}

CLUSTER_TEST(OneServerTest, TheSubscribersOfAllNodesCount) {
  Form(3);
  CheckCountsOfSubscribers(*this);
}

SHARDED_TEST(OneServerTest, TheSubscribersOfAllNodesCountWithShards) {
  FormFixed();
  CheckCountsOfSubscribers(*this);
}

// ioredis never subscribes again after an error. The first request waits until the node gives up,
// and the others arrive after that.
void CheckThatNoSubscriberGetsAnError(SimCluster& sim) {
  AwaitVersion(sim);
  sim.Isolate(2);
  sim.Pass(1500);
  for (const char* request : {"SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news"}) {
    RespClient subscriber = sim.Connect(2);
    std::string reply = subscriber.Ask(request);
    if (reply.starts_with('[')) reply = subscriber.Read();  // It is disconnected a little later.
    EXPECT_EQ(reply, RespClient::kClosed) << request;
  }
  sim.Heal();
}

CLUSTER_TEST(OneServerTest, ANodeThatIsCutOffClosesNewSubscribers) {
  Form(3);
  CheckThatNoSubscriberGetsAnError(*this);
}

SHARDED_TEST(OneServerTest, ANodeThatIsCutOffClosesNewSubscribersWithShards) {
  FormFixed();
  CheckThatNoSubscriberGetsAnError(*this);
}

CLUSTER_TEST(OneServerTest, ANewLinkGetsAllOfManySubscriptions) {
  constexpr int kPatterns = 3000;
  Form(3);
  std::vector<std::string> subscribe = {"PSUBSCRIBE"};
  for (int n = 0; n < kPatterns; ++n) subscribe.push_back(std::to_string(n));
  RespClient subscriber = Connect(2);
  subscriber.AskWords(subscribe);
  EXPECT_EQ(Ask(1, "PUBSUB NUMPAT"), std::to_string(kPatterns));
  Restart(1);
  WaitUntil("all patterns count",
            [&] { return Ask(1, "PUBSUB NUMPAT") == std::to_string(kPatterns); });
}

CLUSTER_TEST(OneServerTest, ASilentNodeDelaysSubscribersForAtMostASecond) {
  Form(3);
  CutPower(2);
  RespClient subscriber = Connect(1);
  const std::uint64_t began = NowMs();
  for (int n = 1; n <= 5; ++n) {
    EXPECT_EQ(subscriber.Ask(fmt::format("SUBSCRIBE {}", n)),
              fmt::format(R"(["subscribe" "{0}" {0}])", n));
  }
  EXPECT_LT(NowMs() - began, 1300u);
  EXPECT_EQ(Ask(0, "PUBLISH 5 m"), "1");
}

CLUSTER_TEST(OneServerTest, AClientOfRedisClusterGetsTheSubscribersOfOneNode) {
  settings.redis_cluster_mode = 1;
  Form(3);
  RespClient subscribers[] = {Connect(0), Connect(1)};
  for (RespClient& subscriber : subscribers) subscriber.Ask("SUBSCRIBE news");
  EXPECT_EQ(Ask(1, "PUBSUB NUMSUB news"), R"(["news" 1])");
  EXPECT_EQ(Ask(2, "PUBSUB CHANNELS\nPUBLISH news m"), "[], 2");
}

CLUSTER_TEST(OneServerTest, AnOlderNodeGetsNoReportsAndDelaysNoSubscriber) {
  node(AddNode()).version = cluster::kOldestVersion;
  Form(3);
  RespClient subscriber = Connect(1);
  const std::uint64_t began = NowMs();
  subscriber.Ask("SUBSCRIBE news");
  EXPECT_LT(NowMs() - began, 100u);
  EXPECT_EQ(Ask(0, "PUBSUB NUMSUB news"), R"(["news" 0])");
  EXPECT_EQ(Ask(2, "PUBSUB NUMSUB news"), R"(["news" 1])");
}

// ---- client-side caching ------------------------------------------------------------------------

// Each request reads the key `price:towel` without naming it.
void CheckTrackingOfUnnamedKeys(SimCluster& sim, int via) {
  AwaitVersion(sim);
  const std::string invalidation = R"(>["invalidate" ["price:towel"]])";
  sim.Ask(0, "SELECT 1\nSADD offers towel\nSET price:towel 1");
  for (const std::string request :
       {R"lua(EVAL_RO "return redis.call('GET', 'price:towel')" 1 offers)lua",
        "SORT_RO offers BY nosort GET price:*"}) {
    SCOPED_TRACE(request);
    RespClient client = sim.Connect(via, 5 * kSecond);
    client.Ask("HELLO 3\nSELECT 1\nCLIENT TRACKING ON");
    const auto cache = [&] {
      client.Ask(request);
      sim.Pass(100);
      if (!client.HasReply()) return;
      // The key was registered only after another node had read it.
      EXPECT_EQ(client.Read(), invalidation);
      client.Ask(request);
      sim.Pass(100);
      EXPECT_FALSE(client.HasReply());
    };
    cache();
    sim.Ask(0, "SELECT 1\nSET price:towel 2 PX 2000");
    EXPECT_EQ(client.Read(), invalidation);
    cache();
    // The other keys of a forwarded request are invalidated together with the one that expires.
    std::string pushed = client.Read();
    if (pushed == R"(>["invalidate" ["offers"]])") pushed = client.Read();
    EXPECT_EQ(pushed, invalidation) << "the key has expired";
  }
}

CLUSTER_TEST(OneServerTest, AFollowerTracksTheKeysThatARequestDoesNotName) {
  Form(3);
  CheckTrackingOfUnnamedKeys(*this, 1);
  RespClient client = Connect(1, 5 * kSecond);
  client.Ask("HELLO 3\nCLIENT TRACKING ON");
  client.Ask("EVAL_RO \"for n = 1, 1000 do redis.call('GET', n) end\" 0");
  EXPECT_EQ(client.Read(), R"(>["invalidate" nil])");
}

SHARDED_TEST(OneServerTest, AnObserverTracksTheKeysThatARequestDoesNotName) {
  FormFixed();
  CheckTrackingOfUnnamedKeys(*this, kOutsider);
}

// The keys were written before the tracking began, so only the reading node knows their TTLs.
void CheckExpiryUnderPrefixes(SimCluster& sim, int tracking_node, int reading_node) {
  sim.Ask(0, "SET session:1 v PX 2000\nSET set v PX 1500");
  RespClient listener = sim.Connect(tracking_node, 5 * kSecond);
  listener.Ask("HELLO 3\nCLIENT TRACKING ON BCAST PREFIX session: PREFIX ser PREFIX sessioN");
  EXPECT_EQ(sim.Ask(reading_node, "GET session:1\nGET set"), R"("v", "v")");
  EXPECT_EQ(listener.Read(), R"(>["invalidate" ["session:1"]])");
  sim.Crash(reading_node);
  EXPECT_EQ(listener.Read(), R"(>["invalidate" nil])") << "a report of that node may be lost";
}

CLUSTER_TEST(OneServerTest, ABroadcastClientHearsOfTheExpiryOfAKeyThatAnotherNodeHasRead) {
  Form(3);
  CheckExpiryUnderPrefixes(*this, 1, 2);
}

SHARDED_TEST(OneServerTest, ABroadcastClientHearsOfTheExpiryOfAKeyInAShardOfOtherNodes) {
  FormFixed();
  CheckExpiryUnderPrefixes(*this, kOutsider, 1);
}

// ---- the variables of libraries -----------------------------------------------------------------

constexpr const char* kLoadCounter =
    "FUNCTION LOAD \"#!lua name=c\\nlocal last, steps = 0, {1} "
    "redis.register_function('add', function(keys) last = last + steps[1] "
    "redis.call('SET', keys[1], last) return last end) "
    "redis.register_function('peek', function() steps[2] = 1 steps[2] = nil return last end)\"";

CLUSTER_TEST(OneServerTest, AllNodesSeeOneStateOfALibraryUntilAFailover) {
  Form(3);
  ASSERT_EQ(Ask(0, kLoadCounter), R"("c")");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Ask(i, "FCALL add 1 k"), std::to_string(i + 1));
  Isolate(0);
  EXPECT_EQ(Ask(LeaderOtherThan(0), "FCALL add 1 k"), "1");
  Heal();
  AwaitVoters(3);
  Ask(0, "BEACH.CLUSTER TRANSFER " + IdOf(0));
  ASSERT_EQ(Leader(), 0);
  EXPECT_EQ(Ask(0, "FCALL add 1 k"), "1") << "the former leader has kept outdated variables";
}

CLUSTER_TEST(OneServerTest, ACallThatChangesOnlyAVariableRunsOnceAlthoughItsLinkBreaks) {
  Form(3);
  Ask(0,
      "FUNCTION LOAD \"#!lua name=n\\nlocal n = 0 redis.register_function('next', function() n = n "
      "+ 1 return n end)\"");
  RespClient client = Connect(1);
  EXPECT_EQ(client.Ask("FCALL next 0"), "1");
  Block(0, 1);
  client.Send("FCALL next 0");
  Pass(20);
  ResetLinks(0, 1);
  Heal();
  EXPECT_EQ(client.Read(), "2");
  EXPECT_EQ(client.Ask("FCALL next 0"), "3");
}

SHARDED_TEST(OneServerTest, ShardsRefuseACallThatChangesAVariable) {
  FormFixed();
  ASSERT_EQ(Ask(0, kLoadCounter), R"("c")");
  EXPECT_THAT(Ask(0, "FCALL add 1 k"), StartsWith("-ERR the function changed a variable"));
  EXPECT_EQ(Ask(0, "GET k\nFCALL peek 1 k"), "nil, 0");
}

}  // namespace
}  // namespace beachdb::cluster_test::one_server_test
