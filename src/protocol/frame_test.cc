#include "protocol/frame.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "protocol/answer.h"
#include "protocol/reply.h"
#include "tests/support/doc_example.h"

namespace beachdb::protocol::frame_test {
namespace {

std::string AnMGet() {
  std::string frame;
  AppendRequestFrame(
      frame, {.args = {"MGET", "conch", "x"}, .id = 7, .deadline_ms = 1000, .unordered = true});
  return frame;
}

TEST(FrameTest, IsWhatTheManualShows) {
  const DocPage page("docs/reference/protocol.md");
  const std::string request = AnMGet();
  EXPECT_EQ(page.Example(0), request);
  EXPECT_EQ(request[page.Row("flags").offset], 2);
  EXPECT_EQ(LoadFixed32(&request[page.Row("length").offset]),
            request.size() - page.Row("payload").offset);
  EXPECT_EQ(LoadFixed32(&request[page.Row("id").offset]), 7u);
  EXPECT_EQ(LoadFixed32(&request[page.Row("deadline").offset]), 1000u);
  std::string out;
  Reply reply(out, Dialect::kNative);
  reply.Begin();
  reply.Array(2).Bytes("spiral").Null().End(7);
  EXPECT_EQ(page.Example(1), out);
  out.clear();
  reply.Array(3).Ok().Map(1).Bytes("n").Integer(-2).Failure({Code::kConflict, "x"});
  EXPECT_EQ(page.Example(2), out);
  EXPECT_EQ(DecodeAnswer(out)->items[1].items[1].integer, -2);
  EXPECT_EQ(DecodeAnswer(out)->items[2].status.ToString(), "conflict: x");
  for (std::size_t size = 0; size < out.size(); ++size)
    EXPECT_FALSE(DecodeAnswer(out.substr(0, size)).ok());
}

TEST(FrameTest, APartWaitsAndEveryFlippedBitIsRefused) {
  const std::string whole = AnMGet();
  Request request;
  for (std::size_t bit = 0; bit < 8 * whole.size(); ++bit) {
    EXPECT_EQ(*ParseRequestFrame(whole.substr(0, bit / 8), 100, request), 0u);
    std::string damaged = whole;
    damaged[bit / 8] ^= 1 << bit % 8;
    EXPECT_FALSE(ParseRequestFrame(damaged, SIZE_MAX, request).ok()) << bit;
  }
}

TEST(FrameTest, ALengthOf4GiBAndANewerVersionAreRefusedByTheHeader) {
  const auto with = [](std::size_t at, std::string_view bytes) {
    std::string header = AnMGet().substr(0, 20).replace(at, bytes.size(), bytes);
    PutFixed32(header, crc32c::Value(header));
    return DecodeFrame(header, 1u << 30).error().code();
  };
  EXPECT_EQ(with(4, "\xff\xff\xff\xff"), Code::kInvalidArgument);
  EXPECT_EQ(with(2, "\x02"), Code::kNotSupported);
}

TEST(FrameTest, EveryUnknownFlagIsRefused) {
  for (int flags = 0; flags < 256; ++flags) {
    std::string frame(kFrameHeaderSize, '\0');
    SealFrame(frame, 0, {.id = 1, .flags = static_cast<std::uint8_t>(flags)});
    EXPECT_EQ(DecodeFrame(frame, 100).ok(), flags < 4) << flags;
  }
}

}  // namespace
}  // namespace beachdb::protocol::frame_test
