#include "base/strings.h"

#include <set>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::strings_test {
namespace {

using std::string_literals::operator""s;

TEST(StringsTest, TextStaysTextAndTheRestIsEscaped) {
  EXPECT_EQ(EscapeBytes("conch 7~"), "conch 7~");
  EXPECT_EQ(EscapeBytes("\xc3\xa9tudes \xf0\x9f\x90\x9a"), "\xc3\xa9tudes \xf0\x9f\x90\x9a");
  EXPECT_EQ(EscapeBytes("\x00\x1f\x7f\xff\n"s), "\\x00\\x1f\\x7f\\xff\\x0a");
  EXPECT_EQ(EscapeBytes("\xc3\xa9\n"), "\xc3\xa9\\x0a") << "beside each other, too";
  EXPECT_EQ(EscapeBytes("\xc2\x9b"), "\\xc2\\x9b") << "a terminal would obey it";
  EXPECT_EQ(EscapeBytes(""), "");
}

TEST(StringsTest, NoTwoBytesStringsAreEscapedAlike) {
  EXPECT_EQ(EscapeBytes("C:\\shells\\"), "C:\\shells\\");
  EXPECT_EQ(EscapeBytes("\\x00"), "\\\\x00") << "it is not the byte 0";
  EXPECT_EQ(EscapeBytes("\\\n"), "\\\\\\x0a") << "nor are these its four letters";
  std::set<std::string> seen;
  const std::string_view alphabet = "\\x0a\n";
  // covers every string of up to six of these characters
  for (std::size_t i = 0; i < 20'000; ++i) {
    std::string bytes;
    for (std::size_t rest = i; rest > 0; rest = (rest - 1) / alphabet.size()) {
      bytes += alphabet[(rest - 1) % alphabet.size()];
    }
    EXPECT_TRUE(seen.insert(EscapeBytes(bytes)).second) << EscapeBytes(bytes);
  }
}

TEST(StringsTest, LongBytesAreCutBehindACharacterAndSayIt) {
  EXPECT_EQ(EscapeBytes("abcdef", 6), "abcdef");
  EXPECT_EQ(EscapeBytes("abcdefg", 6), "abcdef...");
  EXPECT_EQ(EscapeBytes("\xff\xff"s, 1), "\\xff...");
  EXPECT_EQ(EscapeBytes("ab\xc3\xa9", 3), "ab...");
  EXPECT_EQ(EscapeBytes("ab\xc3\xa9", 4), "ab\xc3\xa9");
}

TEST(StringsTest, HexIsTwoLowerCaseDigitsAByte) {
  EXPECT_EQ(HexEncode("\x0a\x1b\xff\x00"s), "0a1bff00");
}

TEST(StringsTest, SizesHaveTheUnitThatKeepsThemShort) {
  EXPECT_EQ(FormatBytes(0), "0 B");
  EXPECT_EQ(FormatBytes(1023), "1023 B");
  EXPECT_EQ(FormatBytes(1024), "1.0 KiB");
  EXPECT_EQ(FormatBytes(1536u << 10), "1.5 MiB");
  EXPECT_EQ(FormatBytes((1u << 20) - 1), "1.0 MiB") << "never 1024.0 KiB";
  EXPECT_EQ(FormatBytes(UINT64_MAX), "16.0 EiB");
}

}  // namespace
}  // namespace beachdb::strings_test
