#include "replication/health/health_rules.h"

#include <cstdint>
#include <optional>

#include <gtest/gtest.h>

#include "service/time_units.h"

namespace beachdb::cluster {
namespace {

using service::kMillisecond;
using service::kSecond;

TEST(HealthRulesTest, EachFactGivesItsVerdictAndOutranksTheFactsBelowIt) {
  using enum Verdict;
  const struct {
    bool HealthFacts::*fact;
    Condition condition;
    Verdict verdict;
    bool may_take_over;
  } rows[] = {{&HealthFacts::has_slow_syncs, Condition::kSlowSyncs, kDegraded, true},
              {&HealthFacts::is_low_on_space, Condition::kLowOnSpace, kDegraded, true},
              {&HealthFacts::is_starting, Condition::kStarting, kCatchingUp, true},
              {&HealthFacts::has_backlog, Condition::kBacklog, kCatchingUp, true},
              {&HealthFacts::stopping, Condition::kStopping, kUnavailable, false},
              {&HealthFacts::fetches_snapshot, Condition::kNeedsSnapshot, kCatchingUp, false},
              {&HealthFacts::has_leader, Condition::kNoLeader, kUnavailable, false},
              {&HealthFacts::disk_is_full, Condition::kDiskFull, kStuck, false},
              {&HealthFacts::engine_hangs, Condition::kEngineHangs, kStuck, false},
              {&HealthFacts::awaits_peers, Condition::kAwaitsPeers, kUnavailable, false},
              {&HealthFacts::diverged, Condition::kDiverged, kUnavailable, false}};
  HealthFacts facts;
  EXPECT_EQ(ConditionFor(facts), Condition::kFit);
  for (const auto& row : rows) {
    SCOPED_TRACE(TraitsOf(row.condition).description);
    facts.*row.fact = !(facts.*row.fact);
    EXPECT_EQ(ConditionFor(facts), row.condition);
    EXPECT_EQ(VerdictOf(row.condition), row.verdict);
    EXPECT_EQ(TraitsOf(row.condition).may_take_over, row.may_take_over);
  }
  EXPECT_EQ(ConditionFor({.role = Role::kRemoved}), Condition::kRemoved);
  EXPECT_EQ(ConditionFor({.role = Role::kJoining, .has_leader = false}), Condition::kJoining);
}

TEST(HealthRulesTest, AConditionOfANewerBuildCountsAsUnavailable) {
  EXPECT_EQ(VerdictOf(static_cast<Condition>(200)), Verdict::kUnavailable);
}

TEST(HealthRulesTest, AStuckNodeCampaignsOnlyIfTheElectionIsOverdue) {
  EXPECT_TRUE(MayCampaign({.has_leader = false, .is_low_on_space = true}, false));
  for (const HealthFacts& stuck :
       {HealthFacts{.engine_hangs = true}, HealthFacts{.disk_is_full = true},
        HealthFacts{.fetches_snapshot = true}}) {
    EXPECT_FALSE(MayCampaign(stuck, false));
    EXPECT_TRUE(MayCampaign(stuck, true));
  }
  EXPECT_FALSE(MayCampaign({.diverged = true}, true));
  EXPECT_FALSE(MayCampaign({.stopping = true}, true));
}

TEST(BacklogMeterTest, ANodeHasABacklogIfItIsMoreThanASecondBehindAtAnyRate) {
  for (const std::uint64_t entries_per_step : {1U, 100'000U}) {
    for (const std::uint64_t steps_behind : {9U, 13U}) {
      BacklogMeter meter;
      for (std::uint64_t step = 20; step < 60; ++step) {
        meter.Update(step * 100 * kMillisecond, step * entries_per_step,
                     (step - steps_behind) * entries_per_step);
      }
      EXPECT_EQ(meter.has_backlog(), steps_behind > 10);
      EXPECT_TRUE(meter.has_caught_up());
    }
  }
}

TEST(BacklogMeterTest, ANodeThatHasHeardNoLeaderHasNotCaughtUp) {
  BacklogMeter meter;
  meter.Update(0, std::nullopt, 7);
  EXPECT_FALSE(meter.has_caught_up());
  meter.Update(1, 8, 7);
  EXPECT_FALSE(meter.has_caught_up());
  meter.Update(2, 9, 8);
  EXPECT_TRUE(meter.has_caught_up());
}

struct SyncHistory {
  // Adds one sync of `ms` milliseconds in each of the next seconds.
  bool IsSlowAfter(int seconds, std::uint64_t ms, std::uint64_t peers_micros) {
    for (int i = 0; i < seconds; ++i) {
      ++counters.log_syncs;
      counters.log_sync_nanos += ms * kMillisecond;
      meter.Update(now += kSecond, counters, peers_micros);
    }
    return meter.is_slow();
  }

  SyncMeter meter;
  ClusterCounters counters;
  std::uint64_t now = 0;
};

TEST(SyncMeterTest, SyncsAreSlowOnlyIfTheyAreLongAndMuchLongerThanThoseOfThePeers) {
  EXPECT_TRUE(SyncHistory().IsSlowAfter(20, 21, 4000));
  EXPECT_FALSE(SyncHistory().IsSlowAfter(20, 19, 100));
  EXPECT_FALSE(SyncHistory().IsSlowAfter(20, 80, 17'000));
  EXPECT_FALSE(SyncHistory().IsSlowAfter(20, 80, 0));
}

TEST(SyncMeterTest, AShortSlowdownIsIgnoredAndALongOneCountsForAMinute) {
  SyncHistory history;
  EXPECT_FALSE(history.IsSlowAfter(10, 1, 1000));
  EXPECT_FALSE(history.IsSlowAfter(5, 900, 1000));
  EXPECT_TRUE(history.IsSlowAfter(1, 900, 1000));
  EXPECT_TRUE(history.IsSlowAfter(60, 1, 1000));
  EXPECT_FALSE(history.IsSlowAfter(5, 1, 1000));
}

}  // namespace
}  // namespace beachdb::cluster
