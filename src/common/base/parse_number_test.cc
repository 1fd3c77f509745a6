#include "base/parse_number.h"

#include <cmath>
#include <cstdint>

#include <gtest/gtest.h>

namespace beachdb {
namespace {

TEST(ParseNumberTest, AllOfTheTextMustBeTheNumber) {
  EXPECT_EQ(ParseNumber<int>("-42"), -42);
  EXPECT_EQ(ParseNumber<int>("007"), 7);
  EXPECT_EQ((ParseNumber<int, 16>("fF")), 255);
  EXPECT_EQ(ParseNumber<int>(std::string_view()), std::nullopt);
  for (const char* text : {"", "-", "+1", " 1", "1 ", "1x", "0x1", "1.0"})
    EXPECT_EQ(ParseNumber<int>(text), std::nullopt) << text;
}

TEST(ParseNumberTest, TheTypeLimitsTheRange) {
  EXPECT_EQ(ParseNumber<std::uint16_t>("65535"), 65535);
  EXPECT_EQ(ParseNumber<std::uint16_t>("65536"), std::nullopt);
  EXPECT_EQ(ParseNumber<std::uint64_t>("-1"), std::nullopt);
  EXPECT_EQ(ParseNumber<std::int64_t>("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(ParseNumber<std::int64_t>("9223372036854775808"), std::nullopt);
  EXPECT_EQ(ParseNumber<double>("1e999"), std::nullopt);
}

TEST(ParseNumberTest, AFloatingPointNumberMayBeInfiniteOrNan) {
  EXPECT_EQ(ParseNumber<double>("-1.5e2"), -150.0);
  EXPECT_EQ(ParseNumber<double>("inf"), HUGE_VAL);
  EXPECT_TRUE(std::isnan(ParseNumber<double>("nan").value_or(0)));
}

TEST(ParseNumberTest, ACanonicalNumberHasOneSpelling) {
  EXPECT_EQ(ParseCanonicalNumber<int>("0"), 0);
  EXPECT_EQ(ParseCanonicalNumber<int>("-10"), -10);
  for (const char* text : {"", "00", "01", "-0", "-01", "+1"})
    EXPECT_EQ(ParseCanonicalNumber<int>(text), std::nullopt) << text;
}

TEST(ParseNumberTest, OnlyAValidNumberIsRemovedFromTheText) {
  std::string_view text = "12kb";
  EXPECT_EQ(TakeLeadingNumber<int>(text), 12);
  EXPECT_EQ(TakeLeadingNumber<int>(text), std::nullopt);
  EXPECT_EQ(text, "kb");
  text = "256kb";
  EXPECT_EQ(TakeLeadingNumber<std::uint8_t>(text), std::nullopt);
  EXPECT_EQ(text, "256kb");
}

}  // namespace
}  // namespace beachdb
