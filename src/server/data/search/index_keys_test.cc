#include "search/index_keys.h"

#include <limits>

#include <gtest/gtest.h>

namespace beachdb::search::index_keys_test {
namespace {

TEST(IndexKeysTest, TermsSortLikeTheirWordsAndKeepTheirPrefixes) {
  std::vector<std::string> words = {""};
  for (std::size_t i = 0; words[i].size() < 3; ++i) {
    for (const char byte : {'\0', '\1', '\2', '\3', 'a', '\xff'}) words.push_back(words[i] + byte);
  }
  for (const std::string& a : words) {
    const std::string term = WordTerm(TermKind::kWord, a);
    EXPECT_EQ(WordPosting::Decode(term, "").value().word, a);
    for (const std::string& b : words) {
      ASSERT_EQ(term < WordTerm(TermKind::kWord, b), a < b);
      ASSERT_EQ(term.starts_with(WordTerm(TermKind::kWord, b)), a == b);
      ASSERT_EQ(term.starts_with(WordTermPrefix(TermKind::kWord, b)), a.starts_with(b));
    }
  }
}

TEST(IndexKeysTest, ALongWordKeepsItsIdentityAndItsPositions) {
  const std::string word(5 * kWordBytesMax, 'a');
  const std::string term = WordTerm(TermKind::kWord, word);
  EXPECT_LT(term.size(), 2 * kWordBytesMax);
  EXPECT_NE(term, WordTerm(TermKind::kWord, word + "b"));
  const std::vector<std::uint32_t> positions = {0, 7, 100'000};
  const std::string value = WordPosting::Encode(word, positions);
  const WordPosting posting = WordPosting::Decode(term, value).value();
  std::vector<std::uint32_t> decoded;
  EXPECT_TRUE(posting.AppendPositions(decoded));
  EXPECT_EQ(posting.word, word);
  EXPECT_EQ(decoded, positions);
}

TEST(IndexKeysTest, TermsSortLikeTheirNumbers) {
  const double infinity = std::numeric_limits<double>::infinity();
  const double numbers[] = {-infinity, -1e300, -1, -5e-324, -0.0, 0, 5e-324, 0.5, 1e300, infinity};
  for (const double a : numbers) {
    for (const double b : numbers) EXPECT_EQ(NumberTerm(a) < NumberTerm(b), a < b) << a << " " << b;
  }
}

}  // namespace
}  // namespace beachdb::search::index_keys_test
