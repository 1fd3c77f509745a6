#include "replication/shards/shared_links.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <gmock/gmock.h>

#include "replication/messages.h"

namespace beachdb::cluster::shared_links_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Priority = GroupLinks::Priority;
using To = ShardFrame::To;

constexpr NodeId kSelf = 1;
constexpr NodeId kPeer = 2;

// A link whose socket takes bulk messages only when the test says so.
class StalledLink final : public GroupLinks {
 public:
  const PeerIdentity* IdentityOf(NodeId /*peer*/) const override { return nullptr; }
  std::string ErrorOf(const std::string& /*address*/) const override { return {}; }
  std::size_t Queued(NodeId /*peer*/) const override { return queued; }
  bool Send(NodeId /*to*/, Priority priority, std::string message) override {
    if (priority == Priority::kBulk) queued += message.size();
    shards.push_back(std::get<ShardFrame>(DecodeMessage(message).value()).shard);
    last_bytes += message.back();
    return true;
  }
  void Flush() override {}

  std::size_t queued = 0;
  std::vector<ShardNumber> shards;  // of the frames that the link has got, in their order
  std::string last_bytes;           // of the same frames
};

class SharedLinksTest : public testing::Test {
 protected:
  SharedLinksTest() {
    links.SetSelf({.group = {}, .node = kSelf, .address = {}});
    LinkUp();
  }
  void LinkUp() { links.OnLinkUp({.group = {}, .node = kPeer, .address = {}}); }
  // Sends a frame that fills the link's own queue.
  bool SendLarge(ShardNumber shard, const std::shared_ptr<void>& held = nullptr) {
    const std::string bytes(SharedLinks::kLinkBytesMax, 'x');
    return links.Send(kPeer, Priority::kBulk, {To::kReplica, shard, 1, 1, bytes}, held);
  }
  static SharedLinks::Receiver RecordIn(std::vector<std::string>& events) {
    return [&events](const LinkEvent& event) {
      const char* const change = event.what == LinkEvent::What::kLinkUp ? "up " : "down ";
      events.push_back(event.what == LinkEvent::What::kFrame ? event.bytes
                                                             : change + std::to_string(event.node));
    };
  }

  SharedLinks links{[] {}};
  StalledLink link;
};

TEST_F(SharedLinksTest, ABusyShardDelaysAnotherByOneFrame) {
  for (const ShardNumber shard : {2, 2, 2, 3}) ASSERT_TRUE(SendLarge(shard));
  links.MoveTo(link);
  ASSERT_TRUE(links.Send(kPeer, Priority::kUrgent, {To::kReplica, 4, 1, 1, "heartbeat"}));
  links.MoveTo(link);
  EXPECT_THAT(link.shards, ElementsAre(2, 4));
  for (int frame = 0; frame < 3; ++frame) {
    link.queued = 0;
    links.MoveTo(link);
  }
  EXPECT_THAT(link.shards, ElementsAre(2, 4, 3, 2, 2));
}

TEST_F(SharedLinksTest, ABacklogOfEntriesDelaysManyRequestsAndRepliesByOneFrame) {
  for (const ShardNumber shard : {2, 3}) {
    LinkUp();
    for (int frame = 0; frame < 5; ++frame) ASSERT_TRUE(SendLarge(2));
    const auto held = std::make_shared<int>();
    for (int frame = 0; frame < 50; ++frame) {
      const To to = frame % 2 == 0 ? To::kObserver : To::kReplica;
      ASSERT_TRUE(links.Send(kPeer, Priority::kBulk, {to, shard, 0, 0, "small"}, held));
    }
    for (int turn = 0; turn < 3; ++turn) {
      link.queued = 0;
      links.MoveTo(link);
    }
    EXPECT_EQ(held.use_count(), 1) << "frames of shard " << shard << " still wait";
  }
}

TEST_F(SharedLinksTest, OnlyFramesOfObserversOvertakeAndOnlyWithinTheLimit) {
  // Capital letters are frames between replicas. Two of the others fit within the limit.
  for (const char name : std::string("aBcdeFg")) {
    const std::uint64_t generation = name < 'a' ? 1 : 0;
    const std::string bytes(SharedLinks::kOvertakingBytesMax * 2 / 5, name);
    ASSERT_TRUE(
        links.Send(kPeer, Priority::kBulk, {To::kReplica, 2, generation, generation, bytes}));
  }
  while (links.Queued(kPeer, 2) > 0) {
    link.queued = 0;
    links.MoveTo(link);
  }
  EXPECT_EQ(link.last_bytes, "acdBegF");
}

TEST_F(SharedLinksTest, AFrameCountsForItsShardUntilTheSocketHasTakenIt) {
  const auto held = std::make_shared<int>();
  ASSERT_TRUE(SendLarge(2, held));
  links.MoveTo(link);
  EXPECT_EQ(links.Queued(kPeer, 2), link.queued);
  EXPECT_EQ(links.Queued(kPeer, 3), 0u);
  EXPECT_EQ(held.use_count(), 2);
  link.queued = 0;
  links.MoveTo(link);
  EXPECT_EQ(links.Queued(kPeer, 2), 0u);
  EXPECT_EQ(held.use_count(), 1);
}

TEST_F(SharedLinksTest, FramesAreLostWithTheirLinkAndEachReceiverHearsOfIt) {
  std::vector<std::string> events;
  links.AttachReplica(2, 1, RecordIn(events));
  ASSERT_TRUE(SendLarge(2));
  LinkUp();
  links.MoveTo(link);
  EXPECT_THAT(link.shards, IsEmpty());
  links.OnLinkDown(kPeer);
  EXPECT_FALSE(SendLarge(2));
  EXPECT_THAT(events, ElementsAre("up 1", "up 2", "up 2", "down 2"));
}

TEST_F(SharedLinksTest, AReplicaGetsOnlyTheFramesOfItsGeneration) {
  std::vector<std::string> for_node, for_replica;
  links.Attach(To::kNode, RecordIn(for_node));
  links.AttachReplica(2, 5, RecordIn(for_replica));
  for_node.clear();
  for_replica.clear();
  links.OnFrame(kPeer, {To::kReplica, 2, 4, 1, "earlier"});
  links.OnFrame(kPeer, {To::kReplica, 2, 5, 1, "current"});
  links.OnFrame(kPeer, {To::kReplica, 2, 6, 1, "later"});
  links.OnFrame(kPeer, {To::kReplica, 3, 1, 1, "without a replica"});
  links.OnFrame(kPeer, {To::kReplica, 0, 1, 1, "without a shard"});
  ASSERT_TRUE(links.Send(kSelf, Priority::kBulk, {To::kReplica, 2, 0, 0, "own observer"}));
  links.DetachReplica(2);
  links.OnFrame(kPeer, {To::kReplica, 2, 0, 0, "too late"});
  EXPECT_THAT(for_replica, ElementsAre("current", "own observer"));
  EXPECT_THAT(for_node, ElementsAre("later", "without a replica", "too late"));
}

}  // namespace
}  // namespace beachdb::cluster::shared_links_test
