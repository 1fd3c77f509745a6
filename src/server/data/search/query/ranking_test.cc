// Tests what queries read, and that their slices do not change their results. tests/server/search
// compares the results with a model.
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "search/query/query_test_util.h"

namespace beachdb::search::ranking_test {
namespace {

// Five documents, which are spread evenly, have the tag "rare".
void Fill(MemoryIndex& index, int count) {
  for (int i = 0; i < count; ++i) {
    index.Add(fmt::format("d:{}", i),
              {{"f", fmt::format("shells w{} sea w{}", i % 7, i % 5)},
               {"t", i % (count / 5) == 0 ? "all,rare" : "all"},
               {"n", std::to_string(i)},
               {"g", fmt::format("{},0", i % 10)},
               {"v", {static_cast<char>(i * 7 % 251), static_cast<char>(i * 13 % 241)}}});
  }
}

TEST(QueryCostTest, ANarrowQueryReadsNoMoreInALargerIndex) {
  MemoryIndex small;
  MemoryIndex large;
  Fill(small, 500);
  Fill(large, 2000);
  for (const char* text : {"@t:{all} @t:{rare}", "@t:{rare} @n:[0 inf]", "@t:{all} @n:[7 9]",
                           "sea @t:{rare} -@g:[50 0 1 m]", "@t:{rare}=>[KNN 2 @v $q]"}) {
    const std::uint64_t total = small.Search(text, "n")->total;
    EXPECT_GT(total, 0u) << text;
    EXPECT_EQ(large.Search(text, "n")->total, total) << text;
    EXPECT_LE(large.memory.accesses, small.memory.accesses + 5) << text;
    EXPECT_LT(large.memory.accesses, 150u) << text;
  }
}

TEST(QueryCostTest, AQueryReadsLittleBeyondItsOwnPostings) {
  constexpr std::uint64_t kCount = 1000;
  MemoryIndex index;
  Fill(index, kCount);
  const struct {
    const char* text;
    std::uint64_t total, accesses_max, scans_max;
  } kCases[] = {
      {"*", kCount, 40, 2},
      {"@t:{rare}", 5, 10, 2},
      {"@t:{all}", kCount, kCount + 20, 8},
      {"@n:[100 199]", 100, 110, 2},
      {"@t:{*are}", 5, 40, 3},
      {"*=>[KNN 10 @v $q]", 10, kCount + 60, 2},
  };
  for (const auto& c : kCases) {
    EXPECT_EQ(index.Search(c.text)->total, c.total) << c.text;
    EXPECT_LE(index.memory.accesses, c.accesses_max) << c.text;
    EXPECT_LE(index.memory.scans, c.scans_max) << c.text;
  }
}

TEST(QuerySlicesTest, AQueryThatPausesAtEveryStepHasTheSameResult) {
  MemoryIndex index;
  Fill(index, 200);
  for (const char* text :
       {"shell w1 ~w2", "\"sea w3\" | w*", "-@t:{rare} @n:[20 150]", "@t:{*l} @n:[(3 190]",
        "@g:[3 0 200 km]", "*=>[KNN 15 @v $q]", "(w1|w2)=>[KNN 15 @v $q]",
        "@v:[VECTOR_RANGE 9000 $q]=>{$yield_distance_as: d}"}) {
    for (const char* sort_by : {"", "f"}) {
      index.steps_per_slice = UINT64_MAX;
      const MemoryIndex::Answer whole = index.Search(text, sort_by).value();
      EXPECT_GT(whole.total, 10u) << text;
      index.steps_per_slice = 1;
      EXPECT_EQ(index.Search(text, sort_by).value(), whole) << text;
      EXPECT_GT(index.slices, 50u) << text;
    }
  }
}

TEST(QuerySlicesTest, ManyListsDoNotFillTheirBuffersAfterTheSliceIsOver) {
  constexpr std::uint64_t kLists = 20;
  MemoryIndex index;
  Fill(index, 200);
  std::string text;
  for (std::uint64_t i = 0; i < kLists; ++i) text += "@t:{all} ";
  index.steps_per_slice = 1;
  EXPECT_EQ(index.Search(text)->total, 200u);
  EXPECT_LT(index.most_accesses_in_slice, 5 * kLists);
}

TEST(QuerySlicesTest, AMatchThatCannotBeLoadedFailsTheQuery) {
  MemoryIndex index;
  Fill(index, 5);
  index.memory.all.erase("d:3");
  const Result<MemoryIndex::Answer> answer = index.Search("*=>[KNN 5 @v $q]");
  ASSERT_FALSE(answer.ok());
  EXPECT_TRUE(answer.error().message().starts_with("TRYAGAIN"));
}

}  // namespace
}  // namespace beachdb::search::ranking_test
