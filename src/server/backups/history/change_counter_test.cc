#include "history/change_counter.h"

#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace beachdb::history {
namespace {

Commit At(std::uint64_t time_ms) { return {1, time_ms, {time_ms}, true}; }

std::string TextOf(const std::vector<ChangeRow>& rows) {
  std::string text;
  for (const ChangeRow& row : rows)
    text += fmt::format("{}-{} {} {}; ", row.first_ms, row.last_ms, row.pattern, row.total());
  return text;
}

TEST(ChangeCounterTest, APrefixContinuesThatOfThePattern) {
  const ChangeQuery query{.filter = {.pattern = "v2:*"}};
  ChangeCounter counter(query, 1);
  for (const char* key : {"v2:user:a:b", "v2:user:1", "v2:job17", "v2:plain", "v2:", "v2:a*/b"})
    counter.Add(At(5), key, Effect::kChanged);
  counter.Add(At(6), "v2:z:1", Effect::kDeleted);
  EXPECT_EQ(TextOf(counter.Summary().prefixes),
            R"(6-6 v2:z:* 1; 5-5 v2:* 2; 5-5 v2:user:* 2; 5-5 v2:a\*/* 1; 5-5 v2:job* 1; )");
}

TEST(ChangeCounterTest, RowsAreSecondsUntilTheChangesSpanTwoMinutes) {
  const ChangeQuery query;
  ChangeCounter counter(query, 1);
  for (const std::uint64_t ms : {2100u, 1900u, 1100u}) counter.Add(At(ms), "k", Effect::kCreated);
  EXPECT_EQ(TextOf(counter.Summary().rows), "1100-1900 * 2; 2100-2100 * 1; ");
  counter.Add(At(130'000), "k", Effect::kCreated);
  EXPECT_EQ(TextOf(counter.Summary().rows), "1100-2100 * 3; 130000-130000 * 1; ");
}

TEST(ChangeCounterTest, TheLimitsKeepTheEarliestRowsCompleteAndLoseNoCount) {
  const ChangeQuery query{.rows_max = 2, .changes_max = 1};
  ChangeCounter counter(query, 1);
  for (const std::uint64_t ms : {4000u, 3000u, 2000u, 1000u, 3500u, 1500u})
    counter.Add(At(ms), "k", Effect::kCreated);
  for (std::size_t i = 0; i < 2 * kPrefixesMax; ++i) {
    counter.Add(At(9000), std::string(i / 50, 'a') + static_cast<char>('A' + i % 50) + ':',
                Effect::kCreated);
  }
  const ChangeSummary summary = counter.Summary();
  EXPECT_EQ(TextOf(summary.rows), "1000-1500 * 2; 2000-2000 * 1; ");
  EXPECT_EQ(summary.rows_continue_ms, 2999u);
  ASSERT_EQ(summary.changes.size(), 1u);
  EXPECT_EQ(summary.changes[0].time_ms, 1000u);
  EXPECT_EQ(summary.changes_continue_ms, 1499u);
  EXPECT_EQ(summary.prefixes.size(), kPrefixesMax);
  EXPECT_EQ(summary.prefixes[0].total(), kPrefixesMax + 7);
}

}  // namespace
}  // namespace beachdb::history
