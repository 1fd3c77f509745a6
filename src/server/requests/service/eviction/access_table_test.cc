#include "service/eviction/access_table.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::service {
namespace {

class AccessTableTest : public testing::Test, public Clock {
 public:
  std::uint64_t MonotonicNanos() override { return now; }
  std::uint64_t WallMicros() override { return 0; }
  void SleepNanos(std::uint64_t nanos) override { now += nanos; }

 protected:
  static constexpr int kCells = 1024;

  void Read(const std::string& key, int times = 1) {
    for (int i = 0; i < times; ++i)
      table.Note(AccessTable::HashOf(key), AccessTable::Use::kRead, now, i);
  }
  std::uint64_t Rank(const std::string& key) const {
    return table.RankOf(AccessTable::HashOf(key), now);
  }
  int Frequency(const std::string& key) const {
    return table.FrequencyOf(AccessTable::HashOf(key), now);
  }

  std::uint64_t now = 0;
  const RelaxedAtomic memory = std::uint64_t{kCells} * 8 * 16;
  const Logger logger{nullptr};
  AccessTable table{*this, memory, logger};
};

TEST_F(AccessTableTest, AnIdleKeyNeverLooksRecentAgain) {
  table.Configure(AccessOrder::kLastUse, 1);
  Read("old");
  for (int bits = 0; bits < 36; ++bits) {
    now = AccessTable::kTickNanos << bits;
    Read("new");
    EXPECT_LT(Rank("old"), Rank("new"));
    EXPECT_EQ(table.IdleNanos("old", now), now);
  }
}

TEST_F(AccessTableTest, ACrowdedTableKeepsRecentKeysAndNeverOverstatesAnIdleTime) {
  constexpr int kKeys = 20 * kCells;
  table.Configure(AccessOrder::kLastUse, 1);
  for (int i = 0; i < kKeys; ++i, now += kSecond) Read(std::to_string(i));
  for (int age = 1; age <= kKeys; ++age) {
    const std::uint64_t idle = table.IdleNanos(std::to_string(kKeys - age), now);
    ASSERT_LE(idle, age * kSecond);
    ASSERT_TRUE(age > kCells / 8 || idle == age * kSecond) << age;
  }
}

TEST_F(AccessTableTest, AFrequentKeyOutlastsAFloodButNotALongRest) {
  table.Configure(AccessOrder::kFrequency, 1);
  Read("hot", 1000);
  const int frequency = Frequency("hot");
  EXPECT_NEAR(frequency, 19, 6);
  now += kSecond;
  for (int i = 0; i < 20 * kCells; ++i) Read(std::to_string(i));
  now += 180 * kSecond;
  Read("once");
  EXPECT_EQ(Frequency("hot"), frequency - 3);
  EXPECT_GT(Rank("hot"), Rank("once"));
  now += 3600 * kSecond;
  EXPECT_EQ(Frequency("hot"), 0);
  EXPECT_LT(Rank("hot"), Rank("once"));
}

TEST_F(AccessTableTest, OnlyAnAssignmentMakesAKeyColder) {
  table.Configure(AccessOrder::kFrequency, 1);
  Read("a");
  const std::uint64_t rank = Rank("a");
  AccessTable::Warmth cold{.hash = AccessTable::HashOf("a"), .idle_ticks = UINT32_MAX};
  table.Merge(cold, now);
  EXPECT_EQ(Rank("a"), rank);
  cold.is_assigned = true;
  table.Merge(cold, now);
  EXPECT_LT(Rank("a"), rank);
}

TEST_F(AccessTableTest, AMergeKeepsTheLaterUseAndTheHigherFrequencyInEitherOrder) {
  table.Configure(AccessOrder::kFrequency, 1);
  now = 30 * kSecond;
  for (const std::string key : {"recent first", "frequent first"}) {
    const std::uint64_t hash = AccessTable::HashOf(key);
    const AccessTable::Warmth recent{.hash = hash, .idle_ticks = 100, .frequency = 7};
    const AccessTable::Warmth frequent{.hash = hash, .idle_ticks = 900, .frequency = 50};
    table.Merge(key == "recent first" ? recent : frequent, now);
    table.Merge(key == "recent first" ? frequent : recent, now);
    EXPECT_EQ(Frequency(key), 50) << key;
    EXPECT_EQ(table.IdleNanos(key, now), 100 * AccessTable::kTickNanos) << key;
  }
}

TEST_F(AccessTableTest, TheHighestFrequencyDoesNotWrapAround) {
  table.Configure(AccessOrder::kFrequency, 1);
  table.Merge({.hash = AccessTable::HashOf("a"), .frequency = 254}, now);
  Read("a", 50'000);
  EXPECT_EQ(Frequency("a"), 255);
}

TEST_F(AccessTableTest, AHotKeyIsReportedOncePerTick) {
  table.Configure(AccessOrder::kLastUse, 1);
  int reports = 0;
  for (; now < 5 * AccessTable::kTickNanos; now += AccessTable::kTickNanos / 10) {
    if (table.Note(AccessTable::HashOf("a"), AccessTable::Use::kRead, now, 0)) ++reports;
  }
  EXPECT_EQ(reports, 5);
}

TEST_F(AccessTableTest, TrackingAnotherDatabaseKeepsTheIdleTimesOfTheFirst) {
  table.Request(1);
  now += 10 * kSecond;
  table.Configure(AccessOrder::kLastUse, 1u << 15);
  now += kSecond;
  EXPECT_EQ(table.IdleNanos(StoredKey(0, "a"), now), 11 * kSecond);
  EXPECT_EQ(table.IdleNanos(StoredKey(15, "a"), now), kSecond);
  EXPECT_FALSE(table.Tracks(1));
}

TEST_F(AccessTableTest, TimeWithoutTrackingIsNotIdleTime) {
  table.Configure(AccessOrder::kLastUse, 1);
  Read("a");
  table.Configure(AccessOrder::kLastUse, 0);
  EXPECT_FALSE(table.is_on());
  now += 100 * kSecond;
  table.Request(1);
  now += kSecond;
  EXPECT_EQ(table.IdleNanos("a", now), kSecond);
}

}  // namespace
}  // namespace beachdb::service
