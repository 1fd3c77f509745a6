#include "peers/send_queue.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::cluster::peers {
namespace {

// Each message repeats one letter. Those with capital letters yield, like frames between replicas.
class SendQueueTest : public testing::Test {
 protected:
  static constexpr std::size_t kLarge = 512u << 10;

  void Add(FlowId flow, std::string_view letters, std::size_t size) {
    for (const char letter : letters)
      queue.Add(
          {GroupLinks::Priority::kBulk, flow, letter < 'a', std::string(size, letter), {}, held});
  }
  // Takes about `bytes`, and returns the letters of the messages that they complete.
  std::string Take(std::size_t bytes = 16 * kLarge) {
    ByteBuffer out;
    queue.Fill(out, bytes);
    std::string letters;
    while (!out.empty()) {
      const Frame frame = **ParseFrame(out.view(), kPayloadMax);
      if (frame.type == FrameType::kUrgentEnd || frame.type == FrameType::kBulkEnd)
        letters += frame.payload.back();
      out.Consume(kHeaderSize + frame.payload.size());
    }
    return letters;
  }

  SendQueue queue;
  const std::shared_ptr<int> held = std::make_shared<int>();
};

TEST_F(SendQueueTest, ABusyFlowDelaysAnotherByOneMessage) {
  Add(2, "ABC", kLarge);
  Add(3, "X", kLarge);
  EXPECT_EQ(Take(kLarge / 2), "");
  queue.Add({.flow = 4, .head = "urgent", .tail = "!"});
  EXPECT_EQ(Take(), "!AXBC");
}

TEST_F(SendQueueTest, ABacklogDelaysManySmallMessagesByTheOneThatHasBegun) {
  const std::string small(50, 's');
  for (const FlowId flow : {2, 3}) {
    Add(2, "ABCDE", kLarge);
    EXPECT_EQ(Take(100), "");
    Add(flow, small, 5);
    EXPECT_EQ(Take(), "A" + small + "BCDE");
  }
}

TEST_F(SendQueueTest, OnlyMessagesThatYieldAreOvertakenAndOnlyWithinTheLimit) {
  Add(2, "aBcdeFg", SendQueue::kOvertakingBytesMax * 2 / 5);
  EXPECT_EQ(Take(), "acdBegF");
}

TEST_F(SendQueueTest, AMessageCountsForItsFlowUntilItIsFramed) {
  Add(2, "A", kLarge);
  Take(1000 + kHeaderSize);
  EXPECT_EQ(queue.BulkBytesOf(2), kHeaderSize + kLarge - 1000);
  EXPECT_EQ(queue.BulkBytesOf(3), 0u);
  EXPECT_EQ(held.use_count(), 2);
  Take();
  EXPECT_EQ(queue.BulkBytesOf(2), 0u);
  EXPECT_EQ(queue.bytes(), 0u);
  EXPECT_EQ(held.use_count(), 1);
}

}  // namespace
}  // namespace beachdb::cluster::peers
