#include "replication/archiving/clock_offsets.h"

#include <cstdint>

#include <gtest/gtest.h>

namespace beachdb::cluster {
namespace {

TEST(ClockOffsetsTest, AnEntryKeepsItsTimeWhenTheSystemClockIsSetLater) {
  ClockOffsets offsets;
  offsets.Note(10'000, 10'300);
  offsets.Note(20'000, 20'302);
  offsets.Note(20'100, 5'100);
  EXPECT_EQ(offsets.SystemMsOf(1'000), 1'300u);
  EXPECT_EQ(offsets.SystemMsOf(20'000), 20'300u);
  EXPECT_EQ(offsets.SystemMsOf(20'100), 5'100u);
}

TEST(ClockOffsetsTest, EntriesOnBothSidesOfAStepGetTheirOwnDifference) {
  ClockOffsets offsets;
  offsets.Note(10'000, 70'000);
  offsets.Note(70'100, 70'100);
  EXPECT_EQ(offsets.SystemMsOf(10'040), 70'040u);
  EXPECT_EQ(offsets.SystemMsOf(70'060), 70'060u);
}

TEST(ClockOffsetsTest, ADowntimeThatTheClusterDoesNotCountChangesOnlyLaterEntries) {
  ClockOffsets offsets;
  offsets.Note(90'000, 90'000);  // The estimate at the start includes a downtime of 80 s.
  offsets.Note(10'500, 90'500);
  EXPECT_EQ(offsets.SystemMsOf(10'000), 10'000u);
  EXPECT_EQ(offsets.SystemMsOf(10'600), 90'600u);
}

TEST(ClockOffsetsTest, OnlyTheLatestChangesAreKept) {
  ClockOffsets offsets;
  for (std::uint64_t i = 1; i <= ClockOffsets::kChangesMax + 9; ++i)
    offsets.Note(i * 1000, i * 1010);
  EXPECT_EQ(offsets.SystemMsOf(1'000), 1'100u);
  EXPECT_EQ(offsets.SystemMsOf(50'000), 50'500u);
}

}  // namespace
}  // namespace beachdb::cluster
