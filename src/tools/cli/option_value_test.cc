#include "tools/cli/option_value.h"

#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <gtest/gtest.h>

namespace beachdb::tools::option_value_test {
namespace {

// Parses `value` as --limit, and returns the resulting number or the error message.
std::string Given(const std::string& value, std::uint64_t least) {
  CLI::App app;
  std::uint64_t number = 77;
  AddNumber(app, "--limit", least, "", number);
  try {
    app.parse(std::vector<std::string>{value, "--limit"});
  } catch (const CLI::ParseError& e) {
    return e.what();
  }
  return std::to_string(number);
}

TEST(OptionValueTest, ANumberIsTakenAsPeopleMeanIt) {
  EXPECT_EQ(Given("12", 1), "12");
  EXPECT_EQ(Given("010", 1), "10") << "not octal";
  EXPECT_EQ(Given("0x1F", 1), "31");
  EXPECT_EQ(Given("18446744073709551615", 1), "18446744073709551615");
}

TEST(OptionValueTest, WhatIsNoSuchNumberIsRefusedInASentence) {
  for (const char* wrong : {"-5", "0", "", "5x", "1.5", "18446744073709551616", "0x", "\x01"}) {
    const std::string said = Given(wrong, 1);
    EXPECT_TRUE(said.starts_with("--limit: expected a whole number from 1 up, found '")) << said;
    EXPECT_LT(said.size(), 80u);
  }
  EXPECT_EQ(Given("-5", 0), "--limit: expected a whole number, found '-5'");
  EXPECT_LT(Given(std::string(309, '9'), 0).size(), 120u);
}

TEST(OptionValueTest, AWordIsOneOfThoseOrTheyAreNamed) {
  CLI::App app;
  int choice = 0;
  AddChoice<int>(app, "--format", {{"text", 1}, {"hex", 2}}, "", choice);
  app.parse(std::vector<std::string>{"hex", "--format"});
  EXPECT_EQ(choice, 2);
  try {
    app.parse(std::vector<std::string>{"csv", "--format"});
    FAIL();
  } catch (const CLI::ParseError& e) {
    EXPECT_STREQ(e.what(), "--format: expected one of text, hex, found 'csv'");
  }
}

TEST(OptionValueTest, TheNearestWordIsTheOneThatWasMeant) {
  const std::vector<std::string> commands = {"put", "get", "delete", "scan", "stats", "compact"};
  EXPECT_EQ(NearestWord("gett", commands), "get");
  EXPECT_EQ(NearestWord("dleete", commands), "delete");
  EXPECT_EQ(NearestWord("sacn", commands), "scan");
  EXPECT_EQ(NearestWord("party", commands), "");
  EXPECT_EQ(NearestWord("", commands), "");
  EXPECT_EQ(NearestWord(std::string(100'000, 'g'), commands), "");
}

}  // namespace
}  // namespace beachdb::tools::option_value_test
