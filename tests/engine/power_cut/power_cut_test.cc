// Simulates power cuts during random workloads, and again during the recovery that follows.
// docs/internals/simulated-disk.md describes the states that a cut can leave.
//
// By default, each test runs one seed and samples the cuts. A campaign
// (tests/support/campaign_seeds.h) runs longer workloads and adds more nested cuts. It cuts at
// every event, or at up to 400 events of the longest workloads. BEACHDB_CUT replays a single cut.
#include <cstdio>
#include <set>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "tests/support/cut_enumeration.h"

namespace beachdb::power_cut_test {
namespace {

bool LongMode() { return CampaignSeeds::IsCampaign(); }

// Returns the work that the workloads have done on value tables. Outside a campaign, the function
// tries up to `seeds_max` seeds, and stops as soon as a collection has copied values.
ValueWork ExpectNoCutBreaksTheContract(const char* name, CutConfig config,
                                       std::uint64_t seeds_max = 1) {
  CampaignSeeds seeds(seeds_max);
  CutReport total;
  for (auto seed = seeds.Next(); seed && total.failures.empty(); seed = seeds.Next()) {
    config.shape.seed = *seed;
    ReadReplay(config);
    total.Add(EnumerateCuts(config));
    if (!LongMode() && total.values.IncludesCopies()) break;
  }
  std::printf("PROOF %s seeds=%llu %s\n", name, static_cast<unsigned long long>(seeds.given()),
              total.Line().c_str());
  const auto* test = testing::UnitTest::GetInstance()->current_test_info();
  for (const std::string& failure : total.failures) {
    ADD_FAILURE() << failure << (LongMode() ? " BEACHDB_SECONDS=0" : "")
                  << " tests_engine_power_cut --gtest_filter=PowerCutTest." << test->name();
  }
  return total.values;
}

// Returns a workload that fills many memtables, with two almost always waiting to be flushed.
CutConfig LaggingConfig() {
  CutConfig config;
  config.places = CutPlaces::kBehindPromises;
  config.shape.tasks_one_in = 200;
  config.shape.phases = 1;
  config.shape.batches = LongMode() ? 3000 : 1000;
  config.shape.batch.value_max = 3000;
  if (!LongMode()) config.cuts_max = 60;
  return config;
}

TEST(PowerCutTest, EveryCutOfAShortWorkloadKeepsTheContract) {
  CutConfig config;
  config.shape.batches = LongMode() ? 20 : 6;
  config.shape.phases = LongMode() ? 3 : 2;
  if (LongMode()) {
    config.nested = 2;
  } else {
    config.cuts_max = 52;
  }
  ExpectNoCutBreaksTheContract("power_cut", config);
}

TEST(PowerCutTest, EveryCutOfInterleavedWritersKeepsTheContract) {
  CutConfig config;
  config.shape.threads = SimWorld::Threads::kInterleaved;
  config.shape.writers = 3;
  config.shape.phases = LongMode() ? 3 : 1;
  config.shape.batches = LongMode() ? 20 : 8;
  if (LongMode()) {
    config.nested = 1;
  } else {
    config.cuts_max = 52;
  }
  ExpectNoCutBreaksTheContract("power_cut_interleaved", config);
}

// With LogOwner::kCaller, the database writes no WAL. After any cut, its contents must match its
// applied index, which must be at least every durable index that it reported earlier.
TEST(PowerCutTest, EveryCutWithALogOfTheCallersKeepsTheContract) {
  CutConfig config;
  config.shape.log_owner = LogOwner::kCaller;
  config.shape.phases = LongMode() ? 3 : 2;
  config.shape.batches = LongMode() ? 20 : 12;
  config.shape.batch.keys = 40;
  config.shape.batch.value_max = 4000;
  if (LongMode()) {
    config.nested = 2;
  } else {
    config.cuts_max = 52;
  }
  EXPECT_GT(ExpectNoCutBreaksTheContract("power_cut_caller", config).bytes_separated, 0u);
}

// Flushes, compactions and collections run beside each other. value_tables_test.cc cuts each of
// these jobs alone.
TEST(PowerCutTest, CutsOfWritersOfLargeValuesKeepTheContract) {
  CutConfig config;
  config.shape.threads = SimWorld::Threads::kInterleaved;
  config.shape.writers = 2;
  config.shape.phases = LongMode() ? 2 : 1;
  config.shape.batches = 30;
  config.shape.keeper_calls = 12;
  config.shape.batch.keys = 6;
  config.shape.batch.value_max = 8000;
  config.cuts_max = LongMode() ? 400 : 6;
  if (LongMode()) config.nested = 1;
  // Whether a workload this short needs a collection depends on the order in which its threads run.
  EXPECT_TRUE(ExpectNoCutBreaksTheContract("power_cut_values", config, 10).IncludesCopies());
}

TEST(PowerCutTest, EverySecondCutDuringRecoveryKeepsTheContract) {
  CutConfig config;
  config.shape.phases = 1;
  config.shape.batches = 6;
  config.cuts_max = LongMode() ? 30 : 4;
  config.nested = LongMode() ? CutConfig::kAll : 12;
  ExpectNoCutBreaksTheContract("power_cut_nested", config);
}

// This workload is long enough to trigger automatic flushes, WAL recycling and level 0 compactions.
TEST(PowerCutTest, CutsOfALongWorkloadKeepTheContract) {
  CutConfig config;
  config.shape.threads = SimWorld::Threads::kInterleaved;
  config.shape.writers = 2;
  config.shape.phases = 2;
  config.shape.batches = LongMode() ? 400 : 100;
  config.shape.batch.keys = 40;
  config.shape.batch.value_max = 1500;
  config.shape.batch.large_one_in = 50;
  config.shape.batch.large_value = 90'000;  // larger than a memtable and a normal WAL file
  config.cuts_max = LongMode() ? 400 : 8;
  if (LongMode()) config.nested = 1;
  ExpectNoCutBreaksTheContract("power_cut_long", config);
}

// An idle database flushes its memtable and compacts level 0, either into the next level or into a
// single level 0 run.
TEST(PowerCutTest, CutsInThePausesOfWritersKeepTheContract) {
  CutConfig config;
  config.places = CutPlaces::kInPauses;
  config.shape.writers = 16;  // enough distinct keys for the next level to outgrow level 0
  config.shape.phases = 1;
  config.shape.batches = 60;
  config.shape.sync_one_in = 10;
  config.shape.keeper_calls = 0;
  config.shape.pause_one_in = 15;
  config.shape.batch.keys = 100;
  config.shape.batch.value_max = 3000;
  const std::set<int> levels = RunWorkload(config.shape).idle_merges_into;
  EXPECT_TRUE(levels.contains(0) && levels.size() > 1) << "both kinds of merges are to be cut";
  config.cuts_max = LongMode() ? 200 : 8;
  if (LongMode()) config.nested = 1;
  ExpectNoCutBreaksTheContract("power_cut_pauses", config);
}

// Several memtables fill up before their flushes run, so one sync must cover several WAL files.
TEST(PowerCutTest, WhatWasPromisedIsThereHoweverRarelyAnybodySyncs) {
  for (const std::uint64_t sync_one_in : {20, 500}) {
    SCOPED_TRACE(sync_one_in);
    CutConfig config = LaggingConfig();
    config.shape.sync_one_in = sync_one_in;
    ExpectNoCutBreaksTheContract("power_cut_rare_syncs", config);
    config.shape.threads = SimWorld::Threads::kInterleaved;
    config.shape.writers = 2;
    config.shape.batches /= 2;
    ExpectNoCutBreaksTheContract("power_cut_rare_syncs_interleaved", config);
  }
}

TEST(PowerCutTest, TheDurableIndexIsNeverAheadOfFlushesThatLag) {
  CutConfig config = LaggingConfig();
  config.shape.log_owner = LogOwner::kCaller;
  // With threads, DurableIndex can be called when only the first of two memtables has been flushed.
  config.shape.threads = SimWorld::Threads::kInterleaved;
  ExpectNoCutBreaksTheContract("power_cut_lagging_index", config);
}

// Tests the oracle itself: it must notice if the disk ignores the syncs of any one kind of file.
// tests/engine/skipped_syncs checks the individual sync calls in the engine.
TEST(PowerCutTest, ADiskThatForgetsTheSyncsOfOneKindOfFileIsNoticed) {
  const std::pair<const char*, LogOwner> kinds[] = {
      {".wal", LogOwner::kDatabase},      {".sst", LogOwner::kDatabase},
      {"MANIFEST-", LogOwner::kDatabase}, {"CURRENT.tmp", LogOwner::kDatabase},
      {"/db", LogOwner::kDatabase},       {"/data", LogOwner::kDatabase},
      {".sst", LogOwner::kCaller},        {"MANIFEST-", LogOwner::kCaller}};
  for (const auto& [kind, log_owner] : kinds) {
    SCOPED_TRACE(kind);
    CutConfig config;
    config.shape.log_owner = log_owner;
    config.shape.seed = SeedFromEnvironment(1);
    config.shape.phases = 1;
    config.shape.batches = 5;
    config.forget_syncs_of = kind;
    const CutReport report = EnumerateCuts(config);
    EXPECT_FALSE(report.failures.empty()) << report.Line();
  }
}

TEST(PowerCutTest, TheSameSeedIsTheSameRunEventForEvent) {
  const auto run = [](std::uint64_t seed) {
    WorkloadShape shape;
    shape.seed = seed;
    shape.threads = SimWorld::Threads::kInterleaved;
    shape.writers = 3;
    std::string text;
    for (const DiskEvent& event : RunWorkload(shape).journal.events) {
      text += event.ToString() + '\n' + event.data;
    }
    return text;
  };
  const std::uint64_t seed = SeedFromEnvironment(1);
  const std::string first = run(seed);
  EXPECT_TRUE(first == run(seed)) << "seed " << seed;
  EXPECT_FALSE(first == run(seed + 1)) << "the seed makes no difference";
}

}  // namespace
}  // namespace beachdb::power_cut_test
