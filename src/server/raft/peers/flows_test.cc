// Tests the flows, and the threads that make them independent of the transport's owner.
#include "peers/flows.h"

#include "peers/link_thread.h"
#include "peers/peers_test_util.h"

namespace beachdb::cluster::peers {
namespace {

void LinkWithThreads(TestNodes& nodes, const TestNode& a, const TestNode& b) {
  ASSERT_TRUE(nodes.Link(a, b));
  ASSERT_TRUE(a->StartThreads().ok() && b->StartThreads().ok());
}

void CheckFlowsUnderResets(SimNetwork& network, TestNodes& nodes, TestNode& a, TestNode& b) {
  b.Dial(a);
  LinkWithThreads(nodes, a, b);
  a.is_paused = b.is_paused = true;
  EXPECT_TRUE(nodes.ExchangeFlows(a, b, 40));
  EXPECT_EQ(a.flows.seen().gaps + b.flows.seen().gaps, 0u);
  network.BreakOneIn(60);
  for (int round = 0; round < 20; ++round) nodes.ExchangeFlows(a, b, 20, 200 * kMilli);
  network.BreakOneIn(0);
  nodes.RunFor(kSecond);
  EXPECT_TRUE(nodes.ExchangeFlows(a, b, 1));
  EXPECT_GT(a.flows.seen().gaps, 0u);
}

PEERS_TEST(FlowsTest, LinkUpPrecedesEveryGapWhileTheOwnersAreStalled, 4) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  CheckFlowsUnderResets(network, nodes, a, b);
}

PEERS_TEST(FlowsTest, FlushWritesOnTheCallingThread, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  ASSERT_TRUE(nodes.Link(a, b));
  // A simulated socket may take only a part of a write, which leaves the rest to the owner.
  int direct = 0;
  for (int i = 0; i < 40; ++i) {
    a.is_paused = false;
    nodes.RunFor(50 * kMilli);
    a.is_paused = true;
    a.flows.Send(1);
    nodes.RunFor(50 * kMilli);
    if (b.flows.seen().received == a.flows.seen().sent) ++direct;
  }
  EXPECT_GT(direct, 10);
}

PEERS_TEST(FlowsTest, AStalledOwnerKeepsItsLinkAndThenGetsItsEventsInOrder, 2) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  LinkWithThreads(nodes, a, b);
  b.is_paused = true;
  a->Send(2, Priority::kUrgent, "first link");
  nodes.RunFor(5 * kSecond);
  EXPECT_EQ(a.downs, 0);
  network.BreakOneIn(1);
  ASSERT_TRUE(nodes.RunUntil([&] { return a.downs > 0; }));
  network.BreakOneIn(0);
  ASSERT_TRUE(nodes.RunUntil([&] { return a->IsLinked(2); }));
  a->Send(2, Priority::kUrgent, "second link");
  nodes.RunFor(100 * kMilli);
  EXPECT_FALSE(b->Send(1, Priority::kUrgent, "before OnLinkUp"));
  std::vector<std::size_t> links;
  b.on_message = [&](std::string_view /*message*/) { links.push_back(b.ups.size()); };
  b->Poll(0);
  EXPECT_THAT(links, testing::ElementsAre(1, 2));
}

PEERS_TEST(FlowsTest, TheBacklogOfAStalledOwnerIsBoundedAndItsLossIsReported, 1) {
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  LinkWithThreads(nodes, a, b);
  b.is_paused = true;
  for (int i = 0; i < 18; ++i) {
    a->Send(2, Priority::kBulk, std::string(LinkThread::kBacklogBytesMax / 16, 'x'));
    ASSERT_TRUE(nodes.RunUntil([&] { return a->Queued(2) == 0; }));
  }
  EXPECT_TRUE(nodes.ExchangeFlows(a, b, 1));
  EXPECT_EQ(a.downs, 0);
  b.is_paused = false;
  EXPECT_TRUE(nodes.RunUntil([&] { return a.ups.size() == 2 && b.ups.size() == 2; }));
  EXPECT_EQ(b.messages.size(), 16u);
}

PEERS_TEST(FlowsTest, ABanEndsTheFlowsAndTheMessagesThatWait, 2) {
  TestNode &a = nodes.Add({.node = 1, .sides = 2}), &b = nodes.Add({.node = 2, .sides = 2});
  LinkWithThreads(nodes, a, b);
  b.is_paused = true;
  a->Send(2, Priority::kUrgent, "waits");
  nodes.RunFor(100 * kMilli);
  b->Ban({1});
  b.is_paused = false;
  nodes.RunFor(20 * kMilli);
  EXPECT_EQ(b.flows.seen().connections, 0u);
  EXPECT_THAT(b.messages, testing::IsEmpty());
}

PEERS_TEST(SideConnectionsTest, LinkUpPrecedesEveryGapOnAnyConnection, 6) {
  TestNode &a = nodes.Add({.node = 1, .sides = 3}), &b = nodes.Add({.node = 2, .sides = 3});
  CheckFlowsUnderResets(network, nodes, a, b);
}

PEERS_TEST(SideConnectionsTest, TheSmallerOfferCountsAndEachConnectionHasItsOwnReader, 1) {
  for (const std::uint8_t sides : {0, 2, 16}) {
    TestNode &a = nodes.Add({.node = 1, .sides = 3}), &b = nodes.Add({.node = 2, .sides = sides});
    LinkWithThreads(nodes, a, b);
    nodes.RunFor(6 * kSecond);
    EXPECT_TRUE(nodes.ExchangeFlows(a, b, 1));
    for (const TestFlows::Seen& seen : {a.flows.seen(), b.flows.seen()}) {
      EXPECT_EQ(seen.links, 1u);
      EXPECT_EQ(seen.connections, 1 + std::min<std::size_t>(sides, 3));
      EXPECT_EQ(seen.readers.size(), seen.connections);
    }
  }
}

PEERS_TEST(SideConnectionsTest, TheyOpenOnlyWhenEitherNodeAsksAndNoMessageIsLost, 2) {
  for (const bool dialler_asks : {true, false}) {
    TestNode &a = nodes.Add({.node = 1, .sides = 2}), &b = nodes.Add({.node = 2, .sides = 2});
    ASSERT_TRUE(nodes.Link(a, b));
    EXPECT_FALSE(nodes.ExchangeFlows(a, b, 20, 6 * kSecond));
    ASSERT_TRUE((dialler_asks ? a : b)->StartThreads().ok());
    EXPECT_TRUE(nodes.ExchangeFlows(a, b, 20));
    EXPECT_EQ(a.flows.seen().links, 1u);
  }
}

PEERS_TEST(SideConnectionsTest, TheLastMessagesOfAStoppingNodeArrive, 4) {
  TestNode &a = nodes.Add({.node = 1, .sides = 1}), &b = nodes.Add({.node = 2, .sides = 1});
  LinkWithThreads(nodes, a, b);
  ASSERT_TRUE(nodes.ExchangeFlows(a, b, 1));
  // The end of the first connection arrives while the side connection still has unread messages.
  b.flows.before_message = [&network] { network.clock().SleepNanos(20 * kMilli); };
  for (int i = 0; i < 3; ++i) a.flows.Send(1);
  nodes.RunFor(5 * kMilli);
  a.transport.reset();
  ASSERT_TRUE(nodes.RunUntil([&] { return b.downs > 0; }, 90 * kMilli));
  EXPECT_EQ(b.flows.seen().received, a.flows.seen().sent);
}

PEERS_TEST(SideConnectionsTest, ALinkEndsIfTheyCannotBeOpened, 1) {
  TestNode &a = nodes.Add({.node = 1, .sides = 2}), &b = nodes.Add({.node = 2, .sides = 2});
  ASSERT_TRUE(nodes.Link(a, b));
  network.FailAccepts(1000);
  LinkWithThreads(nodes, a, b);
  EXPECT_TRUE(nodes.RunUntil([&] { return a.downs > 0 && b.downs > 0; }, 4 * kSecond));
  network.FailAccepts(0);
  ASSERT_TRUE(nodes.AwaitLink(a, b));
  EXPECT_TRUE(nodes.ExchangeFlows(a, b, 1));
}

}  // namespace
}  // namespace beachdb::cluster::peers
