#include "replication/shards/shared_links.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>

#include "replication/inbox.h"
#include "replication/messages.h"

namespace beachdb::cluster::shared_links_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Priority = GroupLinks::Priority;
using To = ShardFrame::To;

constexpr NodeId kSelf = 1;
constexpr NodeId kPeer = 2;

struct RecordingSender final : FlowSender {
  bool Send(FlowMessage&& message) override {
    message.head += std::exchange(message.tail, {});
    messages.push_back(std::move(message));
    return true;
  }
  void Flush() override { ++flushes; }
  std::size_t Queued(FlowId flow) const override {
    return static_cast<std::size_t>(std::ranges::count(messages, flow, &FlowMessage::flow));
  }

  std::vector<FlowMessage> messages;
  int flushes = 0;
};

class SharedLinksTest : public testing::Test {
 protected:
  SharedLinksTest() {
    links.SetSelf({.group = {}, .node = kSelf, .address = {}});
    links.OnLinkUp(peer, {sender});
  }
  bool SendTo(ShardNumber shard) {
    return links.Send(kPeer, Priority::kBulk, {To::kReplica, shard, 1, 1, "entries"});
  }
  void Receive(const ShardFrame& frame) {
    EXPECT_TRUE(links.TakeMessage(0, peer, EncodeMessage(frame)));
    links.EndRead(0);
  }
  static SharedLinks::Receiver RecordIn(std::vector<std::string>& events) {
    return [&events](const LinkEvent& event) {
      const char* const change = event.what == LinkEvent::What::kLinkUp ? "up " : "down ";
      events.push_back(event.what == LinkEvent::What::kFrame ? event.bytes
                                                             : change + std::to_string(event.node));
    };
  }

  SharedLinks links{[] {}};
  PeerIdentity peer{.group = {}, .node = kPeer, .address = {}};
  const std::shared_ptr<RecordingSender> sender = std::make_shared<RecordingSender>();
};

TEST_F(SharedLinksTest, AShardIsAFlowInWhichTheFramesBetweenReplicasYield) {
  const auto held = std::make_shared<int>();
  for (const std::string& bytes : {std::string("small"), std::string(100'000, 'x')}) {
    for (const std::uint64_t generation : {0, 300}) {
      const ShardFrame frame{To::kReplica, 200, generation, 2 * generation, bytes};
      ASSERT_TRUE(links.Send(kPeer, Priority::kBulk, frame, held));
      EXPECT_TRUE(sender->messages.back().head == EncodeMessage(frame));
      EXPECT_EQ(sender->messages.back().yields, generation != 0);
      EXPECT_EQ(sender->messages.back().held, held);
    }
  }
  EXPECT_EQ(links.Queued(kPeer, 200), 4u);
  EXPECT_EQ(sender->flushes, 0);
  links.Flush();
  links.Flush();
  EXPECT_EQ(sender->flushes, 1);
}

TEST_F(SharedLinksTest, TheShardsAreSpreadOverTheSideConnections) {
  const auto even = std::make_shared<RecordingSender>(), odd = std::make_shared<RecordingSender>();
  links.OnLinkUp(peer, {sender, even, odd});
  for (const ShardNumber shard : {4, 5, 6, 7, 4}) ASSERT_TRUE(SendTo(shard));
  ASSERT_TRUE(links.Send(kPeer, Priority::kUrgent, {.to = To::kNode}));
  EXPECT_EQ(sender->messages.size(), 1u);
  EXPECT_EQ(even->messages.size(), 3u);
  EXPECT_EQ(odd->messages.size(), 2u);
  EXPECT_EQ(links.Queued(kPeer, 4), 2u);
}

TEST_F(SharedLinksTest, FramesAreLostWithTheirLinkAndEachReceiverHearsOfIt) {
  std::vector<std::string> events;
  links.AttachReplica(2, 1, RecordIn(events));
  ASSERT_TRUE(SendTo(2));
  const auto next = std::make_shared<RecordingSender>();
  links.OnLinkUp(peer, {next});
  EXPECT_EQ(sender.use_count(), 1);
  links.Flush();
  EXPECT_THAT(next->messages, IsEmpty());
  links.OnLinkDown(kPeer);
  EXPECT_FALSE(SendTo(2));
  EXPECT_THAT(events, ElementsAre("up 1", "up 2", "up 2", "down 2"));
}

TEST_F(SharedLinksTest, AReceiverIsWokenOnceAndAfterAllFramesOfARead) {
  struct Input {
    int frames = 0;
  };
  Inbox<Input> inbox;
  links.Attach(To::kObserver, [&](const LinkEvent& event) {
    if (event.what == LinkEvent::What::kFrame) inbox.Post([](Input& input) { ++input.frames; });
  });
  std::vector<int> batches;
  inbox.SetWake([&] {
    batches.push_back(inbox.Take().frames);
    inbox.PrepareToSleep();
  });
  for (const ShardNumber shard : {2, 3, 2})
    ASSERT_TRUE(links.TakeMessage(0, peer, EncodeMessage(ShardFrame{To::kObserver, shard})));
  links.EndRead(0);
  EXPECT_THAT(batches, ElementsAre(3));
}

TEST_F(SharedLinksTest, TheRootGetsEveryMessageThatIsNoValidFrame) {
  const std::string frame = EncodeMessage(ShardFrame());
  for (const std::string& other : {std::string(), frame + "x", EncodeMessage(NotMember())})
    EXPECT_FALSE(links.TakeMessage(0, peer, other));
}

TEST_F(SharedLinksTest, AReplicaGetsOnlyTheFramesOfItsGeneration) {
  std::vector<std::string> for_node, for_replica;
  links.Attach(To::kNode, RecordIn(for_node));
  links.AttachReplica(2, 5, RecordIn(for_replica));
  for_node.clear();
  for_replica.clear();
  Receive({To::kReplica, 2, 4, 1, "earlier"});
  Receive({To::kReplica, 2, 5, 1, "current"});
  Receive({To::kReplica, 2, 6, 1, "later"});
  Receive({To::kReplica, 3, 1, 1, "without a replica"});
  Receive({To::kReplica, 0, 1, 1, "without a shard"});
  ASSERT_TRUE(links.Send(kSelf, Priority::kBulk, {To::kReplica, 2, 0, 0, "own observer"}));
  links.DetachReplica(2);
  Receive({To::kReplica, 2, 0, 0, "too late"});
  EXPECT_THAT(for_replica, ElementsAre("current", "own observer"));
  EXPECT_THAT(for_node, ElementsAre("later", "without a replica", "too late"));
}

}  // namespace
}  // namespace beachdb::cluster::shared_links_test
