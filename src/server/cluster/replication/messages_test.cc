#include "replication/messages.h"

#include <string>

#include <gtest/gtest.h>

#include "base/strings.h"

namespace beachdb::cluster {
namespace {

TEST(PeerMessageTest, AWatchedKeyMustHaveAKnownState) {
  for (const int state : {0, 1, 2, 3, 255}) {
    const WatchedKey key{3, 4, "k", static_cast<WatchedKey::State>(state), 0};
    const std::string bytes = EncodeMessage(WatchesBegun{1, 2, {key}});
    EXPECT_EQ(DecodeMessage(bytes).has_value(), state <= 2) << state;
  }
}

TEST(PeerMessageTest, TicketsFollowTheUnchangedBytesOfAResult) {
  ForwardResult result{{3, 5}, 1, "b"};
  const std::string plain = EncodeMessage(result);
  EXPECT_EQ(HexEncode(plain), "0b030501010162000000");
  result.tickets = {{"q", 7, ReceiptTicket::Taker::kScript, 10, true}};
  const std::string bytes = EncodeMessage(result);
  EXPECT_EQ(HexEncode(bytes), HexEncode(plain) + "0101017107010a01");
  EXPECT_EQ(EncodeMessage(DecodeMessage(bytes).value()), bytes);
  EXPECT_FALSE(DecodeMessage(plain + '\1' + '\0')) << "an empty extension is omitted";
  result.replies.reset();
  EXPECT_FALSE(DecodeMessage(EncodeMessage(result)));
}

TEST(PeerMessageTest, OptionsFollowTheUnchangedBytesOfAHealthReport) {
  HealthReport health;
  const std::string plain = EncodeMessage(health);
  health.report.options = {{"a", "1"}};
  const std::string bytes = EncodeMessage(health);
  EXPECT_EQ(HexEncode(bytes), HexEncode(plain) + "050101610131");
  EXPECT_EQ(EncodeMessage(DecodeMessage(bytes).value()), bytes);
  EXPECT_FALSE(DecodeMessage(plain + '\5' + '\0')) << "an empty extension is omitted";
}

TEST(PeerMessageTest, SparedSizesFollowTheUnchangedBytesOfACacheReport) {
  CacheReport report{.sizes = {{4, 9}}};
  const std::string plain = EncodeMessage(report);
  EXPECT_EQ(HexEncode(plain), "21000104090000");
  report.spared = {{4, 7}};
  const std::string bytes = EncodeMessage(report);
  EXPECT_EQ(HexEncode(bytes), HexEncode(plain) + "06010407");
  EXPECT_EQ(EncodeMessage(DecodeMessage(bytes).value()), bytes);
  EXPECT_FALSE(DecodeMessage(plain + '\6' + '\0')) << "an empty extension is omitted";
}

TEST(PeerMessageTest, AClientRequestMustHaveAKnownActionAndType) {
  ClientRequest request{7, {.what = ClientAction::What::kKill, .victims = {.user = "u"}}};
  const std::string bytes = EncodeMessage(request);
  EXPECT_EQ(HexEncode(bytes), "2207000000000001017500");
  EXPECT_EQ(EncodeMessage(DecodeMessage(bytes).value()), bytes);
  EXPECT_EQ(HexEncode(EncodeMessage(ClientReply{7, 2})), "230702");
  for (const std::size_t offset : {2, 4}) {
    std::string unknown = bytes;
    unknown[offset] = 4;
    EXPECT_FALSE(DecodeMessage(unknown)) << offset;
  }
}

TEST(PeerMessageTest, DetailsFollowTheUnchangedBytesOfAForwardAndItsResult) {
  Forward forward;
  const std::string plain_forward = EncodeMessage(forward);
  forward.wants_details = true;
  EXPECT_EQ(EncodeMessage(forward), plain_forward + "\7\1");
  ForwardResult result{{3, 5}, 1, "b"};
  const std::string plain_result = EncodeMessage(result);
  result.details = ForwardDetails{1, 2, 3, 4, {"k"}};
  EXPECT_EQ(HexEncode(EncodeMessage(result)), HexEncode(plain_result) + "070102030401016b");
  for (const PeerMessage& message :
       std::vector<PeerMessage>{forward, RemoteRead{forward}, result, RemoteReadResult{result}}) {
    const std::string bytes = EncodeMessage(message);
    EXPECT_EQ(EncodeMessage(DecodeMessage(bytes).value()), bytes);
  }
}

TEST(PeerMessageTest, TheReportsOfSubscribersKeepTheirBytes) {
  const service::Subscription pattern{service::Subscription::Kind::kPattern, "p"};
  EXPECT_EQ(HexEncode(EncodeMessage(SubscriberReport{7, {{pattern, 2}}})), "24070101017002");
  EXPECT_EQ(HexEncode(EncodeMessage(SubscriberReply{7})), "2507");
}

}  // namespace
}  // namespace beachdb::cluster
