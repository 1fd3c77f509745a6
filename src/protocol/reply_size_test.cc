// Tests that SizeOfFirstReply finds the end of every reply that Reply can write.
#include "protocol/reply_size.h"

#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::protocol::reply_size_test {
namespace {

TEST(ReplySizeTest, FindsTheEndOfEveryKindOfReplyAndRejectsItsPrefixes) {
  using Write = void (*)(Reply&);
  const Write kWrites[] = {
      [](Reply& reply) { reply.Ok(); },
      [](Reply& reply) { reply.Integer(-7); },
      [](Reply& reply) { reply.Bytes(""); },
      [](Reply& reply) { reply.Bytes("a\r\n*2\r\n"); },
      [](Reply& reply) { reply.Text("two\r\nlines"); },
      [](Reply& reply) { reply.Double("1.5"); },
      [](Reply& reply) { reply.Boolean(true); },
      [](Reply& reply) { reply.Null(); },
      [](Reply& reply) { reply.NullArray(); },
      [](Reply& reply) { reply.Failure(Error(Code::kBusy, "TRYAGAIN a\r\nb")); },
      [](Reply& reply) { reply.Array(0); },
      [](Reply& reply) { reply.Push(1).Word("x"); },
      [](Reply& reply) { reply.Array(3).Null().Map(1).Bytes("k").Set(2).Ok().Ok().Integer(1); },
  };
  for (const Dialect dialect :
       {Dialect::kResp2, Dialect::kResp3, Dialect::kNative, Dialect::kUnframed}) {
    for (const Write write : kWrites) {
      std::string one;
      Reply reply(one, dialect);
      reply.Begin();
      write(reply);
      reply.End(1);
      SCOPED_TRACE(one);
      EXPECT_EQ(SizeOfFirstReply(one + one, dialect), one.size());
      for (std::size_t size = 0; size < one.size(); ++size)
        EXPECT_EQ(SizeOfFirstReply(std::string_view(one).substr(0, size), dialect), std::nullopt);
    }
  }
}

TEST(ReplySizeTest, FindsTheErrorAndTheStringsOfAReply) {
  for (const Dialect dialect :
       {Dialect::kResp2, Dialect::kResp3, Dialect::kNative, Dialect::kUnframed}) {
    std::string bytes;
    Reply failed(bytes, dialect);
    failed.Begin();
    failed.Failure(Code::kBusy, "TRYAGAIN now").End(1);
    EXPECT_EQ(ErrorIn(bytes, dialect), "TRYAGAIN now");

    bytes.clear();
    Reply reply(bytes, dialect);
    reply.Begin();
    const std::size_t mark = reply.mark();
    reply.Array(5).Failure(Code::kBusy, "ERR x").Null().Bytes("").Integer(1);
    reply.Map(1).Word("w").Bytes("$1\r\na").End(1);
    EXPECT_EQ(ErrorIn(bytes, dialect), "");
    std::string strings;
    VisitStrings(bytes.substr(mark), dialect,
                 [&](std::string_view string) { strings.append(string).append("|"); });
    EXPECT_EQ(strings, "|$1\r\na|");
  }
}

}  // namespace
}  // namespace beachdb::protocol::reply_size_test
