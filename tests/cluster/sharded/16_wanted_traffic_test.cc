// Counts the bytes that reach a node without replicas, to check that it gets only the messages and
// the invalidations that its clients want, and all of those.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {
namespace {

// The size of the names in a flood. The nodes' reports during a flood are far smaller.
constexpr std::uint64_t kFloodBytes = 200'000;
// A node has forgotten the names that it no longer wants after this time.
constexpr std::uint64_t kNarrowedMs = 11'000;

// Sends many commands whose "{}" is a long name, and returns the bytes that reach the outsider.
std::uint64_t BytesOfFlood(ShardedCluster& sim, const std::string& command) {
  constexpr std::size_t kNameBytes = 1000;
  const auto received = [&] {
    std::uint64_t bytes = 0;
    for (int i = 0; i < ShardedCluster::kOutsider; ++i) {
      bytes += sim.lan.BytesSent(sim.machine(i).network(),
                                 sim.machine(ShardedCluster::kOutsider).network());
    }
    return bytes;
  };
  std::string lines = "PING";
  for (std::size_t n = 0; n < kFloodBytes / kNameBytes; ++n) {
    const std::string name = KeyIn(4, std::to_string(n) + std::string(kNameBytes, 'x'));
    lines += "\n" + fmt::format(fmt::runtime(command), name);
  }
  const std::uint64_t before = received();
  EXPECT_THAT(sim.Ask(0, lines), testing::Not(HasSubstr("-")));
  sim.Pass(200);
  return received() - before;
}

SHARDED_TEST(WantedTrafficTest, ANodeGetsOnlyTheMessagesOfItsSubscribers) {
  FormFixed();
  // A former leader serves an abandoned subscription until its shard has been awake for a while.
  for (int n = 0; n < 60; ++n) {
    for (ShardNumber shard = 4; shard <= 7; ++shard)
      ASSERT_EQ(Ask(0, fmt::format("SET {} 1", KeyIn(shard, "awake"))), "OK");
    Pass(100);
  }
  EXPECT_EQ(Ask(0, "CONFIG SET notify-keyspace-events K$"), "OK");
  EXPECT_LT(BytesOfFlood(*this, "PUBLISH a {}"), kFloodBytes / 4);
  RespClient client = Connect(kOutsider);
  client.Ask("SUBSCRIBE a\nSSUBSCRIBE b\nPSUBSCRIBE c*\nPSUBSCRIBE __keyspace@0__:d*");
  Pass(kNarrowedMs);
  for (const char* const unwanted : {"PUBLISH b {}", "SPUBLISH a {}", "SPUBLISH c {}", "SET e{} 1"})
    EXPECT_LT(BytesOfFlood(*this, unwanted), kFloodBytes / 4) << unwanted;
  for (const char* const wanted : {"PUBLISH a {}", "SPUBLISH b {}", "PUBLISH c1 {}", "SET d{} 1"}) {
    EXPECT_GT(BytesOfFlood(*this, wanted), kFloodBytes) << wanted;
    for (int n = 0; n < 200; ++n) ASSERT_THAT(client.Read(), HasSubstr(fmt::format("}}{}x", n)));
  }
  client.Ask("UNSUBSCRIBE a");
  Pass(kNarrowedMs);
  EXPECT_LT(BytesOfFlood(*this, "PUBLISH a {}"), kFloodBytes / 4);
}

SHARDED_TEST(WantedTrafficTest, ANodeGetsOnlyTheKeysThatItsClientsCache) {
  FormFixed();
  RespClient reader = Connect(kOutsider), by_prefix = Connect(kOutsider);
  reader.Ask("HELLO 3\nCLIENT TRACKING ON\nSELECT 1\nGET a");
  by_prefix.Ask("HELLO 3\nCLIENT TRACKING ON BCAST PREFIX b");
  Pass(200);
  EXPECT_LT(BytesOfFlood(*this, "SET c{} 1"), kFloodBytes / 4);
  EXPECT_GT(BytesOfFlood(*this, "SET b{} 1"), kFloodBytes);
  EXPECT_THAT(by_prefix.Read(), StartsWith(R"(>["invalidate" ["b)"));
  EXPECT_EQ(Ask(0, "SELECT 1\nSET a 1"), "OK, OK");
  EXPECT_EQ(reader.Read(), R"(>["invalidate" ["a"]])");
}

SHARDED_TEST(WantedTrafficTest, ManyChangingNamesLoseNothingAndCostLittle) {
  constexpr int kRounds = 100;
  FormFixed();
  RespClient many = Connect(kOutsider), client = Connect(kOutsider, kSecond);
  std::vector<std::string> subscribe = {"SUBSCRIBE"};
  for (int n = 0; n < 1500; ++n) subscribe.push_back(fmt::format("many{}", n));
  many.AskWords(subscribe);
  client.Ask("HELLO 3\nCLIENT TRACKING ON");
  const int leader = LeaderOf(4);
  const auto sent = [&] {
    return lan.BytesSent(machine(kOutsider).network(), machine(leader).network());
  };
  const std::uint64_t before = sent();
  for (int n = 0; n < kRounds; ++n) {
    client.Ask(fmt::format("SUBSCRIBE {0}\nGET {0}", n));
    Ask(leader, fmt::format("PUBLISH {} news", n));
    ASSERT_EQ(client.Read(), fmt::format(R"(>["message" "{}" "news"])", n));
    Ask(leader, fmt::format("SET {} 1", n));
    ASSERT_EQ(client.Read(), fmt::format(R"(>["invalidate" ["{}"]])", n));
    client.Ask(fmt::format("UNSUBSCRIBE {}", n));
  }
  // One list of the channels has three bytes for each.
  EXPECT_LT(sent() - before, kRounds * subscribe.size() * 3);
}

// The flood exceeds the window of digests by more than a replica's share of the log.
SHARDED_TEST(WantedTrafficTest, ALaggingObserverGetsAsMuchLogAsAFollower) {
  constexpr int kMessages = 60;
  settings.raft_log_size = 4u << 20;
  FormFixed();
  const int leader = LeaderOf(4);
  RespClient client = Connect(kOutsider), publisher = Connect(leader);
  client.Ask("SUBSCRIBE a");
  Pass(200);
  Block(kOutsider, leader);
  for (int n = 0; n < kMessages; ++n)
    EXPECT_EQ(publisher.AskWords({"PUBLISH", "a", std::string(100'000, 'm')}), "1");
  Pass(700);
  Heal();
  for (int n = 0; n < kMessages; ++n)
    ASSERT_THAT(client.Read(), StartsWith(R"(["message")")) << "message " << n;
}

}  // namespace
}  // namespace beachdb::cluster_test
