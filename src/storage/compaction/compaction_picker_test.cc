#include "compaction/compaction_picker.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "compaction/compaction_test_util.h"
#include "manifest/version.h"

namespace beachdb::compaction_picker_test {
namespace {

struct FileSpec {
  std::uint64_t number;
  std::string smallest;
  std::string largest;
  std::uint64_t size = 10;
  std::uint64_t entries = 100;
  std::uint64_t tombstones = 0;
  Seqno largest_seqno = 0;
  std::uint64_t old_versions = 0;
};

FileRef MakeFile(const FileSpec& spec) {
  FileMetadata file;
  file.number = spec.number;
  file.size = spec.size;
  file.entries = spec.entries;
  file.tombstones = spec.tombstones;
  file.distinct_keys = spec.entries - spec.old_versions;
  file.smallest = spec.smallest;
  file.largest = spec.largest;
  file.largest_seqno = spec.largest_seqno;
  return std::make_shared<const FileMetadata>(file);
}

Version MakeVersion(const std::map<int, std::vector<FileSpec>>& levels) {
  Version version;
  for (const auto& [level, specs] : levels) {
    for (const FileSpec& spec : specs) {
      version.levels[static_cast<std::size_t>(level)].push_back(MakeFile(spec));
    }
  }
  return version;
}

std::vector<std::uint64_t> Numbers(const std::vector<FileRef>& files) {
  std::vector<std::uint64_t> numbers;
  for (const FileRef& file : files) numbers.push_back(file->number);
  return numbers;
}
using List = std::vector<std::uint64_t>;

TEST(CompactionPickerTest, NothingIsDueInAQuietTree) {
  CompactionPicker picker(test::SmallLimits());
  EXPECT_FALSE(picker.Pick({}, {}).has_value());
  const Version version = MakeVersion({{0, {{3, "a", "z"}}}, {6, {{1, "a", "m"}, {2, "n", "z"}}}});
  EXPECT_FALSE(picker.Pick(version, {}).has_value());
}

TEST(CompactionPickerTest, OutOfLevel0GoTheRunsThatOverlapTheOldest) {
  CompactionPicker picker(test::SmallLimits());
  const Version version =
      MakeVersion({{0, {{5, "x", "z"}, {4, "c", "f"}, {3, "p", "q"}, {2, "e", "h"}, {1, "a", "c"}}},
                   {6, {{10, "a", "b"}, {11, "g", "k"}, {12, "l", "z"}}}});
  const auto plan = picker.Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->input_level, 0);
  EXPECT_EQ(plan->output_level, 6);
  EXPECT_EQ(Numbers(plan->inputs), (List{4, 2, 1})) << "2 overlaps 1 only through 4";
  EXPECT_EQ(Numbers(plan->overlapping), (List{10, 11}));
  EXPECT_TRUE(plan->bottommost);
  EXPECT_EQ(plan->work, PlanWork::kMerge);
  EXPECT_STREQ(plan->reason, "level 0 runs");
}

TEST(CompactionPickerTest, ReadsMayAskForLevel0WhenNothingElseIsDue) {
  CompactionPicker picker(test::SmallLimits());
  const Version quiet = MakeVersion({{0, {{3, "a", "z"}}}, {6, {{1, "a", "m"}, {2, "n", "z"}}}});
  const auto plan = picker.Pick(quiet, {}, 0, ReadsAsk::kNoRuns);
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{3}));
  EXPECT_EQ(Numbers(plan->overlapping), (List{1, 2}));
  EXPECT_STREQ(plan->reason, "reads");
  EXPECT_FALSE(picker.Pick(quiet, {2}, 0, ReadsAsk::kNoRuns).has_value())
      << "it would need a busy file";
  EXPECT_FALSE(
      picker.Pick(MakeVersion({{6, {{1, "a", "m"}}}}), {}, 0, ReadsAsk::kNoRuns).has_value());
}

TEST(CompactionPickerTest, ReadsMayAskForSmallRunsToBecomeOne) {
  CompactionPicker picker(test::SmallLimits());
  const FileSpec base{1, "a", "z", 100};
  const auto joined = [&](const std::vector<FileSpec>& runs, const std::set<std::uint64_t>& busy) {
    const Version version = MakeVersion({{0, runs}, {6, {base}}});
    const auto plan = picker.Pick(version, busy, 0, ReadsAsk::kFewerRuns);
    if (!plan.has_value()) return List{};
    EXPECT_EQ(plan->output_level, 0);
    EXPECT_TRUE(plan->overlapping.empty());
    EXPECT_EQ(plan->work, PlanWork::kMerge);
    EXPECT_STREQ(plan->reason, "reads");
    return Numbers(plan->inputs);
  };
  EXPECT_EQ(joined({{4, "a", "z", 3}, {3, "a", "z", 5}, {2, "a", "z", 2}}, {}), (List{4, 3, 2}));
  EXPECT_EQ(joined({{4, "a", "z", 9}, {3, "a", "z", 5}, {2, "a", "z", 2}}, {}), (List{3, 2}))
      << "a table holds 10 bytes";
  EXPECT_EQ(joined({{4, "a", "z", 2}, {3, "a", "z", 9}, {2, "a", "z", 2}}, {}), List{})
      << "between them lies what is older than one and newer than the other";
  EXPECT_EQ(joined({{4, "a", "z", 2}}, {}), List{});
  EXPECT_EQ(joined({{4, "a", "z", 2}, {3, "a", "z", 2}}, {3}), List{});
  const Version low = MakeVersion({{0, {{4, "a", "z", 2}, {3, "a", "z", 2}}}, {6, {{1, "a"}}}});
  EXPECT_TRUE(SmallRuns(low, test::SmallLimits()).empty())
      << "merged with all below they cost no more";
}

TEST(CompactionPickerTest, ABacklogOfLevel0IsTakenFromItsOldEnd) {
  CompactionPicker picker(test::SmallLimits());
  std::vector<FileSpec> runs;
  for (std::uint64_t number = 30; number > 0; --number) runs.push_back({number, "a", "z"});
  const auto plan = picker.Pick(MakeVersion({{0, runs}}), {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->inputs.size(), 16u) << "four base sizes of 40 bytes";
  EXPECT_EQ(plan->inputs.back()->number, 1u);
}

TEST(CompactionPickerTest, ALoneRunOfLevel0MovesIfItIsStoredAsItWouldBeBelow) {
  const Version version = MakeVersion(
      {{0, {{4, "m", "n"}, {3, "k", "l"}, {2, "i", "j"}, {1, "g", "h"}}}, {6, {{10, "a", "f"}}}});
  CompactionLimits limits = test::SmallLimits();
  auto plan = CompactionPicker(limits).Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{1}));
  EXPECT_EQ(plan->work, PlanWork::kMove);

  limits.move_level0 = false;
  plan = CompactionPicker(limits).Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->work, PlanWork::kMerge);

  limits = test::SmallLimits();
  limits.move_to_bottom = false;
  plan = CompactionPicker(limits).Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->work, PlanWork::kMerge);
}

TEST(CompactionPickerTest, AFileOverTooMuchOfTheLevelBelowTheNextDoesNotMove) {
  std::vector<FileSpec> bottom;
  for (std::uint64_t i = 0; i < 30; ++i) {
    const std::string key(1, static_cast<char>('A' + i));
    bottom.push_back({100 + i, key, key, 20});
  }
  const auto plan_for = [&](const char* largest) {
    CompactionLimits limits = test::SmallLimits();
    limits.base_size = 10;
    return CompactionPicker(limits).Pick(MakeVersion({{4, {{1, "A", largest, 15}}}, {6, bottom}}),
                                         {});
  };
  ASSERT_TRUE(plan_for("E").has_value());
  EXPECT_EQ(plan_for("E")->work, PlanWork::kMove) << "100 bytes: ten tables";
  EXPECT_EQ(plan_for("E")->grandparents.size(), 5u);
  EXPECT_EQ(plan_for("F")->work, PlanWork::kMerge);
}

TEST(CompactionPickerTest, OutOfADeeperLevelGoesTheFileWithTheLeastBelowIt) {
  CompactionPicker picker(test::SmallLimits());
  const Version version = MakeVersion(
      {{5, {{1, "a", "d", 30}, {2, "e", "h", 30}, {3, "i", "l", 30}}},
       {6, {{10, "a", "b", 60}, {11, "c", "d", 60}, {12, "e", "h", 50}, {13, "i", "l", 70}}}});
  const auto plan = picker.Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{2}));
  EXPECT_EQ(Numbers(plan->overlapping), (List{12}));
  EXPECT_STREQ(plan->reason, "level size");
}

TEST(CompactionPickerTest, NeighboursThatShareAFileBelowGoTogether) {
  CompactionLimits limits = test::SmallLimits();
  limits.table_size = 1000;
  CompactionPicker picker(limits);
  const Version version = MakeVersion(
      {{5, {{1, "a", "c", 100}, {2, "d", "f", 100}, {3, "h", "i", 100}, {4, "x", "y", 100}}},
       {6, {{10, "b", "e", 50}, {11, "h", "i", 51}, {12, "x", "z", 100}}}});
  const auto plan = picker.Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{1, 2}))
      << "3 shares nothing with 2: another job may put a file between them";
}

TEST(CompactionPickerTest, OneJobAtATimeTakesRunsOutOfLevel0) {
  CompactionPicker picker(test::SmallLimits());
  const Version version =
      MakeVersion({{0, {{4, "m", "n"}, {3, "a", "b"}, {2, "c", "d"}, {1, "x", "z"}}}});
  const std::string_view from = "m";
  EXPECT_FALSE(picker.PickRange(version, {0, &from, &from}, {}).busy);
  EXPECT_TRUE(picker.PickRange(version, {0, &from, &from}, {1, 3}).busy);
  EXPECT_TRUE(picker.Pick(version, {}).has_value());
  EXPECT_FALSE(picker.Pick(version, {3}).has_value());
}

TEST(CompactionPickerTest, EveryFileOfALevelGetsItsTurnHoweverMuchLiesBelowIt) {
  CompactionPicker picker(test::SmallLimits());
  std::vector<FileSpec> level;
  std::vector<FileSpec> bottom;
  for (std::uint64_t i = 0; i < 10; ++i) {
    const std::string key(1, static_cast<char>('a' + i));
    level.push_back({i + 1, key, key, 100});
    bottom.push_back({100 + i, key, key, 100 * (i + 1)});
  }
  const Version version = MakeVersion({{5, level}, {6, bottom}});
  std::set<std::uint64_t> picked;
  for (int i = 0; i < 8 * 10; ++i) picked.insert(picker.Pick(version, {})->inputs[0]->number);
  EXPECT_EQ(picked.size(), level.size());
}

TEST(CompactionPickerTest, WhileLevel0WaitsForTheBaseLevelNothingElseTakesFilesOfIt) {
  // Levels 0 and 5 are both due. Level 0 needs all files of level 5, and one of them is busy.
  const Version version = MakeVersion(
      {{0, {{4, "a", "z", 40}, {3, "a", "z", 40}, {2, "a", "z", 40}, {1, "a", "z", 40}}},
       {5, {{10, "a", "h", 40}, {11, "i", "p", 40}, {12, "q", "z", 40}}},
       {6, {{20, "a", "m", 100}, {21, "n", "z", 100}}}});
  CompactionPicker picker(test::SmallLimits());
  EXPECT_FALSE(picker.Pick(version, {11, 20}).has_value());
  const auto plan = picker.Pick(version, {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->input_level, 0);
}

TEST(CompactionPickerTest, FilesOfMostlyTombstonesAreDueWhereverTheyAre) {
  CompactionPicker picker(test::SmallLimits());
  const FileSpec dead = {1, "a", "c", 10, 10'000, 6'000, 500};
  auto plan = picker.Pick(MakeVersion({{4, {dead}}, {6, {{9, "a", "z", 300}}}}), {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->output_level, 5);

  // The file overlaps nothing below, so it could be moved, but only a rewrite drops its tombstones.
  plan = picker.Pick(MakeVersion({{4, {dead}}, {6, {{9, "x", "z", 300}}}}), {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_TRUE(plan->bottommost);
  EXPECT_EQ(plan->work, PlanWork::kMerge);

  // In the bottom level, the file is rewritten only if no snapshot needs its entries.
  const Version bottom = MakeVersion({{6, {dead}}});
  EXPECT_FALSE(picker.Pick(bottom, {}).has_value()) << "not known";
  EXPECT_FALSE(picker.Pick(bottom, {}, 499).has_value()) << "a snapshot sees some";
  plan = picker.Pick(bottom, {}, 500);
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->input_level, 6);
  EXPECT_EQ(plan->output_level, 6);
  EXPECT_TRUE(plan->overlapping.empty());
  EXPECT_EQ(plan->work, PlanWork::kMerge);
  EXPECT_STREQ(plan->reason, "tombstones");
}

TEST(CompactionPickerTest, TablesOfNothingButTombstonesGoOnceTheyWouldHurtAScan) {
  CompactionPicker picker(test::SmallLimits());
  const auto picked = [&](std::uint64_t deletes) {
    const FileSpec run = {2, "a", "c", 10, deletes, deletes};
    return picker.Pick(MakeVersion({{0, {run}}, {6, {{1, "x", "z"}}}}), {});
  };
  EXPECT_FALSE(picked(1).has_value()) << "a database that nobody writes to stays as it is";
  const auto plan = picked(3000);
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->work, PlanWork::kDrop);
  EXPECT_EQ(Numbers(plan->inputs), List{2});
}

TEST(CompactionPickerTest, Level0GoesOnceItDeletesAsMuchAsItLeaves) {
  CompactionPicker picker(test::SmallLimits());
  const auto picked = [&](std::uint64_t puts, std::uint64_t deletes, std::uint64_t below) {
    const FileSpec run = {2, "a", "z", 10, puts + deletes, deletes};
    return picker.Pick(MakeVersion({{0, {run}}, {6, {{1, "a", "z", 30, below}}}}), {});
  };
  // The compaction reads 12,000 entries and keeps 6,000, which is exactly the threshold.
  const auto plan = picked(0, 3000, 9000);
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->input_level, 0);
  EXPECT_EQ(Numbers(plan->overlapping), (List{1}));
  EXPECT_STREQ(plan->reason, "tombstones");
  EXPECT_FALSE(picked(0, 3000, 9001).has_value());
  EXPECT_FALSE(picked(1, 3000, 9000).has_value());
  EXPECT_FALSE(picked(0, 2000, 0).has_value()) << "too few to hurt";
}

TEST(CompactionPickerTest, RunsThatDeleteMostOfTheirOwnRangeGoWhateverLiesBesideIt) {
  CompactionPicker picker(test::SmallLimits());
  const auto plan =
      picker.Pick(MakeVersion({{0, {{4, "a", "c", 10, 3000, 3000}, {3, "x", "y"}}},
                               {6, {{1, "a", "d", 10, 4000}, {2, "e", "z", 30, 100'000}}}}),
                  {});
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{4}));
  EXPECT_EQ(Numbers(plan->overlapping), (List{1}));
}

TEST(CompactionPickerTest, FilesOfMostlyOldVersionsAreRewrittenOnceNoSnapshotNeedsThem) {
  CompactionPicker picker(test::SmallLimits());
  const FileSpec file = {1, "a", "c", 10, 10'000, 0, 500, 6'000};
  const Version version = MakeVersion({{6, {file}}});
  EXPECT_FALSE(picker.Pick(version, {}, 499).has_value()) << "a snapshot may see some";
  auto plan = picker.Pick(version, {}, 500);
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->output_level, 6);
  EXPECT_STREQ(plan->reason, "old versions");

  plan = picker.PickRange(MakeVersion({{4, {file}}, {6, {{9, "x", "z"}}}}), {4}, {}, 500).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(plan->work, PlanWork::kMerge) << "a move would drop nothing";
  const FileSpec few = {1, "a", "c", 10, 10'000, 0, 500, 4'000};
  EXPECT_FALSE(picker.Pick(MakeVersion({{6, {few}}}), {}, 500).has_value());
}

TEST(CompactionPickerTest, AManualCompactionRewritesTheDeepestLevelWhereSomethingIsDead) {
  CompactionPicker picker(test::SmallLimits());
  const Version version = MakeVersion({{6,
                                        {{1, "a", "b", 10, 100, 0, 400},
                                         {2, "c", "d", 10, 100, 0, 500, 1},
                                         {3, "e", "f", 10, 100, 1, 600}}}});
  EXPECT_FALSE(picker.PickRange(version, {6}, {}, 499).plan.has_value());
  auto plan = picker.PickRange(version, {6}, {}, 500).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{2}));
  EXPECT_EQ(plan->output_level, 6);
  const std::string_view behind = "dd";
  plan = picker.PickRange(version, {6, &behind}, {}, 600).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{3}));
}

TEST(CompactionPickerTest, AManualCompactionGoesDownToTheNextLevelThatHoldsData) {
  CompactionPicker picker(test::SmallLimits());
  const Version version = MakeVersion({{0, {{2, "c", "d"}, {1, "a", "b"}}},
                                       {2, {{5, "a", "b"}, {6, "x", "y"}}},
                                       {6, {{9, "a", "z", 30}}}});
  const std::string_view from = "d";
  const std::string_view to = "w";
  auto plan = picker.PickRange(version, {0, &from, &to}, {}).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{2}));
  EXPECT_EQ(plan->output_level, 2);
  EXPECT_FALSE(picker.PickRange(version, {2, &from, &to}, {}).plan.has_value());
  plan = picker.PickRange(version, {2, &from}, {}).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{6}));
  EXPECT_EQ(plan->output_level, 6);
  EXPECT_FALSE(picker.PickRange(version, {6}, {}).plan.has_value());
}

TEST(CompactionPickerTest, AManualCompactionTellsBusyFromNothingToDo) {
  CompactionPicker picker(test::SmallLimits());
  const Version version = MakeVersion(
      {{0, {{3, "c", "d", 10, 100, 0, 30}, {2, "a", "b", 10, 100, 0, 20}}}, {6, {{9, "a", "z"}}}});
  for (const int level : {0, 6}) {
    SCOPED_TRACE(level);
    const std::string_view beyond = "zz";
    const RangeStep nothing = picker.PickRange(version, {level, &beyond}, {2, 3, 9}, 30);
    EXPECT_FALSE(nothing.plan.has_value());
    EXPECT_FALSE(nothing.busy) << "whatever runs elsewhere";
  }
  EXPECT_FALSE(picker.PickRange(version, {0}, {}).busy);
  for (const std::uint64_t number : {2, 3, 9}) {
    const RangeStep step = picker.PickRange(version, {0}, {number});
    EXPECT_TRUE(step.busy) << number;
    EXPECT_TRUE(step.plan.has_value()) << "what is waited for";
  }
}

TEST(CompactionPickerTest, AManualCompactionLeavesRunsOfLevel0ThatCameLater) {
  CompactionPicker picker(test::SmallLimits());
  Version version = MakeVersion({{0, {{3, "c", "d"}, {2, "a", "b"}}}});
  FileMetadata later = *version.levels[0][0];
  later.smallest_seqno = later.largest_seqno = 31;
  version.levels[0][0] = std::make_shared<const FileMetadata>(later);
  const auto plan = picker.PickRange(version, {.level = 0, .newest = 30}, {}).plan;
  ASSERT_TRUE(plan.has_value());
  EXPECT_EQ(Numbers(plan->inputs), (List{2}));
  const std::string_view from = "c";
  EXPECT_FALSE(picker.PickRange(version, {0, &from, nullptr, 30}, {}).plan.has_value());
  EXPECT_TRUE(picker.PickRange(version, {0, &from, nullptr, 31}, {}).plan.has_value());
}

}  // namespace
}  // namespace beachdb::compaction_picker_test
