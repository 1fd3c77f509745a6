// Compares fuzzy terms with the definition of the edit distance, on all short words.
#include "search/query/fuzzy.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "search/query/query_test_util.h"

namespace beachdb::search::fuzzy_test {
namespace {

using Characters = std::vector<std::string>;

std::size_t EditsBetween(std::span<const std::string> a, std::span<const std::string> b) {
  if (a.empty() || b.empty()) return a.size() + b.size();
  if (a[0] == b[0]) return EditsBetween(a.subspan(1), b.subspan(1));
  return 1 + std::min({EditsBetween(a.subspan(1), b), EditsBetween(a, b.subspan(1)),
                       EditsBetween(a.subspan(1), b.subspan(1))});
}

// Returns the words of up to four characters. One character is the stray first byte of another.
std::map<std::string, Characters> ShortWords() {
  std::map<std::string, Characters> words = {{}};
  for (int length = 0; length < 4; ++length) {
    for (auto [word, characters] : std::map(words)) {
      characters.emplace_back();
      for (const char* last : {"a", "c", "é", "\xc3"}) {
        characters.back() = last;
        words[word + last] = characters;
      }
    }
  }
  return words;
}

TEST(FuzzyTest, AScanThatSkipsFindsExactlyTheWordsWithinTheDistance) {
  const std::map<std::string, Characters> words = ShortWords();
  std::uint64_t steps = 0, skipped = 0;
  for (const auto& [wanted, wanted_characters] : words) {
    if (wanted_characters.size() > 3) continue;
    for (const std::size_t edits : {1, 2}) {
      std::string next;
      for (const auto& [word, characters] : words) {
        WordVerdict verdict = {false, next};
        if (word >= next) verdict = JudgeFuzzily({wanted, edits}, word, steps);
        ASSERT_EQ(verdict.fits, EditsBetween(wanted_characters, characters) <= edits)
            << wanted << " and " << word;
        skipped += word < next ? 1 : 0;
        next = verdict.next;
      }
    }
  }
  EXPECT_GT(skipped, 1000u);
}

TEST(FuzzyTest, ATermReadsFewOfTheWords) {
  MemoryIndex index;
  for (int i = 0; i < 20'000; ++i) index.Add(fmt::to_string(i), {{"f", fmt::format("w{:05}", i)}});
  EXPECT_EQ(index.Search("%x12345%").value().total, 1u);
  EXPECT_LT(index.memory.accesses, 400u);
}

}  // namespace
}  // namespace beachdb::search::fuzzy_test
