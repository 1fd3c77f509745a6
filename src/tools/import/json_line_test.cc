#include "tools/import/json_line.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace beachdb::tools::json_line_test {
namespace {

void ExpectRoundTrip(const std::string& bytes) {
  const std::string line = ToJsonLine(bytes, bytes, 7);
  EXPECT_EQ(line.find('\n'), std::string::npos);
  // Another library must agree on the meaning, and its own escapes must be understood.
  const std::string rewritten = nlohmann::json::parse(line).dump(1, '\t', /*ensure_ascii=*/true);
  for (const std::string& text : {line, rewritten}) {
    const Result<TextRecord> record = ParseJsonLine(text);
    ASSERT_TRUE(record.ok()) << text << ": " << record.error().message();
    EXPECT_EQ(record->key, bytes);
    EXPECT_EQ(record->value, bytes);
    EXPECT_EQ(record->expires_at, 7u);
  }
}

TEST(JsonLineTest, EveryCharacterSurvivesAtEveryPosition) {
  std::vector<std::string> characters = {"", "é", "\xe2\x80\xa8", "😀", "\xed\xa0\x80", "\\u0041"};
  for (int byte = 0; byte < 256; ++byte) characters.emplace_back(1, static_cast<char>(byte));
  for (const std::string& character : characters) {
    ExpectRoundTrip(character);
    for (const std::size_t at : {0, 1, 15, 16, 31, 32, 40})
      ExpectRoundTrip(std::string(40, 'a').insert(at, character));
  }
}

TEST(JsonLineTest, AValueThatIsNoStringKeepsItsText) {
  for (const std::string value : {"1.10", "12345678901234567890123", "true", "null", "{}", "[ ]",
                                  R"({ "a":"}\"", "a":[1] })"}) {
    for (const std::string& line :
         {R"({"value":)" + value + R"(,"key":"k"})",
          "\xef\xbb\xbf { \"k\\u0065y\" : \"k\" ,\t\"value\" : " + value + " }\r"}) {
      for (const auto& record : {ParseJsonLine(line), ParseJsonObject(line, {"key", "value"})}) {
        ASSERT_TRUE(record.ok()) << line << ": " << record.error().message();
        EXPECT_EQ(record->key, "k");
        EXPECT_EQ(record->value, value);
        EXPECT_EQ(record->value_is_null, value == "null");
      }
    }
  }
}

TEST(JsonLineTest, AnExpiryTimeIsAWholeNumber) {
  EXPECT_EQ(ParseJsonLine(R"({"key":"a","value":"b"})")->expires_at, std::nullopt);
  EXPECT_EQ(ParseJsonLine(R"({"key":"a","value":"b","expires_at":0})")->expires_at, 0u);
  EXPECT_EQ(
      ParseJsonLine(R"({"expires_at":18446744073709551615,"key":"a","value":"b"})")->expires_at,
      UINT64_MAX);
  EXPECT_EQ(ParseJsonLine(R"({"key":"a","value":"b","expires_at_ms":1.5e3})")->expires_at_ms,
            1500u);
  EXPECT_FALSE(ParseJsonLine(R"({"key":"a","value":"b","expires_at":18446744073709551616})").ok());
}

TEST(JsonLineTest, WhatIsNoJsonRecordIsRefusedWithTheReason) {
  const struct {
    std::string line;
    const char* want;
  } kCases[] = {
      {"", "expected {\"key\""},
      {"{", "expected {\"key\""},
      {"[]", "JSON array"},
      {"7", "JSON integer"},
      {"{}", "found neither"},
      {R"({"key":"a"})", "\"value\" or \"value_base64\", found neither"},
      {R"({"key":"a","key_base64":"YQ==","value":"b"})", "found both"},
      {R"({"key":1,"value":"b"})", "a string for \"key\", found a JSON integer"},
      {R"({"key_base64":"%","value":"b"})", "expected base64"},
      {R"({"key":"a","value":"b","more":1})", "found 3 fields"},
      {R"({"key":"a","value":"b","expires_at":1,"more":1})", "found 4 fields"},
      {R"({"key":"a","value":"b","expires_at":"1"})", "seconds, a whole number, in \"expires_at\""},
      {R"({"key":"a","value":"b","expires_at":-1})", "found -1"},
      {R"({"key":"a","value":"b","expires_at":1.5})", "found 1.5"},
      {R"({"key":"a","value":"b"} x)", "expected {\"key\""},
      {R"({"key":"a","value":"b","key":"c"})", "expected each field once, found two of \"key\""},
      {"{\"key\":\"\xff\",\"value\":\"b\"}", "in UTF-8"},
      {R"({"key":"\ud800","value":"b"})", "in UTF-8"},
      {std::string(100'000, '['), "nested JSON"},
  };
  for (const auto& c : kCases) {
    const auto record = ParseJsonLine(c.line);
    ASSERT_FALSE(record.ok()) << c.line.substr(0, 100);
    EXPECT_EQ(record.error().code(), Code::kInvalidArgument);
    EXPECT_NE(record.error().message().find(c.want), std::string::npos) << record.error().message();
  }
}

}  // namespace
}  // namespace beachdb::tools::json_line_test
