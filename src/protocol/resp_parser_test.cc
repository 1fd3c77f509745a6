#include "protocol/resp_parser.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "protocol/words.h"

namespace beachdb::protocol::resp_parser_test {
namespace {

// Feeds `in` to a parser `step` bytes at a time, and returns the result as text.
std::string Parsed(std::string_view in, std::size_t step) {
  RespParser parser;
  Request request;
  for (std::size_t size = step;; size += step) {
    const Result<std::size_t> taken = parser.Parse(in.substr(0, size), 100, request);
    if (!taken.ok()) return taken.error().message();
    if (*taken > 0) return fmt::format("{}: {}", *taken, fmt::join(request.args, "|"));
    if (size >= in.size()) return "more";
  }
}

TEST(RespParserTest, ReadsTheSameWhereverTheBytesAreCut) {
  const std::pair<std::string, const char*> cases[] = {
      {"*2\r\n$3\r\nGET\r\n$2\r\n\r\n\r\n*1", "21: GET|\r\n"},
      {"  set \"a\\x41\\n\" 'b\\n' \"\"\r\nnext", "26: set|aA\n|b\\n|"},
      {"*-1\r\n", "5: "},
      {"*1\r\n$3\r\nGE", "more"},
      {"*1048577\r\n", "invalid multibulk length"},
      {"*1\r\n:1\r\n", "expected '$', got ':'"},
      {"*1\r\n$9223372036854775807\r\n", "invalid bulk length"},
      {"*1\r\n$1\r\nab\r\n", "not as long as it says"},
      {"get \"a\"b\n", "unbalanced quotes"},
      {"\x16\x03\x01", "not use TLS"},
  };
  for (const auto& [bytes, want] : cases) {
    for (const std::size_t step : {1, 3, 100})
      EXPECT_THAT(Parsed(bytes, step), testing::HasSubstr(want));
  }
  EXPECT_THAT(Parsed(std::string(70'000, 'x'), 1000), testing::HasSubstr("too big"));
}

TEST(WordsTest, PatternsMatchAsInRedisAndNeverExplode) {
  for (const char* pattern : {"*", "c*h", "*n*", "co??h", "[a-d]o[^x]c[hij]", "\\conch*"})
    EXPECT_TRUE(GlobMatches(pattern, "conch")) << pattern;
  for (const char* pattern : {"", "c", "*c", "conch?", "[^c]*", "\\*", "conc["})
    EXPECT_FALSE(GlobMatches(pattern, "conch")) << pattern;
  EXPECT_FALSE(GlobMatches("a*a*a*a*a*a*a*a*a*a*a*a*a*a*a*a*b", std::string(10'000, 'a')));
  EXPECT_EQ(GlobPrefix("a\\*b[cd]*"), "a*b");
}

TEST(WordsTest, ANumberIsWrittenInOneWay) {
  for (const char* text : {"", "+1", " 1", "01", "-0", "1.0", "9223372036854775808"})
    EXPECT_FALSE(ParseInteger(text)) << text;
  EXPECT_EQ(ParseInteger("-9223372036854775808"), INT64_MIN);
}

}  // namespace
}  // namespace beachdb::protocol::resp_parser_test
