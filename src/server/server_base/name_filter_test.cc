#include "server_base/name_filter.h"

#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "server_base/codec.h"

namespace beachdb::cluster::name_filter_test {
namespace {

TEST(NameFilterTest, AFullFilterIsSmallAndSelectiveAndThenMatchesEverything) {
  NameFilter filter;
  for (std::size_t n = 0; n < NameFilter::kNamesMax; ++n) filter.AddName(std::to_string(n));
  int false_matches = 0;
  for (std::size_t n = 0; n < NameFilter::kNamesMax; ++n) {
    EXPECT_TRUE(filter.Matches(std::to_string(n)));
    false_matches += filter.Matches("other" + std::to_string(n)) ? 1 : 0;
  }
  EXPECT_LT(false_matches, 10);
  EXPECT_LE(Encode(filter).size(), 3 * NameFilter::kNamesMax + 3);
  for (int n = 0; n < 20; ++n) filter.AddName("more" + std::to_string(n));
  EXPECT_TRUE(filter == NameFilter::Everything());
}

TEST(NameFilterTest, NestedAndLongPrefixesMatchAllTheirNames) {
  NameFilter filter;
  for (const char* prefix : {"abc", "d", "ab", "abd"}) filter.AddPrefix(prefix);
  filter.AddPrefix(std::string(1000, 'x'));
  for (const char* name : {"ab", "abc", "abz", "dd"}) EXPECT_TRUE(filter.Matches(name)) << name;
  for (const char* name : {"", "a", "ac", "x"}) EXPECT_FALSE(filter.Matches(name)) << name;
  EXPECT_TRUE(filter.Matches(std::string(1001, 'x')));
  EXPECT_TRUE(filter.is_valid());
  for (std::size_t n = 0; n < NameFilter::kPrefixesMax; ++n)
    filter.AddPrefix(std::to_string(n) + ":");
  EXPECT_TRUE(filter.matches_everything());
}

TEST(NameFilterTest, AFilterThatCouldMissANameIsInvalid) {
  const auto is_valid = [](const std::vector<unsigned>& hashes,
                           const std::vector<std::string>& prefixes) {
    const std::optional<NameFilter> filter = Decode<NameFilter>(Encode(hashes, prefixes));
    return filter && filter->is_valid();
  };
  EXPECT_TRUE(is_valid({1, 2}, {"a", "b"}));
  EXPECT_FALSE(is_valid({2, 1}, {}));
  EXPECT_FALSE(is_valid({}, {"b", "a"}));
  EXPECT_FALSE(is_valid({}, {"a", "ab"}));
}

}  // namespace
}  // namespace beachdb::cluster::name_filter_test
