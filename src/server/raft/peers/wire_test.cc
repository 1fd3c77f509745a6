#include "peers/wire.h"

#include "peers/peers_test_util.h"
#include "tests/support/doc_example.h"

namespace beachdb::cluster::peers {
namespace {

const Hello kExampleHello = {.version_max = 3, .sender = {{0xc1}, 0x0a, 0x77, "a:7379"}};

TEST(PeerWireTest, TheDocumentedExamplesMatchTheCode) {
  const DocPage page("docs/internals/formats/peer-protocol.md");
  EXPECT_EQ(page.Example(0), FrameOf(FrameType::kUrgentEnd, "tide"));
  const std::string hello = EncodeHello(kExampleHello);
  EXPECT_EQ(page.Example(1), std::string(kMagic) + FrameOf(FrameType::kHello, hello));
  EXPECT_EQ(page.Row("payload").offset, kHeaderSize);
  EXPECT_EQ(hello[page.Row("cluster").offset], '\xc1');
  EXPECT_EQ(hello[page.Row("node").offset], '\x0a');
  EXPECT_EQ(hello[page.Row("process").offset], '\x77');
  EXPECT_EQ(hello.substr(page.Row("address").offset), "a:7379");
}

TEST(PeerWireTest, EveryFlippedBitIsDetectedAndEveryPrefixIsIncomplete) {
  const std::string frame = FrameOf(FrameType::kBulkEnd, "payload");
  for (std::size_t bit = 0; bit < 8 * frame.size(); ++bit) {
    std::string damaged = frame;
    damaged[bit / 8] ^= static_cast<char>(1 << bit % 8);
    EXPECT_FALSE(ParseFrame(damaged, kPayloadMax).ok()) << bit;
    EXPECT_FALSE(ParseFrame(frame.substr(0, bit / 8), kPayloadMax)->has_value()) << bit;
  }
}

TEST(PeerWireTest, ASideConnectionMustNameItsLinkAndPosition) {
  Hello side{.purpose = Purpose::kSide, .sender = kExampleHello.sender};
  const std::string unnamed = EncodeHello(side);
  side.spread = {.link = 7, .sides = 2};
  const std::string named = EncodeHello(side);
  EXPECT_EQ(named, unnamed + std::string("\1\7\0\0\0\0\0\0\0\2", 10));
  EXPECT_EQ(EncodeHello(*DecodeHello(named + "a later field")), named);
  for (std::size_t size = unnamed.size(); size < named.size(); ++size)
    EXPECT_FALSE(DecodeHello(named.substr(0, size)).ok()) << size;
}

TEST(PeerWireTest, ASearchIsMarkedAfterAnyOffer) {
  for (const Spread spread : {Spread{}, Spread{.link = 7, .sides = 2}}) {
    Hello hello{.sender = kExampleHello.sender, .spread = spread};
    const std::string plain = EncodeHello(hello);
    hello.sender.is_searching = true;
    EXPECT_EQ(EncodeHello(hello), plain + '\2');
    EXPECT_TRUE(DecodeHello(plain + '\2')->sender.is_searching);
    EXPECT_FALSE(DecodeHello(plain)->sender.is_searching);
  }
}

TEST(PeerWireTest, AHelloOfRelease050IsAcceptedButNoOlderOne) {
  Hello hello{.version_min = 1, .version_max = 3, .sender = kExampleHello.sender};
  EXPECT_TRUE(DecodeHello(EncodeHello(hello)).ok());
  hello.version_max = 2;
  EXPECT_TRUE(
      DecodeHello(EncodeHello(hello)).error().message().ends_with("upgrade the older node"));
}

TEST(PeerWireTest, AHelloMayGrowButNotShrink) {
  Hello newer = kExampleHello;
  newer.version_max = kProtocolVersion + 1;
  const std::string hello = EncodeHello(newer);
  EXPECT_EQ(EncodeHello(*DecodeHello(hello + "a later field")), hello);
  for (std::size_t size = 0; size < hello.size(); ++size) {
    EXPECT_FALSE(DecodeHello(hello.substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(DecodeHello(EncodeHello({.sender = {{1}, 0, 1, "a:1"}})).ok());
  EXPECT_FALSE(DecodeHello(EncodeHello({.sender = {{1}, 1, 1, "a\n:1"}})).ok());
}

}  // namespace
}  // namespace beachdb::cluster::peers
