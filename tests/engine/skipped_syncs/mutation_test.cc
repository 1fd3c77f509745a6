// Checks that every sync in the engine is necessary and tested. It silently skips each failpoint of
// kind kSync (base/failpoint_list.h) in turn. The power-cut tests must then find a violation.
//
//   BEACHDB_SEED=<s>            sets the first seed of the workloads
//   BEACHDB_MUTATE=<step>       skips only this sync
//   BEACHDB_MUTATION_SEEDS=<n>  tries up to n seeds to detect each skipped sync (default 1)
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/failpoint.h"
#include "tests/engine/skipped_syncs/full_disk.h"
#include "tests/support/backup_story.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/feed_story.h"
#include "tests/support/ingest_story.h"
#include "tests/support/test_world.h"

namespace beachdb::mutation_test {
namespace {

std::string EnvironmentOr(const char* name, const char* fallback) {
  const char* text = std::getenv(name);
  return text == nullptr ? fallback : text;
}

std::vector<FailpointInfo> Syncs() {
  std::vector<FailpointInfo> syncs;
  for (const FailpointInfo& info : kFailpoints) {
    if (info.kind == FailpointKind::kSync && info.in_engine()) syncs.push_back(info);
  }
  return syncs;
}

std::string FirstFailure(const CutConfig& config) {
  const CutReport report = EnumerateCuts(config);
  return report.failures.empty() ? "" : report.failures.front();
}

std::string CutOneWriter(std::uint64_t seed) {
  CutConfig config;
  config.shape.seed = seed;
  config.shape.batches = 6;
  return FirstFailure(config);
}

std::string CutThreeWriters(std::uint64_t seed) {
  CutConfig config;
  config.shape.seed = seed;
  config.shape.threads = SimWorld::Threads::kInterleaved;
  config.shape.writers = 3;
  config.shape.phases = 1;
  config.shape.batches = 8;
  return FirstFailure(config);
}

struct Checker {
  std::vector<std::string_view> steps;  // name prefixes of the syncs that this checker targets
  std::function<std::string(std::uint64_t seed)> check;
};

// Returns all checkers, with those that target `step` first. This saves time, because a checker
// that finds nothing runs to its end.
std::vector<Checker> CheckersFor(std::string_view step) {
  std::vector<Checker> checkers = {
      {{}, CutOneWriter},
      {{"manifest_append_undo"}, [](std::uint64_t) { return CutAroundTakenBackEdit(); }},
      {{"manifest_recover"}, [](std::uint64_t) { return CutAfterOpeningOnFullDisk(); }},
      {{"current_recover"}, [](std::uint64_t) { return CutAfterHalfASwitchOnFullDisk(); }},
      {{"ingest", "table_file"}, [](std::uint64_t) { return CutAroundIngest(); }},
      {{}, CutThreeWriters},
      {{"feed"}, [](std::uint64_t) { return CutAroundChangeFeed(FeedCuts::kQuick); }},
      {{"backup_prune", "restore"},
       [](std::uint64_t) { return CutAroundBackups(BackupCuts::kFromPrune).failure; }},
      {{"backup"}, [](std::uint64_t) { return CutAroundBackups().failure; }},
  };
  std::stable_partition(checkers.begin(), checkers.end(), [&](const Checker& checker) {
    return std::any_of(checker.steps.begin(), checker.steps.end(),
                       [&](std::string_view start) { return step.starts_with(start); });
  });
  return checkers;
}

// Skips the sync `step` and runs the checkers. Returns the first violation, or an empty string if
// no checker finds one.
std::string WhatBreaksWithout(const FailpointInfo& step, std::uint64_t seed, std::uint64_t seeds) {
  EXPECT_TRUE(ArmFailpoint(std::string(step.name), {.action = FailpointAction::kSkip}).ok());
  std::string noticed;
  for (std::uint64_t i = 0; i < seeds; ++i) {
    for (const Checker& checker : CheckersFor(step.name)) {
      if (noticed.empty()) noticed = checker.check(seed + i);
    }
  }
  DisarmFailpoints();
  return noticed;
}

// The checkers must pass when no sync is skipped. tests/engine/power_cut verifies this for the
// other checkers.
TEST(MutationTest, NothingBreaksOnAFullDiskWhileEverySyncIsDone) {
  EXPECT_EQ(CutAroundTakenBackEdit(), "");
  EXPECT_EQ(CutAfterOpeningOnFullDisk(), "");
  EXPECT_EQ(CutAfterOpeningOnFullVolume(), "");
  EXPECT_EQ(CutAfterHalfASwitchOnFullDisk(), "");
  EXPECT_EQ(CutAroundIngest(), "");
}

TEST(MutationTest, LeavingOutAnySyncIsNoticed) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  const std::uint64_t seeds =
      std::strtoull(EnvironmentOr("BEACHDB_MUTATION_SEEDS", "1").c_str(), nullptr, 10);
  const std::string only = EnvironmentOr("BEACHDB_MUTATE", "");
  std::size_t mutated = 0;
  std::size_t noticed = 0;
  for (const FailpointInfo& info : Syncs()) {
    if (!only.empty() && info.name != only) continue;
    const std::string name(info.name);
    const std::string breaks = WhatBreaksWithout(info, seed, seeds);
    ++mutated;
    noticed += breaks.empty() ? 0 : 1;
    EXPECT_FALSE(breaks.empty())
        << name << " can be left out and nobody notices: give it a test, or remove it. Replay: "
        << "BEACHDB_MUTATE=" << name << " BEACHDB_SEED=" << seed
        << " tests_engine_skipped_syncs --gtest_filter=*LeavingOut*";
    if (!only.empty()) std::printf("%s: %s\n", name.c_str(), breaks.c_str());
  }
  std::printf("PROOF mutation seed=%llu steps=%zu noticed=%zu\n",
              static_cast<unsigned long long>(seed), mutated, noticed);
}

}  // namespace
}  // namespace beachdb::mutation_test
