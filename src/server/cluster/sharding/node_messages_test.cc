#include "sharding/node_messages.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::sharding::node_messages_test {
namespace {

TEST(NodeMessagesTest, EachKindSurvivesEncodingAndNoPartOfItIsAccepted) {
  const NodeMessage messages[] = {
      cluster::ShardsReport{.replicas = {{.shard = 2, .members = {{7, 1, true}}, .bytes = 300}},
                            .sealed = {2},
                            .retired = {1},
                            .zone = "a"},
      cluster::ShardStep{cluster::ShardStep::What::kSplit, 5, 0, 9},
      PrepareSplit{5},
      ServingNotice{cluster::kSlots},
      Heartbeat{0xfedc'ba98},
      OptionsNotice{{{"job-queues", "rq"}}},
      RemovalNotice{5, 3},
      BackupRequest{99, 5, BackupStep::kUpload, "/backups", 700, 1234},
      BackupReply{99, 5, BackupStep::kEnd, BackupReply::State::kFailed, "full", "id", 1, 2, 3, 4,
                  5}};
  for (const NodeMessage& message : messages) {
    const std::string bytes = EncodeNodeMessage(message);
    EXPECT_TRUE(DecodeNodeMessage(bytes) == message);
    EXPECT_FALSE(DecodeNodeMessage(bytes + '\0'));
    for (std::size_t size = 0; size < bytes.size(); ++size)
      EXPECT_FALSE(DecodeNodeMessage(bytes.substr(0, size)));
  }
}

TEST(NodeMessagesTest, TheSizeOfTheDiskFollowsAReportOfVersionTwo) {
  const NodeMessage report = cluster::ShardsReport{.disk_bytes = 9};
  EXPECT_EQ(EncodeNodeMessage(report), EncodeNodeMessage(cluster::ShardsReport()) + '\x09');
  EXPECT_TRUE(DecodeNodeMessage(EncodeNodeMessage(report)) == report);
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(report) + '\x09'));
}

TEST(NodeMessagesTest, TheBytesAreAsDocumentedAndUnknownKindsAreRefused) {
  EXPECT_EQ(EncodeNodeMessage(RemovalNotice{5, 3}), "\x03\x05\x03");
  EXPECT_FALSE(DecodeNodeMessage("\x7f\x05"));
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(BackupRequest{.step = BackupStep{5}})));
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(BackupReply{.state = BackupReply::State{4}})));
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(OptionsNotice{{{"port", "1"}}})));
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(OptionsNotice{{{"job-queues-hold", "0"}}})));
  EXPECT_FALSE(DecodeNodeMessage(EncodeNodeMessage(ServingNotice{cluster::kSlots + 1})));
  EXPECT_TRUE(DecodeNodeMessage("\x01\x03\x05\x01\x09"));
  EXPECT_FALSE(DecodeNodeMessage("\x01\x04\x05\x01\x09"));
}

}  // namespace
}  // namespace beachdb::sharding::node_messages_test
