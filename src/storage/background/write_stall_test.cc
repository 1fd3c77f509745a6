#include "background/write_stall.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

namespace beachdb::write_stall_test {
namespace {

// Returns the value of `memtables` at which `part` of the last allowed memtable is filled.
double Filled(double part) { return kMemTablesMax - 1 + part; }

TEST(WriteStallTest, NoDelayWhileTheBackgroundKeepsUp) {
  WritePressure pressure;
  pressure.memtables = Filled(0.5);  // The flush is further along than the writer.
  pressure.flushed = 0.625;
  pressure.flush_nanos = 1e8;
  pressure.level0_runs = WriteLimits{}.level0_slow;
  pressure.debt_bytes = WriteLimits{}.debt_slow;
  const WriteDelay delay = DelayFor(pressure, {});
  EXPECT_FALSE(delay.stop);
  EXPECT_EQ(delay.nanos, 0);
  EXPECT_EQ(delay.nanos_per_byte, 0);
  EXPECT_STREQ(delay.reason, "");
}

TEST(WriteStallTest, TheQuickCheckPassesOnlyWritesWithoutADelay) {
  constexpr WriteLimits kLimits;
  int passed = 0;
  for (const double memtables : {0.0, Filled(0), Filled(0.001), kMemTablesMax}) {
    for (int runs = 0; runs <= kLimits.level0_stop; ++runs) {
      for (const std::uint64_t debt : {kLimits.debt_slow, kLimits.debt_slow + 1024}) {
        const WriteDelay delay = DelayFor({.memtables = memtables,
                                           .flush_nanos = 1e8,
                                           .level0_runs = runs,
                                           .read_pressure = true,
                                           .debt_bytes = debt},
                                          kLimits);
        const bool none = !delay.stop && delay.nanos == 0 && delay.nanos_per_byte == 0;
        EXPECT_EQ(IsBelowSoftLimits(memtables, runs, debt), none)
            << memtables << " memtables, " << runs << " runs, " << debt << " bytes";
        passed += none ? 1 : 0;
      }
    }
  }
  EXPECT_GT(passed, 0);
}

TEST(WriteStallTest, AWriterAheadOfTheFlushWaitsForItToCatchUp) {
  WritePressure pressure;
  pressure.flush_nanos = 1e8;
  pressure.memtables = Filled(0.75);
  for (const double flushed : {0.0, 0.25, 0.5, 0.75}) {
    pressure.flushed = flushed;
    const WriteDelay delay = DelayFor(pressure, {});
    EXPECT_FALSE(delay.stop);
    EXPECT_NEAR(delay.nanos, (0.75 - 0.9 * flushed) * 1e8, 1) << flushed;
    EXPECT_STREQ(delay.reason, "memtables");
  }
  pressure.memtables = 0.99;  // No memtable is waiting to be flushed.
  pressure.flushed = 0;
  EXPECT_EQ(DelayFor(pressure, {}).nanos, 0);
  pressure.memtables = Filled(0.75);
  pressure.flush_nanos = 0;  // No flush is running, because it failed and awaits its retry.
  EXPECT_EQ(DelayFor(pressure, {}).nanos, 0);
  EXPECT_STREQ(DelayFor(pressure, {}).reason, "");
  pressure.memtables = kMemTablesMax;
  pressure.flushed = 1;
  EXPECT_TRUE(DelayFor(pressure, {}).stop) << "memory would pass its budget";
  EXPECT_STREQ(DelayFor(pressure, {}).reason, "memtables");
}

TEST(WriteStallTest, DelayGrowsSmoothlyUpToTheStop) {
  const WriteLimits limits;
  WritePressure pressure;
  pressure.compact_bytes_per_second = 100'000'000;
  double before = 0;
  for (int runs = limits.level0_slow + 1; runs < limits.level0_stop; ++runs) {
    pressure.level0_runs = runs;
    const WriteDelay delay = DelayFor(pressure, limits);
    EXPECT_FALSE(delay.stop) << runs;
    EXPECT_GT(delay.nanos_per_byte, before) << runs;
    EXPECT_LT(delay.nanos_per_byte, before + 2) << "a cliff at " << runs;
    EXPECT_STREQ(delay.reason, "level 0 runs");
    before = delay.nanos_per_byte;
  }
  EXPECT_GT(before, 10.0) << "near the stop, writers must be slower than the drain (10 ns a byte)";
  pressure.level0_runs = limits.level0_stop;
  EXPECT_TRUE(DelayFor(pressure, limits).stop);
}

TEST(WriteStallTest, ReadPressureLowersTheLevel0Limits) {
  WritePressure pressure;
  pressure.level0_runs = 20;
  EXPECT_EQ(DelayFor(pressure, {}).nanos_per_byte, 0);
  pressure.read_pressure = true;
  EXPECT_GT(DelayFor(pressure, {}).nanos_per_byte, 0);
  EXPECT_FALSE(DelayFor(pressure, {}).stop);
  pressure.level0_runs = WriteLimits{}.level0_stop_with_readers;
  EXPECT_TRUE(DelayFor(pressure, {}).stop);
}

TEST(WriteStallTest, CompactionProgressCountsOnlyWithoutReadPressure) {
  WritePressure pressure;
  pressure.level0_runs = 50;
  const double before = DelayFor(pressure, {}).nanos_per_byte;
  pressure.level0_merged = 10;
  EXPECT_LT(DelayFor(pressure, {}).nanos_per_byte, before);
  pressure.level0_merged = 20;
  EXPECT_EQ(DelayFor(pressure, {}).nanos_per_byte, 0);
  pressure.read_pressure = true;
  EXPECT_TRUE(DelayFor(pressure, {}).stop);
}

TEST(WriteStallTest, ARepeatedlyFailingCompactionStopsWriters) {
  WritePressure pressure;
  pressure.level0_runs = 2 * WriteLimits{}.level0_stop;
  pressure.level0_merged = pressure.level0_runs;
  EXPECT_TRUE(DelayFor(pressure, {}).stop);
}

TEST(WriteStallTest, TheWorstPressureIsTheReason) {
  WritePressure pressure;
  pressure.level0_runs = WriteLimits{}.level0_stop - 1;
  EXPECT_STREQ(DelayFor(pressure, {}).reason, "level 0 runs");
  pressure.debt_bytes = WriteLimits{}.debt_stop;
  EXPECT_STREQ(DelayFor(pressure, {}).reason, "compaction debt");
}

TEST(WriteStallTest, AFasterDrainMeansAShorterDelay) {
  WritePressure pressure;
  pressure.level0_runs = 20;
  pressure.compact_bytes_per_second = 50'000'000;
  const double slow = DelayFor(pressure, {}).nanos_per_byte;
  pressure.compact_bytes_per_second = 500'000'000;
  EXPECT_NEAR(DelayFor(pressure, {}).nanos_per_byte, slow / 10, slow / 1000);
}

}  // namespace
}  // namespace beachdb::write_stall_test
