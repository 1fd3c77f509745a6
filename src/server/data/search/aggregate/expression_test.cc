#include "search/aggregate/expression.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "search/aggregate/aggregate_test_util.h"

namespace beachdb::search::aggregate::expression_test {
namespace {

using testing::HasSubstr;

// Returns the value or the error of an expression, for a row that lacks `b`.
std::string Evaluate(const std::string& expression, const std::string& s = "Hello") {
  TestMeter meter;
  const Result<TestResult> result = Aggregate(
      {"APPLY", expression, "AS", "x"}, {{{"a", "1700000000"}, {"s", s}, {"t", "12"}}}, meter);
  EXPECT_EQ(meter.used_bytes(), 0u);
  if (!result.ok()) return result.error().message();
  return result->rows[0].substr(result->rows[0].rfind("x=") + 2);
}

std::string Repeat(const std::string& text, int times) {
  std::string repeated;
  for (int i = 0; i < times; ++i) repeated += text;
  return repeated;
}

struct Case {
  const char* expression;
  const char* want;
};

TEST(AggregateExpressionTest, OperatorsAndFunctionsHaveTheirDocumentedResults) {
  // clang-format off
  const Case kCases[] = {
      {"1 + 2 * 3 - 4 / 8", "6.5"}, {"8 - 4 - 2", "2"}, {"2 ^ 3 ^ 2", "512"}, {"-2 ^ 2", "4"},
      {"3-1", "2"}, {"7.5 % 2", "1.5"}, {"1 / 3", "0.333333333333"}, {"1e-7", "1e-07"},
      {"2 ^ 62", "4611686018427387904"}, {"2 ^ 63", "9.22337203685e+18"}, {"-0", "0"},
      {"1 / 0", "inf"}, {"-inf", "-inf"}, {"0 / 0", "nan"}, {"0 / 0 == 0 / 0", "0"},
      {"1 || 0 && 0", "1"}, {"5 && 'x'", "1"}, {"0 || ''", "0"}, {"!0 + 1", "2"},
      {"1 < 2 == 2 >= 2", "1"}, {"@t + 1", "13"}, {"@t > 9", "1"}, {"@t > '9'", "0"},
      {"@t == 12.0", "1"}, {"@s == 0", "0"}, {"@s != 0", "1"}, {"NULL == null", "1"},
      {"NULL == 0", "0"}, {"NULL < -inf", "1"}, {"$name", "name"}, {R"('it\'s')", "it's"},
      {"exists(@b) && @b > 1", "0"}, {"!exists(@b) || @b", "1"}, {"exists(@s)", "1"},
      {"case(exists(@b), @b, 'none')", "none"}, {"case(1, 2, @b)", "2"},
      {"abs(-2) + ceil(0.1) + floor(-0.1)", "2"}, {"sqrt(16) + log2(8) + log(exp(2))", "9"},
      {"abs(@s)", "nan"}, {"UPPER(@s)", "HELLO"}, {"lower(@s)", "hello"}, {"upper(1)", "null"},
      {"strlen(@s)", "5"}, {"substr(@s, 1, 3)", "ell"}, {"substr(@s, -2, -1)", "lo"},
      {"substr(@s, 0, -2)", "Hell"}, {"substr(@s, 9, inf)", ""}, {"substr(@s, -9, 1)", "H"},
      {"startswith(@s, 'He')", "1"}, {"startswith(@s, 'he')", "0"}, {"contains('aaa', 'aa')", "2"},
      {"contains(@s, '')", "6"}, {"split(' a ,,b c, ')", "[a,b c]"},
      {"split('-a-;b/c', ';/', '-')", "[a,b,c]"}, {"format('%s%%%s', @s, 0.5)", "Hello%0.5"},
      {"to_number(@t) < '9'", "0"}, {"to_str(12) < '9'", "1"},
      {"timefmt(@a)", "2023-11-14T22:13:20Z"}, {"timefmt(day(@a), '%F %T')", "2023-11-14 00:00:00"},
      {"@a - hour(@a)", "800"}, {"@a - minute(@a)", "20"}, {"year(@a)", "2023"},
      {"monthofyear(@a)", "10"}, {"dayofmonth(@a)", "14"}, {"dayofweek(@a)", "2"},
      {"dayofyear(@a)", "317"}, {"year(inf)", "null"}, {"year(-1)", "null"}, {"hour(-1)", "null"},
      {"year(253402300799)", "9999"}, {"timefmt(253402300800)", "null"}, {"timefmt(0, '')", ""},
      {"2 < 2", "0"}, {"2 > 2", "0"}, {"-7 % 4", "-3"}, {"'+5' + 1", "6"}, {"!NULL", "1"},
      {"!split('')", "1"}, {"!split('x')", "0"}, {"to_str(NULL)", "(null)"},
      {"upper('`az{')", "`AZ{"}, {"lower('@AZ[')", "@az["}};
  // clang-format on
  for (const auto& [expression, want] : kCases) EXPECT_EQ(Evaluate(expression), want) << expression;
}

TEST(AggregateExpressionTest, AnErrorNamesItsCause) {
  const Case kCases[] = {{"", "expected an operand"},
                         {"1 2", "offset 2 of the expression '1 2': expected an operator"},
                         {"(1", "expected ')'"},
                         {"'x\\", "expected the closing quote"},
                         {"1e999", "range of a double"},
                         {"a", "Unknown symbol 'a'"},
                         {"@", "expected the name of a property"},
                         {"@c", "Property `c` not loaded nor in schema"},
                         {"parsetime(1, 2)", "the function 'parsetime' is not supported"},
                         {"substr(@s)", "it takes 3, but has 1"},
                         {"exists(1)", "expected '@'"},
                         {"@b", "consider using EXISTS if applicable for b"},
                         {"@s + 1", "Could not convert 'Hello' to a number"},
                         {"@s < 1", "Could not convert 'Hello' to a number"},
                         {"strlen(1)", "Could not convert 1 to a string"},
                         {"format('%')", "only %% and %s"},
                         {"format('%s')", "an argument for each %s"},
                         {"timefmt(0, '%9999Y')", "exceeds 1"}};
  for (const auto& [expression, want] : kCases)
    EXPECT_THAT(Evaluate(expression), HasSubstr(want)) << expression;
}

TEST(AggregateExpressionTest, NestingIsLimitedButAChainIsNot) {
  constexpr int kMax = Expression::kDepthMax;
  EXPECT_EQ(Evaluate(Repeat("(", kMax) + "1" + Repeat(")", kMax)), "1");
  for (const char* opening : {"(", "!", "-", "abs(", "1^", "case(1,"})
    EXPECT_THAT(Evaluate(Repeat(opening, kMax + 1) + "1"), HasSubstr("levels deep")) << opening;
  EXPECT_EQ(Evaluate(Repeat("(@s == 'x' && @a <= 0.5) || ", 2000) + "1"), "1");
  EXPECT_THAT(Evaluate(Repeat(" ", PlanParser::kBytesMax) + "1"), HasSubstr("at most 256"));
}

TEST(AggregateExpressionTest, TheWorkOnOneRowIsLimited) {
  const std::string text(1u << 20, 'a');
  EXPECT_EQ(Evaluate("strlen(@s)", text), "1048576");
  EXPECT_THAT(Evaluate(Repeat("strlen(@s) + ", 64) + "1", text), HasSubstr("for one row"));
  EXPECT_THAT(Evaluate("contains(@s, substr(@s, 0, 100000))", text), HasSubstr("for one row"));
}

}  // namespace
}  // namespace beachdb::search::aggregate::expression_test
