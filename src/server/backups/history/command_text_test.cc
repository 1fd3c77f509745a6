#include "history/command_text.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "protocol/words.h"

namespace beachdb::history {
namespace {

TEST(CommandTextTest, ThePatternOfAnyKeyIsPrintableAndMatchesOnlyThatKey) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string key = static_cast<char>(byte) + std::string("x41") + static_cast<char>(byte);
    const std::string text = PatternText(PatternOfKey(key));
    EXPECT_TRUE(std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; })) << byte;
    EXPECT_FALSE(text.starts_with('-'));
    EXPECT_EQ(protocol::GlobPrefix(ParsePattern(text)), key);
    EXPECT_TRUE(protocol::GlobMatches(ParsePattern(text), key)) << text;
  }
}

TEST(CommandTextTest, AShellExpandsNothingInACommand) {
  EXPECT_EQ(BackupCommand("recover", {"my dir", {3, "it's $(x)\n*", {""}}, "a1:2=5", "a1:2=6"}),
            R"(beach backup recover 'my dir' --match 'it'\''s $(x)\x0a*' --match '' )"
            "--database 3 --from a1:2=5 --to a1:2=6");
}

}  // namespace
}  // namespace beachdb::history
