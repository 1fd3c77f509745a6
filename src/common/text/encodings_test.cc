#include "text/encodings.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::encodings_test {
namespace {

TEST(HexTest, ReadsPairsOfDigitsAndNothingElse) {
  EXPECT_EQ(HexDecode(""), "");
  EXPECT_EQ(HexDecode("00fFA1"), std::string("\0\xff\xa1", 3));
  EXPECT_EQ(HexDecode("0x00ff"), std::string("\0\xff", 2)) << "as other stores print it";
  for (const char* bad : {"0", "000", "0g", " 0", "0x", "0x0", "x0", "0x0x00"})
    EXPECT_FALSE(HexDecode(bad)) << bad;
}

TEST(ReadableTest, NeverLetsControlBytesReachTheTerminal) {
  EXPECT_EQ(Readable("caf\xc3\xa9"), "caf\xc3\xa9");
  for (int byte = 0; byte < 256; ++byte) {
    for (const char c : Readable(std::string(1, static_cast<char>(byte)))) {
      EXPECT_GE(static_cast<unsigned char>(c), 0x20) << byte;
      EXPECT_NE(c, 0x7f) << byte;
    }
  }
  EXPECT_EQ(Readable("caf\xc3\xa9\x1b[31m"), "caf\xc3\xa9\\x1b[31m") << "the rest stays text";
}

}  // namespace
}  // namespace beachdb::encodings_test
