#include "search/analyzer.h"

#include <array>
#include <string>

#include <gtest/gtest.h>
#include <utf8proc.h>

namespace beachdb::search::analyzer_test {
namespace {

TEST(LowerCaseTest, ItKeepsApartTheLettersThatFoldingMerges) {
  EXPECT_EQ(LowerCase("WEIẞ Weiß ÄRGER ﬁn ſ"), "weiß weiß ärger ﬁn ſ");
  EXPECT_EQ(LowerCase("ΣΟΦΟΣ σοφος"), "σοφοσ σοφος");
  EXPECT_EQ(LowerCase("İIı"), "i\u0307iı");
  EXPECT_EQ(LowerCase("A\xff\xc3Z"), "a\xff\xc3z");
}

// Writes and queries rely on these facts in an index of release 0.5.0 (query/folded_case.cc).
TEST(LowerCaseTest, TheFoldedFormFollowsFromTheLowerCase) {
  for (utf8proc_int32_t code_point = 0; code_point <= 0x10ffff; ++code_point) {
    std::array<utf8proc_uint8_t, 4> bytes = {};
    const std::string text(bytes.begin(),
                           bytes.begin() + utf8proc_encode_char(code_point, bytes.data()));
    const std::string lower = LowerCase(text), folded = FoldCase(text);
    ASSERT_EQ(StoredCase(IndexFormat::kFoldedCase, lower), folded) << code_point;
    ASSERT_TRUE(lower == folded || IsAmbiguousWhenFolded(folded)) << code_point;
  }
}

}  // namespace
}  // namespace beachdb::search::analyzer_test
