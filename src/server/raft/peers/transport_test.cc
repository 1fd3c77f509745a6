// Tests how links are made, kept and lost, and how they carry messages.
#include "peers/transport.h"

#include <array>
#include <cstdio>

#include "peers/link.h"
#include "peers/peers_test_util.h"

namespace beachdb::cluster::peers {
namespace {

PEERS_TEST(TransportTest, MessagesOfEverySizeArriveIntact, 2) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  EXPECT_FALSE(a->Send(2, Priority::kUrgent, "no link yet"));
  ASSERT_TRUE(nodes.Link(a, b));
  EXPECT_EQ(b.ups.at(0).address, a.self.address);
  for (const Priority priority : {Priority::kUrgent, Priority::kBulk}) {
    std::vector<std::string> sent;
    for (const std::size_t size : {0ul, 1ul, kPayloadMax, kPayloadMax + 1, 5 * kPayloadMax, 0ul}) {
      EXPECT_TRUE(a->Send(2, priority, sent.emplace_back(Pattern(size))));
    }
    EXPECT_GT(a->Queued(2), 7 * kPayloadMax);
    ASSERT_TRUE(nodes.RunUntil([&] { return b.messages.size() == sent.size(); }));
    EXPECT_TRUE(std::exchange(b.messages, {}) == sent);
    EXPECT_EQ(a->Queued(2), 0u);
  }
}

PEERS_TEST(TransportTest, UrgentMessagesOvertakeALargeOne, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  ASSERT_TRUE(nodes.Link(a, b));
  const std::vector<std::string> expected = {Pattern(100'000), Pattern(1u << 20), "bulk"};
  a->Send(2, Priority::kBulk, expected[1]);
  a->Flush();
  a->Send(2, Priority::kBulk, expected[2]);
  a->Send(2, Priority::kUrgent, expected[0]);
  ASSERT_TRUE(nodes.RunUntil([&] { return b.messages.size() == 3; }));
  EXPECT_TRUE(b.messages == expected);
}

PEERS_TEST(TransportTest, ANodeWithoutAClusterFindsItsTargetsOnlyByDialling, 4) {
  TestNode &fresh = nodes.Add({.node = 2, .cluster = 0}), &listed = nodes.Add({1});
  TestNode& other = nodes.Add({.node = 3, .advertised = listed.self.address});
  listed.is_paused = true;
  fresh.Dial(listed);
  ASSERT_TRUE(nodes.Link(other, fresh));
  EXPECT_FALSE(fresh->IsAtTarget(3));
  EXPECT_NE(fresh->WhyUnanswered(listed.self.address), "");

  // A second connection confirms a link that the peer has opened, and does not replace it.
  fresh->SetTargets({});
  listed.is_paused = false;
  nodes.RunFor(100 * kMilli);
  ASSERT_TRUE(nodes.Link(listed, fresh));
  EXPECT_FALSE(fresh->IsAtTarget(1));
  fresh.Dial(listed);
  EXPECT_TRUE(nodes.RunUntil([&] { return fresh->IsAtTarget(1); }));
  EXPECT_FALSE(fresh->IsAtTarget(3));
  EXPECT_EQ(fresh.ups.size(), 2u);
}

PEERS_TEST(TransportTest, NodesThatDialEachOtherSeeOneLink, 12) {
  const std::array<TestNode*, 3> all = {&nodes.Add({1}), &nodes.Add({2}), &nodes.Add({3})};
  std::vector<Transport::Target> targets;
  for (const TestNode* node : all) {
    targets.push_back({0, node->self.address});
    targets.push_back({node->self.node, node->self.address});
  }
  for (const TestNode* node : all) (*node)->SetTargets(targets);
  for (int round = 0; round < 40; ++round) {
    for (TestNode* node : all) node->is_paused = round < 39 && random.OneIn(2);
    nodes.RunFor(kMilli);
  }
  nodes.RunFor(300 * kMilli);
  for (const TestNode* node : all) {
    EXPECT_EQ(node->ups.size(), 2u);
    EXPECT_EQ(node->downs, 0);
    EXPECT_THAT(node->warnings, testing::IsEmpty());
  }
}

PEERS_TEST(TransportTest, LinkUpPrecedesEveryGapUnderRandomResets, 6) {
  const std::array<TestNode*, 2> ends = {&nodes.Add({1}), &nodes.Add({2})};
  // Each message names its priority, its number, and how many links its sender has seen.
  struct Flow {
    int sent = 0, received = 0;
    std::size_t sender_links = 0, receiver_links = 0;
  };
  Flow flows[2][2];
  int gaps = 0;
  for (int to = 0; to < 2; ++to) {
    ends[to]->Dial(*ends[1 - to]);
    ends[to]->on_message = [&, to](std::string_view message) {
      int priority = 0, number = 0;
      std::size_t links = 0;
      ASSERT_EQ(std::sscanf(std::string(message.substr(0, 30)).c_str(), "%d %d %zu", &priority,
                            &number, &links),
                3);
      Flow& flow = flows[to][priority];
      EXPECT_GT(number, flow.received);
      if (number > flow.received + 1) {
        ++gaps;
        EXPECT_GT(links, flow.sender_links);
        EXPECT_GT(ends[to]->ups.size(), flow.receiver_links);
      }
      flow = {flow.sent, number, links, ends[to]->ups.size()};
    };
  }
  const auto send = [&](int to, int priority) {
    const TestNode& from = *ends[1 - to];
    from->Send(to + 1, static_cast<Priority>(priority),
               fmt::format("{} {} {} ", priority, ++flows[to][priority].sent, from.ups.size()) +
                   std::string(random.OneIn(30) ? 150'000 : 0, '.'));
  };
  network.BreakOneIn(25);
  for (int round = 0; round < 600; ++round) {
    send(random.OneIn(2), random.OneIn(2));
    for (TestNode* end : ends) end->is_paused = round < 599 && random.OneIn(4);
    nodes.RunFor(kMilli);
  }
  network.BreakOneIn(0);
  nodes.RunFor(kSecond);
  for (int i = 0; i < 4; ++i) send(i / 2, i % 2);
  nodes.RunFor(200 * kMilli);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(flows[i / 2][i % 2].received, flows[i / 2][i % 2].sent);
  EXPECT_GT(gaps, 0);
}

PEERS_TEST(TransportTest, ALateTargetIsReachedWithinTheLongestDelay, 2) {
  TestNode& a = nodes.Add({1});
  a->SetTargets({{2, "127.0.0.1:7002"}, {3, "no://address"}});
  nodes.RunFor(5 * kSecond);
  EXPECT_THAT(a->ErrorOf("127.0.0.1:7002"), HasSubstr("refused"));
  EXPECT_THAT(a->ErrorOf("no://address"), HasSubstr("not a valid address"));
  EXPECT_EQ(a.warnings.size(), 2u);
  TestNode& b = nodes.Add({.node = 2, .port = 7002});
  ASSERT_TRUE(nodes.AwaitLink(a, b, 700 * kMilli));
  EXPECT_EQ(a.ErrorOf(b), "");
}

PEERS_TEST(TransportTest, ARestartedPeerReplacesItsLinkAtOnce, 2) {
  for (const NodeId restarting : {1, 3}) {
    TestNode &a = nodes.Add({2}), &old = nodes.Add({restarting});
    ASSERT_TRUE(nodes.Link(old, a));
    // The old process keeps its connection open, as after a power cut.
    old.is_paused = true;
    TestNode& fresh = nodes.Add({restarting});
    fresh.self = {old.self.group, restarting, 99, old.self.address};
    fresh.transport = *Transport::Start(network, {}, fresh.self, {}, 1, fresh.logger, fresh);
    fresh.Dial(a);
    nodes.RunFor(200 * kMilli);
    ASSERT_TRUE(fresh->IsLinked(2) && a->IsLinked(restarting));
    EXPECT_EQ(a->IdentityOf(restarting)->process, 99u);
    EXPECT_EQ(a.ups.size(), 2u);
  }
}

PEERS_TEST(TransportTest, AnIdleLinkStaysAndASilentOneCloses, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  ASSERT_TRUE(nodes.Link(a, b));
  nodes.RunFor(5 * kSecond);
  b.is_paused = true;
  EXPECT_FALSE(nodes.RunUntil([&] { return a.downs > 0; }, 2 * kSecond));
  EXPECT_TRUE(nodes.RunUntil([&] { return a.downs > 0; }, 1200 * kMilli));
  b.is_paused = false;
  EXPECT_TRUE(nodes.AwaitLink(a, b, kSecond));
}

PEERS_TEST(TransportTest, TimeOutsidePollIsNotSilence, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  ASSERT_TRUE(nodes.Link(a, b));
  network.clock().SleepNanos(60 * kSecond);
  nodes.RunFor(kSecond);
  EXPECT_EQ(a.downs + b.downs, 0);
}

PEERS_TEST(TransportTest, AFailingListenerRecovers, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  network.FailAccepts(3);
  EXPECT_TRUE(nodes.Link(a, b));
  EXPECT_THAT(b.warnings, testing::ElementsAre(HasSubstr("too many open files")));
}

// A socket that sends only what the test allows, and that buffers 4 MiB unless it is given a limit.
struct ThrottledStream final : net::Stream {
  Result<std::size_t> Read(std::span<char>) override { return std::size_t{0}; }
  Result<std::size_t> Write(std::string_view bytes) override {
    ++writes;
    if (unsent.size() >= limit) return std::size_t{0};
    if (!is_instant) unsent += bytes;
    return bytes.size();
  }
  void EndWriting() override {}
  void LimitUnsent(std::size_t bytes) override { limit = bytes; }
  int descriptor() const override { return 0; }
  std::string peer() const override { return "throttled:1"; }

  bool is_instant = false;
  std::string unsent;
  std::size_t limit = 4u << 20;
  int writes = 0;
};

struct IdlePoller final : net::Poller {
  Status Watch(int, std::uint64_t, net::Interest) override { return OkStatus(); }
  std::span<const Ready> Wait(std::uint64_t) override { return {}; }
  void Wake() override {}
};

struct ThrottledLink {
  // Lets `millis` pass, in each of which the socket sends `bytes`. Returns the bytes that it sent.
  std::string Run(int millis, std::size_t bytes) {
    std::string sent;
    for (int i = 0; i < millis; ++i) {
      link.FlushAndWatch(poller);
      sent.append(stream->unsent, 0, bytes);
      stream->unsent.erase(0, bytes);
      now += kMilli;
      if (now % (100 * kMilli) == 0) link.CheckTimers({.real = now});
    }
    return sent;
  }

  const PeerIdentity self;
  IdlePoller poller;
  std::uint64_t now = 0;
  ThrottledStream* const stream = new ThrottledStream();
  Link link{std::make_unique<FrameStream>(std::unique_ptr<net::Stream>(stream)), self, {}, {}, {}};
};

TEST(LinkTest, AHeartbeatWaitsLittleBehindALargeMessageAtAnySpeed) {
  for (const std::size_t bytes_per_milli : {500, 3'000, 15'000}) {
    ThrottledLink slow;
    slow.link.Send({.priority = Priority::kBulk, .head = Pattern(2000 * bytes_per_milli)});
    for (int beat = 0; beat < 5; ++beat) {
      EXPECT_EQ(slow.Run(70, bytes_per_milli).size(), 70 * bytes_per_milli);
      slow.link.Send({.priority = Priority::kUrgent, .head = "heartbeat"});
      EXPECT_NE(slow.Run(110, bytes_per_milli).find("heartbeat"), std::string::npos);
    }
  }
}

TEST(LinkTest, TheWindowOpensOnAFastLinkAndClosesWhenItIsIdle) {
  ThrottledLink fast;
  fast.stream->is_instant = true;
  fast.link.Send({.priority = Priority::kBulk, .head = Pattern(1u << 20)});
  fast.Run(1, 0);
  EXPECT_EQ(fast.link.QueuedForOwner(), 0u);
  EXPECT_LE(fast.stream->writes, 12);
  EXPECT_GE(fast.stream->limit, FrameStream::kBatchBytes);
  fast.Run(600, 0);
  EXPECT_EQ(fast.stream->limit, SendWindow::kBytesMin);
}

PEERS_TEST(LinkTest, LimitsAndDamageCloseTheLink, 1) {
  TestNode& handler = nodes.Add({1});
  const auto listener = *network.Listen({"", 0});
  const std::string piece = FrameOf(FrameType::kBulkPiece, Pattern(60));
  std::string damaged = piece;
  damaged.back() ^= 1;
  const std::pair<std::string, const char*> cases[] = {
      {piece + piece, "the limit is 100 B"},
      {damaged, "wrong checksum"},
      {FrameOf(FrameType::kHello, ""), "unexpected frame"},
      {"", "does not keep up"}};
  for (const auto& [input, reason] : cases) {
    const auto remote = *network.Connect(listener->address(), kSecond);
    Link link(std::make_unique<FrameStream>(*listener->Accept()), handler.self, {{kCluster}, 2},
              {.message_max = 100, .queued_max = 1000}, {});
    WriteAll(*remote, input);
    link.Send({.priority = Priority::kBulk, .head = Pattern(900)});
    EXPECT_TRUE(link.is_open());
    for (int i = 0; i < 50; ++i) link.Receive(handler);
    link.Send({.priority = Priority::kBulk, .head = Pattern(100)});
    EXPECT_THAT(link.status().ToString(), HasSubstr(reason));
  }
  EXPECT_THAT(handler.messages, testing::IsEmpty());
}

}  // namespace
}  // namespace beachdb::cluster::peers
