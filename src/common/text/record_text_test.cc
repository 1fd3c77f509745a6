#include "text/record_text.h"

#include <cstdlib>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/utf8.h"

namespace beachdb::record_text_test {
namespace {

std::vector<std::string> AwkwardStrings() {
  std::vector<std::string> strings = {"",
                                      "conch",
                                      "\t",
                                      "\n",
                                      "\r",
                                      "\\",
                                      "\\t",
                                      "a\tb\nc\rd\\e",
                                      std::string("\0", 1),
                                      "\"",
                                      "{}",
                                      "\xff\xfe",
                                      "caf\xc3\xa9",
                                      "\x7f",
                                      "\xed\xa0\x80",
                                      "tab\\",
                                      "\"a\"",
                                      "C:\n",
                                      "C:\xff",
                                      "\\x41",
                                      "\xe2\x80\xa8"};
  std::string all;
  for (int byte = 0; byte < 256; ++byte) all.push_back(static_cast<char>(byte));
  strings.push_back(all);
  for (const char byte : all) strings.push_back(std::string(20, 'a') + byte + std::string(20, 'b'));
  const char* seed_text = std::getenv("BEACHDB_SEED");
  const std::uint64_t seed = seed_text == nullptr ? 1 : std::strtoull(seed_text, nullptr, 10);
  Random random(seed);
  for (int i = 0; i < 200; ++i) {
    std::string bytes(random.Uniform(40), '\0');
    for (char& c : bytes) c = static_cast<char>(random.Next());
    strings.push_back(bytes);
  }
  return strings;
}

TEST(RecordTextTest, EveryKeyAndValueSurvivesTsv) {
  for (const std::string& bytes : AwkwardStrings()) {
    const std::string tsv = ToTsvLine(bytes, bytes);
    const auto from_tsv = ParseTsvLine(tsv);
    ASSERT_TRUE(from_tsv.ok()) << from_tsv.error().message();
    EXPECT_EQ(from_tsv->key, bytes);
    EXPECT_EQ(from_tsv->value, bytes);
    EXPECT_EQ(tsv.find('\n'), std::string::npos) << "a record is one line";
    EXPECT_TRUE(IsUtf8(tsv) && tsv.find('\0') == std::string::npos) << "TSV is text: " << tsv;
    EXPECT_FALSE(IsQuotedField(tsv.substr(0, tsv.find('\t'))) || IsWindowsPath(tsv)) << tsv;
  }
}

TEST(RecordTextTest, TsvHasHexEscapesOnlyForBytesThatAreNoText) {
  EXPECT_EQ(ToTsvLine("M\xfcller", std::string("é\1\0\xc3", 5)), "M\\xfcller\té\1\\x00\\xc3");
  EXPECT_EQ(TsvUnescape("\\xFc\\x01").value(), "\xfc\x01");
  for (const char* text : {"\\x", "\\x4", "\\x4g", "\\x0x", "\\x-1"})
    EXPECT_FALSE(TsvUnescape(text).ok()) << text;
}

TEST(RecordTextTest, BytesThatAreNoTextStandAsBase64UnderAMarkedName) {
  EXPECT_EQ(ToJsonLine("a", "b", 0), R"({"key":"a","value":"b"})");
  EXPECT_EQ(ToJsonLine("\xff", "caf\xc3\xa9", 0),
            "{\"key_base64\":\"/w==\",\"value\":\"caf\xc3\xa9\"}");
}

TEST(RecordTextTest, AValueThatWouldBeLongAsTextStandsAsBase64) {
  const std::string value(50'000'000, '\x01');  // each byte would take six characters in JSON
  const std::string line = ToJsonLine("large", value, 0);
  EXPECT_LT(line.size(), 70'000'000u);
  EXPECT_TRUE(line.starts_with(R"({"key":"large","value_base64":"AQEB)"));
}

TEST(RecordTextTest, JsonSaysWhenAValueEnds) {
  EXPECT_EQ(ToJsonLine("a", "b", 1'800'000'000),
            R"({"key":"a","value":"b","expires_at":1800000000})");
}

TEST(RecordTextTest, WhatIsNoTsvRecordIsRefusedWithTheReason) {
  const struct {
    std::string line;
    const char* want;
  } kCases[] = {{"", "found no tab"},
                {"key", "found no tab"},
                {"a\tb\tc", "found 2 tabs"},
                {"a\\\tb", "after a backslash"},
                {"a\tb\\", "found the end of the field"},
                {"a\\x41\tb", "after a backslash, found x"},
                {"a\tb\r", "found a raw one"}};
  for (const auto& c : kCases) {
    const auto record = ParseTsvLine(c.line);
    ASSERT_FALSE(record.ok()) << c.line;
    EXPECT_EQ(record.error().code(), Code::kInvalidArgument);
    EXPECT_NE(record.error().message().find(c.want), std::string::npos) << record.error().message();
  }
}

}  // namespace
}  // namespace beachdb::record_text_test
