#include "tools/import/line_reader.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::tools::line_reader_test {
namespace {

class LineReaderTest : public ::testing::Test {
 protected:
  LineReaderTest()
      : path_(::testing::TempDir() + "line_reader_" +
              ::testing::UnitTest::GetInstance()->current_test_info()->name()) {}
  ~LineReaderTest() override { std::filesystem::remove_all(path_); }

  // Returns the lines of a file with these contents. Each newline is replaced by "|".
  std::vector<std::string> Lines(const std::string& contents) {
    std::ofstream(path_, std::ios::binary) << contents;
    auto reader = LineReader::Open(path_);
    EXPECT_TRUE(reader.ok());
    EXPECT_EQ(reader->total_bytes(), contents.size());
    std::vector<std::string> lines;
    for (;;) {
      const auto line = reader->Next();
      EXPECT_TRUE(line.ok());
      if (!line.ok() || !line->has_value()) break;
      lines.push_back(std::string((*line)->text) + ((*line)->ended ? "|" : ""));
      EXPECT_EQ(reader->line_number(), lines.size());
    }
    EXPECT_EQ(reader->bytes_read(), contents.size());
    return lines;
  }

  std::string path_;
};

TEST_F(LineReaderTest, TellsLinesApartAndWhetherTheLastOneEnded) {
  using Strings = std::vector<std::string>;
  EXPECT_EQ(Lines(""), Strings());
  EXPECT_EQ(Lines("\n"), Strings({"|"}));
  EXPECT_EQ(Lines("a\n\nb"), (Strings{"a|", "|", "b"}));
  EXPECT_EQ(Lines("a\r\n"), Strings({"a\r|"}));
}

TEST_F(LineReaderTest, LinesOfOldMacsEndToo) {
  using Strings = std::vector<std::string>;
  EXPECT_EQ(Lines("a\r\rb"), (Strings{"a|", "|", "b"}));
  EXPECT_EQ(Lines(std::string("\xff\xfe"
                              "k\0\r\0v\0\r\0",
                              10)),
            (Strings{"k|", "v|"}));
  EXPECT_EQ(Lines("a\rb\n"), Strings({"a\rb|"}));
  std::string large;
  for (int i = 0; i < 100'000; ++i) large += "conch\r";
  EXPECT_TRUE(Lines(large) == Strings(100'000, "conch|"));
}

TEST_F(LineReaderTest, LinesLongerThanTheBufferAreWhole) {
  const std::string first(1'000'000, 'x');
  const std::string second(300'001, 'y');
  const auto lines = Lines(first + "\n" + second + "\n" + "z\n");
  ASSERT_EQ(lines.size(), 3u);
  EXPECT_EQ(lines[0], first + "|");
  EXPECT_EQ(lines[1], second + "|");
  EXPECT_EQ(lines[2], "z|");
}

TEST_F(LineReaderTest, ALineBeyondItsLimitIsRefusedAndALongOneIsLookedAt) {
  std::ofstream(path_, std::ios::binary) << "short\n" << std::string(3'000'000, 'x');
  auto limited = LineReader::Open(path_, {.bytes = 1u << 20});
  ASSERT_TRUE(limited.ok());
  EXPECT_TRUE(limited->Next().ok());
  const auto long_one = limited->Next();
  ASSERT_FALSE(long_one.ok());
  EXPECT_EQ(long_one.error().message(), path_ + ":2: the line is longer than 1.0 MiB");

  const LineLimits looked_at{
      .look = [](std::string_view) { return Status(Error(Code::kInvalidArgument, "no line")); }};
  auto reader = LineReader::Open(path_, looked_at);
  ASSERT_TRUE(reader.ok());
  EXPECT_TRUE(reader->Next().ok()) << "short ones are for who reads them";
  const auto refused = reader->Next();
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().message(), path_ + ":2: no line");
}

TEST_F(LineReaderTest, AMissingFileAndADirectoryAreAWrongName) {
  for (const std::string& path : {path_ + ".missing", ::testing::TempDir()}) {
    const auto reader = LineReader::Open(path);
    ASSERT_FALSE(reader.ok());
    EXPECT_EQ(reader.error().code(), Code::kInvalidArgument);
    EXPECT_NE(reader.error().message().find(path), std::string::npos);
  }
}

}  // namespace
}  // namespace beachdb::tools::line_reader_test
