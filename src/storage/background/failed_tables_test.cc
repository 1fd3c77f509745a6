#include "background/failed_tables.h"

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>

#include <gtest/gtest.h>

#include "format/file_names.h"

namespace beachdb::failed_tables_test {
namespace {

using Numbers = std::set<std::uint64_t>;
constexpr std::uint64_t kSecond = 1'000'000'000;

CompactionPlan PlanOf(std::initializer_list<std::uint64_t> numbers) {
  CompactionPlan plan;
  for (const std::uint64_t number : numbers) {
    plan.inputs.push_back(std::make_shared<const FileMetadata>(FileMetadata{.number = number}));
  }
  return plan;
}

FailedTables::Time At(std::uint64_t second) { return {.now_nanos = second * kSecond}; }

TEST(FailedTablesTest, AJobWithoutSpaceYieldsUntilAnotherHasSucceeded) {
  FailedTables failed;
  EXPECT_FALSE(failed.NoteFailure(PlanOf({1, 2}), Error(Code::kNoSpace, "full"), At(0)));
  EXPECT_EQ(failed.Yielding(), (Numbers{1, 2}));
  EXPECT_EQ(failed.SetAside(At(0)), Numbers{});
  failed.NoteSuccess(PlanOf({3}));
  EXPECT_EQ(failed.Yielding(), Numbers{});
  EXPECT_TRUE(failed.IsRetry(PlanOf({2, 4})));
  EXPECT_FALSE(failed.HasLastingFailure());
}

TEST(FailedTablesTest, OnlyTheCorruptTableIsSetAsideUntilAJobRemovesIt) {
  FailedTables failed;
  EXPECT_TRUE(failed.NoteFailure(PlanOf({1, 2}), Error(Code::kCorruption, TableName(2)), At(0)));
  EXPECT_EQ(failed.SetAside(At(0)), Numbers{2});
  EXPECT_EQ(failed.SetAside(At(1)), Numbers{});
  EXPECT_TRUE(failed.HasLastingFailure());
  failed.NoteSuccess(PlanOf({2}));
  EXPECT_TRUE(failed.empty());
}

TEST(FailedTablesTest, AnUnreadableTableIsRetriedEverLessOften) {
  FailedTables failed;
  const auto seconds_until_retry = [&](std::uint64_t second, std::uint64_t idle_seconds = 0) {
    const FailedTables::Time time{second * kSecond, idle_seconds * kSecond};
    failed.NoteFailure(PlanOf({1}), Error(Code::kIoError, TableName(1)), time);
    return failed.NanosUntilRetry(time).value_or(0) / kSecond;
  };
  EXPECT_EQ(seconds_until_retry(0), 0u);
  EXPECT_EQ(seconds_until_retry(1), 1u);
  EXPECT_EQ(seconds_until_retry(80), 10u);
  EXPECT_EQ(seconds_until_retry(8000), 60u);
  EXPECT_EQ(seconds_until_retry(8000, 4000), 500u);
}

}  // namespace
}  // namespace beachdb::failed_tables_test
