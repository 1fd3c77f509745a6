#include "json/parser.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "json/format.h"
#include "json/json_test_util.h"
#include "json/value.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::json::parser_test {
namespace {

using testing::HasSubstr;

// Returns the compact text or the error. The copy has no slack, so ASan finds a read beyond it.
std::string Parsed(std::string_view text) {
  const std::vector<char> copy(text.begin(), text.end());
  Unmetered meter;
  const Result<std::string> compact = Parse({copy.data(), copy.size()}, meter);
  return compact.ok() ? *compact : "error: " + compact.error().message();
}

// Checks that the readers of value.h see `tree` in `value`, and returns its depth.
std::size_t ExpectSameValue(std::string_view value, const Tree& tree) {
  EXPECT_EQ(value, tree.dump());
  EXPECT_EQ(TypeName(value), tree.is_number_integer() ? "integer" : tree.type_name());
  if (tree.is_number()) {
    EXPECT_EQ(ToDouble(value), tree.get<double>());
  } else if (tree.is_string()) {
    EXPECT_EQ(Unquote(value), tree.get<std::string>());
    EXPECT_EQ(Quote(Unquote(value)), value);
  }
  EXPECT_EQ(CountItems(value), tree.is_structured() ? tree.size() : 0);
  std::size_t depth = tree.is_structured() ? 1 : 0;
  std::size_t index = 0;
  for (const Item& item : Items(value)) {
    const Tree& child = tree.is_object() ? tree.at(Unquote(item.name)) : tree.at(index++);
    depth = std::max(depth, 1 + ExpectSameValue(item.value, child));
  }
  EXPECT_EQ(DepthOf(value), depth);
  return depth;
}

TEST(JsonParserTest, RandomTextsAreCompactedReadAndFormattedLikeTrees) {
  for (CampaignSeeds seeds(200); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    const std::string text = RandomText(random, 4);
    const Tree tree = Tree::parse(text);
    const std::string compact = Parsed(text);
    ASSERT_EQ(compact, tree.dump());
    ExpectSameValue(compact, tree);
    LimitedMeter meter;
    ASSERT_EQ(*Format(compact, kPretty, meter), tree.dump(2));
    EXPECT_EQ(meter.held, tree.dump(2).size());
    ASSERT_EQ(*Format(compact, {}, meter), compact);
  }
}

TEST(JsonParserTest, AMutatedTextIsAcceptedExactlyIfTheOracleAcceptsIt) {
  constexpr std::string_view kBytes =
      "\"\\/[]{},:u0189dDeE+-.ntf \n\x01\x7f\x80\xa0\xc0\xed\xf4\xff";
  for (CampaignSeeds seeds(5000); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    std::string text = RandomText(random, random.Uniform(3));
    for (std::uint64_t n = 1 + random.Uniform(2); n > 0; --n) {
      const std::size_t at = random.Uniform(text.size() + 1);
      text.erase(at, random.OneIn(10) ? text.size() : random.Uniform(2));
      if (!random.OneIn(3)) text.insert(at, 1, kBytes[random.Uniform(kBytes.size())]);
    }
    const std::string compact = Parsed(text);
    ASSERT_EQ(!compact.starts_with("error"), Tree::accept(text)) << text << '\n' << compact;
    if (compact.starts_with("error")) continue;
    ASSERT_EQ(Tree::parse(compact), Tree::parse(text));
    ASSERT_EQ(Parsed(compact), compact);
  }
}

TEST(JsonParserTest, NumbersKeepTheirDigitsWithinTheRangeOfADouble) {
  const std::string numbers = "[1.50,-0,1E2,1e-999,1.7e308,1" + Repeated("0", 308) + "]";
  EXPECT_EQ(Parsed(numbers), numbers);
  EXPECT_THAT(Parsed("1" + Repeated("0", 309)), HasSubstr("number out of range"));
  EXPECT_THAT(Parsed("1" + Repeated("0", 210) + "e99"), HasSubstr("number out of range"));
  EXPECT_EQ(ToInteger("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(ToInteger("9223372036854775808"), std::nullopt);
  for (const char* const number : {"3.0", "-0.0", "0.1", "1e20", "1.5e-7", "1e100", "5e-324"})
    EXPECT_EQ(FromDouble(ToDouble(number)), number);
}

TEST(JsonParserTest, AnErrorNamesItsCauseAndItsPlace) {
  const std::pair<std::string_view, const char*> cases[] = {
      {"", "EOF while parsing a value at line 1 column 0"},
      {"{\n \"a\" 1}", "expected `:` at line 2 column 6"},
      {"[1,]", "expected value at line 1 column 4"},
      {"01", "trailing characters"},
      {std::string_view("1\0", 2), "trailing characters"},
      {"-1e309", "number out of range"},
      {R"("\ud83d")", "lone surrogate"},
      {R"("\ude00\ud83d")", "lone surrogate"},
      {R"("\ud83d\u0041")", "lone surrogate"},
      {R"("\u+123")", "invalid escape"},
      {"\"\xed\xa0\x80\"", "invalid UTF-8"},
      {"\"\xc0\x80\"", "invalid UTF-8"},
      {"\"\t\"", "control character"},
  };
  for (const auto& [text, error] : cases) EXPECT_THAT(Parsed(text), HasSubstr(error)) << text;
}

TEST(JsonParserTest, TheDepthIsLimited) {
  const std::string deepest =
      Repeated(R"([{"a":)", kDepthMax / 2) + "1" + Repeated("}]", kDepthMax / 2);
  EXPECT_EQ(Parsed(deepest), deepest);
  EXPECT_EQ(DepthOf(deepest), kDepthMax);
  EXPECT_THAT(Parsed("[" + deepest + "]"), HasSubstr("more than 128 levels"));
  EXPECT_THAT(Parsed(Repeated("[", 100'000)), HasSubstr("more than 128 levels"));
}

TEST(JsonParserTest, EscapesAreSkippedAtEveryOffset) {
  for (std::size_t offset = 0; offset < 140; ++offset) {
    for (const char* const escapes : {R"(\")", R"(\\)", R"(\\\")", R"(\\\\)"}) {
      const std::string value = "[\"" + Repeated("]", offset) + escapes + R"(","]",[]])";
      EXPECT_EQ(FirstValue(value + R"(,"]"])"), value);
    }
  }
}

TEST(JsonParserTest, EachLevelWithDuplicatesPaysForMovingItsMembers) {
  constexpr std::size_t kLevels = 100;
  const std::string text =
      Repeated(R"({"a":0,"a":)", kLevels) + Quote(Repeated("x", 10'000)) + Repeated("}", kLevels);
  LimitedMeter meter(kLevels * 10'000);
  const Result<std::string> compact = Parse(text, meter);
  ASSERT_FALSE(compact.ok());
  EXPECT_EQ(compact.error().message(), "too much work");
}

TEST(JsonParserTest, AHugeIndentIsRefusedBeforeItIsAllocated) {
  const std::string indent(1u << 20, ' ');
  LimitedMeter meter(1u << 30);
  EXPECT_FALSE(Format(Repeated("[", 100) + Repeated("]", 100), {.indent = indent}, meter).ok());
  EXPECT_EQ(meter.held, 0u);
}

}  // namespace
}  // namespace beachdb::json::parser_test
