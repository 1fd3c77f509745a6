#include "peers/channel.h"

#include "peers/peers_test_util.h"

namespace beachdb::cluster::peers {
namespace {

// Opens a channel on another thread while the nodes are polled.
Result<std::unique_ptr<Channel>> OpenChannel(SimNetwork& network, TestNodes& nodes,
                                             const TestNode& to, const PeerIdentity& self,
                                             const PeerSecurity& security = {}) {
  std::optional<Result<std::unique_ptr<Channel>>> opened;
  const auto thread = *network.Start("open", [&] {
    opened = Channel::Open(network, to.self.address, self, security, 1, kSecond);
  });
  EXPECT_TRUE(nodes.RunUntil([&] { return opened.has_value(); }));
  nodes.RunFor(50 * kMilli);
  return std::move(*opened);
}

template <typename T>
std::string FailureOf(const Result<T>& result) {
  return result.ok() ? "" : result.error().message();
}

PEERS_TEST(ChannelTest, MessagesTravelBetweenThreadsBesideALink, 2) {
  const PeerSecurity security{.secret = "sixteen or more bytes"};
  for (const NodeId opener : {1, 3}) {
    TestNode &a = nodes.Add(opener, security), &b = nodes.Add(2, security);
    ASSERT_TRUE(nodes.Link(a, b));
    const auto channel = *OpenChannel(network, nodes, b, a.self, security);
    ASSERT_NE(b.channel, nullptr);
    EXPECT_EQ(b.channel->peer().node, opener);
    EXPECT_EQ(channel->peer().node, 2u);
    const auto echo = *network.Start("echo", [accepted = std::shared_ptr(std::move(b.channel))] {
      for (int i = 0; i < 3; ++i)
        EXPECT_TRUE(accepted->Send(*accepted->Receive(kSecond), kSecond).ok());
    });
    for (const std::size_t size : {0ul, kPayloadMax, 400'000ul}) {
      EXPECT_TRUE(channel->Send(Pattern(size), kSecond).ok());
      EXPECT_TRUE(*channel->Receive(kSecond) == Pattern(size));
    }
    EXPECT_EQ(channel->Receive(kSecond).error().code(), Code::kShutDown);
    EXPECT_EQ(b.ups.size(), 1u);
  }
}

PEERS_TEST(ChannelTest, AClusterThatEncryptsRefusesAChannelInClearText, 2) {
  const PeerSecurity security{.secret = "sixteen or more bytes"};
  TestNode& node = nodes.Add(2, security);
  node->SetClusterVersion(kProtocolVersion);
  PeerIdentity opener{{kCluster}, 1, 1, "a:1", kOldestVersion};
  EXPECT_THAT(FailureOf(OpenChannel(network, nodes, node, opener, security)),
              HasSubstr("offers only clear text"));
  opener.version = kProtocolVersion;
  EXPECT_EQ(FailureOf(OpenChannel(network, nodes, node, opener, security)), "");
}

PEERS_TEST(ChannelTest, OnlyTheCurrentClusterIsAdmitted, 2) {
  TestNode& node = nodes.Add({2, 0});
  for (const NodeId id : {1, 3}) {
    EXPECT_THAT(FailureOf(OpenChannel(network, nodes, node, {{kCluster}, id})),
                HasSubstr("different clusters"));
  }
  node->JoinCluster(kCluster);
  EXPECT_THAT(FailureOf(OpenChannel(network, nodes, node, {{0}, 1})),
              HasSubstr("different clusters"));
  EXPECT_THAT(FailureOf(OpenChannel(network, nodes, node, {{kCluster}, 1}, {"secret"})),
              HasSubstr("only one side has a secret"));
  EXPECT_EQ(node.channel, nullptr);
  EXPECT_EQ(FailureOf(OpenChannel(network, nodes, node, {{kCluster}, 1})), "");
  node.is_paused = true;
  EXPECT_THAT(FailureOf(OpenChannel(network, nodes, node, {{kCluster}, 1})),
              HasSubstr("did not finish within 1000 ms"));
}

PEERS_TEST(ChannelTest, CallsEndAtATimeoutOrACancel, 2) {
  TestNode& node = nodes.Add({2});
  const auto channel = *OpenChannel(network, nodes, node, {{kCluster}, 1});
  EXPECT_THAT(FailureOf(channel->Receive(kSecond)), HasSubstr("no progress for 1000 ms"));
  EXPECT_THAT(FailureOf(channel->Send(std::string(Channel::kMessageMax + 1, '.'), kSecond)),
              HasSubstr("too large"));
  EXPECT_THAT(FailureOf(channel->Send(Pattern(1u << 20), kSecond)), HasSubstr("no progress"));

  const std::uint64_t before = nodes.Now();
  const auto canceller = *network.Start("cancel", [&] {
    network.clock().SleepNanos(kSecond);
    channel->Cancel();
    node.channel->Cancel();
  });
  EXPECT_THAT(FailureOf(channel->Receive(UINT64_MAX)), HasSubstr("cancelled"));
  EXPECT_LT(nodes.Now() - before, 2 * kSecond);
  network.clock().SleepNanos(kMilli);
  EXPECT_THAT(FailureOf(node.channel->Send("late", kSecond)), HasSubstr("cancelled"));
}

}  // namespace
}  // namespace beachdb::cluster::peers
