#include "commands/option_parser.h"

#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::service::option_parser_test {
namespace {

TEST(OptionParserTest, TakesFlagsAndValuesInAnyCase) {
  const std::string_view args[] = {"scan", "0", "Rev", "MATCH", "rev", "auth", "user", "secret"};
  OptionParser options(args, 2);
  EXPECT_FALSE(options.TakeValue("match"));
  EXPECT_TRUE(options.TakeFlag("rev"));
  ASSERT_TRUE(options.TakeValue("match"));
  EXPECT_EQ(options.value(), "rev");
  EXPECT_EQ(options.index(), 4u);
  EXPECT_TRUE(options.Take("auth", 2));
  EXPECT_TRUE(options.done());
}

TEST(OptionParserTest, AnOptionWithoutItsValueIsNotConsumed) {
  const std::string_view args[] = {"scan", "0", "COUNT"};
  OptionParser options(args, 2);
  OptionParser::Group group;
  EXPECT_FALSE(options.TakeValue("count", &group));
  EXPECT_EQ(options.Peek(), "COUNT");
  EXPECT_EQ(group.taken, "");
}

TEST(OptionParserTest, AGroupAllowsRepeatsButNoSecondOption) {
  const std::string_view args[] = {"NX", "nx", "XX"};
  OptionParser options(args, 0);
  OptionParser::Group condition;
  EXPECT_TRUE(options.TakeFlag("nx", &condition));
  EXPECT_TRUE(options.TakeFlag("nx", &condition));
  EXPECT_FALSE(options.TakeFlag("xx", &condition));
  EXPECT_TRUE(options.TakeFlag("xx"));
}

TEST(OptionParserTest, MayStartPastTheLastArgument) {
  const std::string_view args[] = {"hello"};
  OptionParser options(args, 2);
  EXPECT_TRUE(options.done());
  EXPECT_FALSE(options.TakeFlag("auth"));
}

}  // namespace
}  // namespace beachdb::service::option_parser_test
