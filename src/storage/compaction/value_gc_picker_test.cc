#include "compaction/value_gc_picker.h"

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace beachdb::value_gc_picker_test {
namespace {

constexpr std::uint64_t kValueBytes = 1000;
// A table is tiny if it has fewer than ten live values.
constexpr ValueGcRules kRules{.table_size = 160 * kValueBytes};

struct Counts {
  std::uint64_t live = 0;
  std::uint64_t dead = 0;
  std::uint64_t compression_ratio = 1;
};

// Adds a value table. The tables get the numbers 1, 2, 3 and the only keys "a", "b", "c".
void Add(Version& version, Counts counts) {
  const std::uint64_t number = version.values.size() + 1;
  const std::string key(1, static_cast<char>('a' + number - 1));
  const std::uint64_t total = counts.live + counts.dead;
  FileMetadata file{.number = number,
                    .size = total * kValueBytes / counts.compression_ratio,
                    .smallest = key,
                    .largest = key};
  version.values.push_back({.file = std::make_shared<const FileMetadata>(file),
                            .first_origin = number,
                            .last_origin = number,
                            .total = {total, total * kValueBytes},
                            .dead = {counts.dead, counts.dead * kValueBytes}});
}

Version VersionOf(std::initializer_list<Counts> tables) {
  Version version;
  for (const Counts counts : tables) Add(version, counts);
  return version;
}

Version TinyTables(int count) {
  Version version;
  for (; count > 0; --count) Add(version, {1, 0});
  return version;
}

// Returns a text such as "dead values: 2 3".
std::string TextOf(const std::optional<CompactionPlan>& plan) {
  if (!plan) return "nothing";
  std::string text = std::string(plan->reason) + ':';
  for (const FileRef& file : plan->inputs) text += ' ' + std::to_string(file->number);
  return text;
}

std::string Pick(const Version& version, const ValueGcRules& rules = kRules,
                 const std::set<std::uint64_t>& busy = {}) {
  return TextOf(PickValueGc(version, busy, rules));
}

ValueGcRules With(Tolerance tolerance) {
  return {.table_size = kRules.table_size, .tolerance = tolerance};
}

TEST(ValueGcPickerTest, TablesWithoutLiveValuesGoFirstAndTogether) {
  const Version version = VersionOf({{0, 1}, {10, 150}, {0, 2}});
  EXPECT_EQ(Pick(version), "no live values: 1 3");
  EXPECT_EQ(Pick(version, kRules, {1}), "no live values: 3");
  EXPECT_EQ(Pick(version, kRules, {1, 3}), "dead values: 2");
}

TEST(ValueGcPickerTest, AThirdIsToleratedButTwoSeventhsInAPauseAndASixteenthAtRest) {
  EXPECT_EQ(Pick(VersionOf({{100, 100}, {100, 0}})), "nothing");
  EXPECT_EQ(Pick(VersionOf({{99, 101}, {100, 0}})), "dead values: 1");
  EXPECT_EQ(Pick(VersionOf({{100, 100}, {150, 0}}), With(Tolerance::kTwoSevenths)), "nothing");
  EXPECT_EQ(Pick(VersionOf({{100, 100}, {149, 0}}), With(Tolerance::kTwoSevenths)),
            "dead values: 1");
  EXPECT_EQ(Pick(VersionOf({{100, 100}, {1400, 0}}), With(Tolerance::kSixteenth)), "nothing");
  EXPECT_EQ(Pick(VersionOf({{100, 100}, {1399, 0}}), With(Tolerance::kSixteenth)),
            "dead values: 1");
}

TEST(ValueGcPickerTest, AtRestAndOnAFullDiskDeadBytesCountAsIncompressible) {
  const Version version = VersionOf({{9900, 100, /*compression_ratio=*/10}});
  EXPECT_EQ(Pick(version), "nothing");
  EXPECT_EQ(Pick(version, With(Tolerance::kTwoSevenths)), "nothing");
  EXPECT_EQ(Pick(version, With(Tolerance::kSixteenth)), "dead values: 1");
  EXPECT_EQ(Pick(version, With(Tolerance::kLacksSpace)), "dead values: 1");
}

TEST(ValueGcPickerTest, AFewDeadBytesAreNotWorthACollection) {
  EXPECT_EQ(Pick(VersionOf({{1, 79}})), "nothing");
  EXPECT_EQ(Pick(VersionOf({{1, 80}})), "dead values: 1");
}

TEST(ValueGcPickerTest, TheDeadestTableTakesItsCheapNeighboursUpToATablesSize) {
  const Version version = VersionOf({{90, 10}, {5, 0}, {10, 150}, {80, 80}, {71, 89}});
  EXPECT_EQ(Pick(version), "dead values: 2 3 4");
  EXPECT_EQ(Pick(version, kRules, {2, 4}), "dead values: 3");
  EXPECT_EQ(Pick(version, kRules, {3}), "dead values: 4 5");
}

TEST(ValueGcPickerTest, WithoutWritesSimilarNeighboursAreIncludedBelowHalfDead) {
  const Version version = VersionOf({{58, 42}, {56, 44}, {52, 48}, {50, 41}});
  EXPECT_EQ(Pick(version), "dead values: 3");
  ValueGcRules rules{.table_size = 2 * kRules.table_size};
  for (const Tolerance tolerance : {Tolerance::kTwoSevenths, Tolerance::kSixteenth}) {
    rules.tolerance = tolerance;
    EXPECT_EQ(Pick(version, rules), "dead values: 2 3 4");
    EXPECT_EQ(Pick(VersionOf({{51, 49}, {10, 90}, {50, 50}}), rules), "dead values: 2 3");
  }
}

TEST(ValueGcPickerTest, OnAFullDiskTheTableWithTheFewestLiveBytesGoesAlone) {
  const Version version = VersionOf({{20, 140}, {5, 5}, {1, 0}});
  EXPECT_EQ(Pick(version, With(Tolerance::kLacksSpace)), "dead values: 2");
  EXPECT_EQ(Pick(TinyTables(8), With(Tolerance::kLacksSpace)), "nothing");
}

TEST(ValueGcPickerTest, EightTinyNeighboursAreJoinedButNeverMoreThan32) {
  EXPECT_EQ(Pick(TinyTables(7)), "nothing");
  EXPECT_EQ(Pick(TinyTables(8)), "tiny value tables: 1 2 3 4 5 6 7 8");
  EXPECT_EQ(Pick(TinyTables(10), kRules, {2}), "tiny value tables: 3 4 5 6 7 8 9 10");
  EXPECT_EQ(PickValueGc(TinyTables(40), {}, kRules)->inputs.size(), 32u);
}

TEST(ValueGcPickerTest, TablesAboveTheSettledOriginAreNotJoined) {
  ValueGcRules rules = kRules;
  rules.settled_origin = 2;
  EXPECT_EQ(Pick(VersionOf({{10, 150}, {10, 90}, {10, 90}}), rules), "dead values: 1 2");
  EXPECT_EQ(Pick(VersionOf({{10, 90}, {10, 90}, {10, 150}}), rules), "dead values: 3");
  EXPECT_EQ(Pick(TinyTables(9), rules), "nothing");
}

TEST(ValueGcPickerTest, AManualCompactionTakesDeadValuesAndOtherCompressionsInItsRange) {
  const Version version = VersionOf({{9, 0}, {9, 1}, {9, 1}});
  const auto pick = [&](const ValueGcRange& range) {
    return TextOf(PickValueGcInRange(version, {}, range).plan);
  };
  const std::string_view a = "a";
  const std::string_view c = "c";
  EXPECT_EQ(pick({}), "manual: 2");
  EXPECT_EQ(pick({.from = &c}), "manual: 3");
  EXPECT_EQ(pick({.to = &a}), "nothing");
  EXPECT_EQ(pick({.first_origin = 3}), "manual: 3");
  EXPECT_EQ(pick({.last_origin = 1}), "nothing");
  EXPECT_EQ(pick({.compression = Compression::kZstd}), "manual: 1");
  EXPECT_TRUE(PickValueGcInRange(version, {2}, {}).busy);
}

TEST(ValueGcPickerTest, OnlyDeadBytesBeyondAThirdAreDebt) {
  EXPECT_EQ(ValueGcDebt(VersionOf({{100, 50}})), 0u);
  EXPECT_EQ(ValueGcDebt(VersionOf({{100, 70}})), 20 * kValueBytes);
  EXPECT_EQ(ValueGcDebt(VersionOf({{0, 70}})), 0u);
}

}  // namespace
}  // namespace beachdb::value_gc_picker_test
