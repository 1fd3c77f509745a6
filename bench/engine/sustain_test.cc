// Tests sustained-load runs on small stores, and tests the checks with synthetic results that
// violate each limit.
#include "bench/engine/sustain.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bench/engine/measure.h"
#include "bench/engine/pulse.h"
#include "bench/engine/stores/map_store_test_util.h"
#include "bench/report/sustain_report.h"

namespace beachdb::bench::sustain_test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class SustainTest : public ::testing::Test {
 protected:
  SustainTest() {
    directory_ = ::testing::TempDir() + "bench_sustain_" +
                 ::testing::UnitTest::GetInstance()->current_test_info()->name();
    fs::remove_all(directory_);
    fs::create_directories(directory_);
  }
  ~SustainTest() override { fs::remove_all(directory_); }

  SustainPlan MakePlan(Engine engine, Pressure pressure, double seconds) const {
    SustainPlan plan;
    plan.settings.keys = 1000;
    plan.settings.seconds = seconds;
    plan.settings.quiet_ms = 1;
    plan.engines = {std::move(engine)};
    plan.pressure = pressure;
    plan.directory = directory_;
    return plan;
  }
  SustainOutcome RunOne(const SustainPlan& plan) const {
    const auto outcomes = RunSustained(plan);
    EXPECT_TRUE(outcomes.ok()) << outcomes.error().ToString();
    return outcomes.ok() && outcomes->size() == 1 ? outcomes->front() : SustainOutcome();
  }

  std::string directory_;
};

TEST_F(SustainTest, EverySecondIsRecordedAndNothingIsLeftBehind) {
  const auto outcome = RunOne(MakePlan(MapEngine<Lie::kNone>("honest"), Pressure::kOverwrite, 2.2));
  EXPECT_EQ(outcome.error, "");
  ASSERT_EQ(outcome.writes.size(), 2u) << "the part of a second at the end is none";
  for (const Second& second : outcome.writes) {
    EXPECT_GT(second.count, 0u);
    EXPECT_LE(second.max, outcome.write.max);
  }
  ASSERT_FALSE(outcome.rss_bytes.empty());
  EXPECT_GT(outcome.rss_bytes.front(), 0u);
  EXPECT_EQ(outcome.live_bytes, 116'000u);
  EXPECT_TRUE(fs::is_empty(directory_)) << "the databases are removed";
}

TEST_F(SustainTest, PeersMayRunForLess) {
  SustainPlan plan = MakePlan(MapEngine<Lie::kNone>("honest"), Pressure::kOverwrite, 2.2);
  plan.engines.push_back(MapEngine<Lie::kNone>("peer"));
  plan.peer_seconds = 1.1;
  const auto outcomes = RunSustained(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), 2u);
  EXPECT_EQ(outcomes->front().writes.size(), 2u);
  EXPECT_EQ(outcomes->back().writes.size(), 1u);
}

TEST_F(SustainTest, AGivenRateIsKept) {
  SustainPlan plan = MakePlan(MapEngine<Lie::kNone>("honest"), Pressure::kOverwrite, 1.1);
  plan.writes_per_second = 2000;
  const auto outcome = RunOne(plan);
  EXPECT_EQ(outcome.error, "");
  ASSERT_EQ(outcome.writes.size(), 1u);
  EXPECT_LE(outcome.writes.front().count, 2001u);
}

TEST_F(SustainTest, AQueueIsReadFromItsHead) {
  const auto outcome = RunOne(MakePlan(MapEngine<Lie::kNone>("honest"), Pressure::kQueue, 1.1));
  EXPECT_EQ(outcome.error, "");
  ASSERT_EQ(outcome.reads.size(), 1u);
  EXPECT_GT(outcome.reads.front().count, 0u);
  EXPECT_GT(outcome.read.p50, 0);
}

TEST_F(SustainTest, ReadersAreTimedAloneAndBesideTheWriter) {
  const auto beachdb = BeachDbEngine();
  ASSERT_TRUE(beachdb.has_value());
  const auto outcome = RunOne(MakePlan(*beachdb, Pressure::kMixed, 1.1));
  EXPECT_EQ(outcome.error, "");
  EXPECT_GT(outcome.idle_read.p99, 0);
  EXPECT_GT(outcome.read.p99, 0);
  EXPECT_GT(outcome.write_amplification, 0);
  EXPECT_GT(outcome.disk_bytes, 0u);
}

TEST_F(SustainTest, EveryLieFailsTheRun) {
  const auto lost =
      RunOne(MakePlan(MapEngine<Lie::kLosesAKey>("loser"), Pressure::kOverwrite, 0.01));
  EXPECT_THAT(lost.error, HasSubstr("990 records instead of 1000"));
  const auto skipped = RunOne(MakePlan(MapEngine<Lie::kLosesAKey>("loser"), Pressure::kQueue, 0.3));
  EXPECT_THAT(skipped.error, HasSubstr("990 records instead of 1000"));
  const auto dead = RunOne(MakePlan(MapEngine<Lie::kDies>("mortal"), Pressure::kOverwrite, 0.01));
  EXPECT_THAT(dead.error, HasSubstr("killed by signal"));
}

// Returns a synthetic outcome of 16 seconds that passes every check.
SustainOutcome Flawless(Pressure pressure) {
  SustainOutcome outcome;
  outcome.engine = "mine";
  outcome.pressure = pressure;
  outcome.writes.assign(16, {1000, 1, 2, 3});
  outcome.reads.assign(16, {100, 10, 20, 30});
  outcome.rss_bytes.assign(16, 100u << 20);
  outcome.standstills.assign(16, 1);
  outcome.write = {1, 2, 3, 4000};
  outcome.read = {10, 29, 30, 40};
  outcome.idle_read = {5, 10, 11, 12};
  outcome.write_amplification = 4;
  return outcome;
}

TEST(SustainVerdictTest, EachLimitCanBeBroken) {
  SustainOutcome rocksdb = Flawless(Pressure::kOverwrite);
  rocksdb.engine = "rocksdb";
  const struct {
    const char* check;
    Pressure pressure;
    void (*flaw)(SustainOutcome&);
  } kCases[] = {
      {"no second below half", Pressure::kOverwrite, [](auto& o) { o.writes[7].count = 499; }},
      {"no stall above 50 ms", Pressure::kOverwrite, [](auto& o) { o.write.max = 50'001; }},
      {"no stall above 50 ms", Pressure::kOverwrite,
       [](auto& o) {
         o.write.max = o.writes[7].max = 80'000;
         o.standstills[7] = 29'000;
       }},
      {"memory is flat", Pressure::kOverwrite,
       [](auto& o) { std::fill(o.rss_bytes.end() - 4, o.rss_bytes.end(), 111u << 20); }},
      {"write amplification", Pressure::kOverwrite, [](auto& o) { o.write_amplification = 4.1; }},
      {"p99 of reads", Pressure::kMixed, [](auto& o) { o.read.p99 = 31; }},
      {"reading the head", Pressure::kQueue,
       [](auto& o) {
         std::for_each(o.reads.end() - 4, o.reads.end(), [](Second& s) { s.p50 = 16; });
       }},
      {"every answer is right", Pressure::kOverwrite, [](auto& o) { o.error = "a wrong one"; }},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.check);
    SustainOutcome outcome = Flawless(c.pressure);
    EXPECT_TRUE(AllPassed({outcome, rocksdb}));
    c.flaw(outcome);
    EXPECT_FALSE(AllPassed({outcome, rocksdb}));
    std::string failed;
    for (const Check& check : JudgeSustained(outcome, {outcome, rocksdb})) {
      if (!check.passed) failed += check.what + ";";
    }
    EXPECT_THAT(failed, HasSubstr(c.check));
    EXPECT_EQ(std::count(failed.begin(), failed.end(), ';'), 1) << failed;
  }
}

TEST(SustainVerdictTest, WhatTheMachineStoodStillIsNoStall) {
  SustainOutcome outcome = Flawless(Pressure::kOverwrite);
  outcome.write.max = outcome.writes[7].max = 93'600;
  EXPECT_FALSE(AllPassed({outcome}));
  outcome.standstills[8] = 92'000;  // recorded just after the boundary between the seconds
  EXPECT_TRUE(AllPassed({outcome}));
  EXPECT_THAT(SustainReport(RunInfo(), {outcome}),
              HasSubstr("took 93.6 ms; but for standstills of the machine 1.6 ms"));
  outcome.standstills[8] = 0;
  outcome.standstills[3] = 92'000;
  EXPECT_FALSE(AllPassed({outcome})) << "at another time";
}

TEST(PulseTest, EachSecondIsFeltWhereThatIsAllowed) {
  const std::uint64_t start = Ticks();
  Pulse pulse(start);
  std::this_thread::sleep_for(std::chrono::milliseconds(1100));
  const std::vector<double> felt = pulse.Stop();
  if (felt.empty()) GTEST_SKIP() << "no right to go before other threads";
  ASSERT_GE(felt.size(), 2u);
  EXPECT_GT(felt.front(), 0) << "no timer is exact";
}

TEST(SustainVerdictTest, APeerMayBreakLimitsButNotFail) {
  SustainOutcome peer = Flawless(Pressure::kOverwrite);
  peer.engine = "peer";
  peer.write.max = 1e6;
  EXPECT_TRUE(AllPassed({Flawless(Pressure::kOverwrite), peer}));
  peer.error = "it broke";
  EXPECT_FALSE(AllPassed({Flawless(Pressure::kOverwrite), peer}));
}

TEST(SustainVerdictTest, OnlyAnErrorFailsTheRun) {
  SustainOutcome outcome = Flawless(Pressure::kOverwrite);
  outcome.write.max = 347'000;
  EXPECT_TRUE(AllFinished({outcome}));
  EXPECT_THAT(SustainReport(RunInfo(), {outcome}), HasSubstr("**missed**: no stall above 50 ms"));
  outcome.error = "a wrong answer";
  EXPECT_FALSE(AllFinished({outcome}));
  EXPECT_THAT(SustainReport(RunInfo(), {outcome}), HasSubstr("Verdict on mine: **FAILED**."));
}

TEST(SustainVerdictTest, TheReportNamesTheEventsDuringTheSlowestWrite) {
  SustainOutcome outcome = Flawless(Pressure::kOverwrite);
  outcome.slowest_write_at = 9.5;
  outcome.slowest_write_events = DescribeOverlaps(
      {{"early", 0, 4999}, {"flush", 3000, 6000}, {"stall", 5500, 8000}, {"late", 9001, 9500}},
      {"write", 5000, 9000});
  const auto back = SustainOutcomeFromJson(ToJson(outcome));
  ASSERT_TRUE(back.ok()) << back.error().ToString();
  EXPECT_THAT(SustainReport(RunInfo(), {*back}),
              HasSubstr("began at 9.500 s; events of the engine, timed from then: "
                        "flush (-2.0 to 1.0 ms), stall (0.5 to 3.0 ms)\n"));
}

TEST(SustainVerdictTest, TheReportSaysWhatWasFound) {
  SustainOutcome outcome = Flawless(Pressure::kQueue);
  outcome.writes[7].count = 400;
  const auto back = SustainOutcomeFromJson(ToJson(outcome));
  ASSERT_TRUE(back.ok()) << back.error().ToString();
  EXPECT_EQ(ToJson(*back), ToJson(outcome));
  RunInfo run;
  run.settings.seconds = 16;
  const std::string report = SustainReport(run, {*back});
  EXPECT_THAT(report, HasSubstr("the lowest 0.40 of it (second 8), the median 1000 writes"));
  EXPECT_THAT(report, HasSubstr("Verdict on mine: **missed a goal**."));
}

}  // namespace
}  // namespace beachdb::bench::sustain_test
