// Tests that the rarest clause decides the cost of a query, and the estimates that this needs.
#include <cmath>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "search/query/query_test_util.h"
#include "search/query/scores.h"

namespace beachdb::search::cost_test {
namespace {

constexpr int kSmall = 2000, kLarge = 10 * kSmall;

// Four documents, which are spread evenly, have the tag "rare", the word "needle", the number -1
// and a distant place. Each document also has a word and a tag of its own.
void Fill(MemoryIndex& index, int count) {
  for (int i = 0; i < count; ++i) {
    const bool is_rare = i % (count / 4) == 100;
    index.Add(fmt::format("d:{}", i),
              {{"f", fmt::format("sea shells word{}{}", i, is_rare ? " needle" : "")},
               {"t", fmt::format("all,own{},{}{}", i, i % 2 == 0 ? "even" : "odd",
                                 is_rare ? ",rare" : "")},
               {"n", std::to_string(is_rare ? -1 : i)},
               {"g", is_rare ? "9,9" : "1,1"},
               {"v", "ab"}});
  }
}

// Returns a clause that has the tag and 40 others, which no document has.
std::string LongList(std::string_view tag) {
  std::string list = fmt::format("@t:{{{}", tag);
  for (int i = 0; i < 40; ++i) list += fmt::format("|absent{}", i);
  return list + "}";
}

// The queries with words are ranked.
TEST(ClauseCostTest, TenTimesTheDocumentsCostLittleMoreBesideARareClause) {
  MemoryIndex small, large;
  Fill(small, kSmall);
  Fill(large, kLarge);
  const auto expect_equal_costs = [&](const std::string& text, std::uint64_t total) {
    SCOPED_TRACE(text);
    EXPECT_EQ(small.Search(text).value().total, total);
    EXPECT_EQ(large.Search(text).value().total, total);
    EXPECT_LE(large.memory.accesses, 2 * small.memory.accesses);
  };
  const std::vector<std::string> common = {"@t:{all}",
                                           "@t:{even|odd}",
                                           LongList("all"),
                                           "@t:{own*}",
                                           "shell",
                                           "\"sea shells\"",
                                           "wor*",
                                           "*ells",
                                           "%shels%",
                                           "w'w?rd*'",
                                           "(wor* | sea)",
                                           "@n:[-inf inf]",
                                           "@g:[1 1 5000 km]",
                                           "@v:[VECTOR_RANGE 9 $q]",
                                           "-@t:{absent}",
                                           "-*ish",
                                           "-ismissing(@t)",
                                           "~wor*"};
  const std::vector<std::string> rare = {"@t:{rare}",  LongList("rare"), "@t:{rar*}",
                                         "needle",     "need*",          "%nedle%",
                                         "@n:[-1 -1]", "@g:[9 9 5 km]"};
  for (const std::string& narrow : rare) {
    for (const std::string& wide : common) {
      expect_equal_costs(fmt::format("{} {}", wide, narrow), 4);
      expect_equal_costs(fmt::format("{} {}", narrow, wide), 4);
    }
    expect_equal_costs(narrow, 4);
    expect_equal_costs("@t:{even} @t:{odd} " + narrow, 0);
    expect_equal_costs(fmt::format("(@t:{{even}} @t:{{odd}}) ({} | absent)", narrow), 0);
    expect_equal_costs(fmt::format("(sea {})=>[KNN 2 @v $q]", narrow), 2);
  }
}

TEST(ClauseCostTest, AnEstimatedScoreIsNearTheExactOneAndDoesNotDependOnSlices) {
  MemoryIndex index;
  for (int i = 0; i < 8000; ++i) {
    index.Add(fmt::format("d:{}", i),
              {{"f", i % 3 == 0 ? "sea" : "sky"}, {"t", i == 3000 ? "rare" : "other"}});
  }
  // A third of the documents have the word, and all have the average length.
  const double exact = std::log(3.0);
  for (const char* text : {"sea @t:{rare}", "se* @t:{rare}", "*ea @t:{rare}"}) {
    SCOPED_TRACE(text);
    index.steps_per_slice = UINT64_MAX;
    const MemoryIndex::Answer whole = index.Search(text).value();
    ASSERT_EQ(whole.total, 1u);
    EXPECT_NEAR(whole.hits[0].second, exact, 0.25);
    index.steps_per_slice = 1;
    EXPECT_EQ(index.Search(text).value(), whole);
  }
}

TEST(ClauseCostTest, ALongListOfTagsPausesBetweenItsTags) {
  MemoryIndex index;
  Fill(index, kSmall);
  std::string text = "@t:{absent";
  for (int i = 0; i < kSmall; i += 2) text += fmt::format("|own{}", i);
  index.steps_per_slice = 10;
  EXPECT_EQ(index.Search(text + "}").value().total, kSmall / 2u);
  EXPECT_LT(index.most_accesses_in_slice, 30u);
}

TEST(DocumentCountTest, TheEstimateIsNearTheCountAfterFewReads) {
  constexpr DocumentId kLast = 1'000'000;
  const struct {
    const char* name;
    std::function<bool(DocumentId)> has_term;
    double error_max;  // as a factor
  } kCases[] = {
      {"all", [](DocumentId /*id*/) { return true; }, 1},
      {"few", [](DocumentId id) { return id % 1200 == 0; }, 1},
      {"scattered", [](DocumentId id) { return (id * id % 1'000'003) % 50 == 0; }, 1.2},
      {"early", [](DocumentId id) { return id < 1500; }, 2},
      {"late", [](DocumentId id) { return id > 900'000; }, 1.5},
      {"sparse, and then dense", [](DocumentId id) { return id % 300 == 0 || id > 500'000; }, 1.5},
      {"in bursts", [](DocumentId id) { return id / 2000 % 10 == 0; }, 3},
      {"around a long gap", [](DocumentId id) { return id < 1000 || id > 990'000; }, 1.5},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.name);
    double exact = 0;
    for (DocumentId id = 1; id <= kLast; ++id) exact += c.has_term(id) ? 1 : 0;
    DocumentCount count({.last_document = kLast});
    std::uint64_t reads = 0;
    for (DocumentId id = 1; id != kNoDocument; ++reads) {
      while (id <= kLast && !c.has_term(id)) ++id;
      id = count.Add(id <= kLast ? id : kNoDocument);
    }
    EXPECT_LE(count.documents(), exact * c.error_max);
    EXPECT_GE(count.documents(), exact / c.error_max);
    EXPECT_LT(reads, 2000u);
  }
}

}  // namespace
}  // namespace beachdb::search::cost_test
