// Tests the runner with an in-memory store that can return wrong results. The benchmark must detect
// every kind of wrong result.
#include "bench/engine/runner.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "bench/engine/stores/map_store_test_util.h"
#include "bench/engine/workloads/groups.h"
#include "tests/support/paths.h"

namespace beachdb::bench::runner_test {
namespace {

namespace fs = std::filesystem;

class RunnerTest : public ::testing::Test {
 protected:
  RunnerTest() {
    directory_ = ::testing::TempDir() + "bench_runner_" +
                 ::testing::UnitTest::GetInstance()->current_test_info()->name();
    fs::remove_all(directory_);
    fs::create_directories(directory_);
  }
  ~RunnerTest() override { fs::remove_all(directory_); }

  Plan MakePlan(std::vector<Engine> engines, const std::vector<std::string>& workloads) const {
    Plan plan;
    plan.directory = directory_;
    plan.settings.keys = 1000;
    plan.settings.seconds = 0.005;
    plan.settings.quiet_ms = 1;
    plan.settings.large_bytes = 1u << 20;
    plan.rounds = 1;
    plan.engines = std::move(engines);
    std::vector<Workload> all = AllWorkloads(2);
    for (const Group& group : AllGroups()) {
      all.insert(all.end(), group.workloads.begin(), group.workloads.end());
    }
    for (const Workload& w : all) {
      if (std::find(workloads.begin(), workloads.end(), w.name) != workloads.end()) {
        plan.workloads.push_back(w);
      }
    }
    EXPECT_EQ(plan.workloads.size(), workloads.size());
    return plan;
  }

  // Runs one workload on one engine, and returns the error of its outcome.
  std::string ErrorOf(Engine engine, const std::string& workload) const {
    const auto outcomes = RunPlan(MakePlan({std::move(engine)}, {workload}));
    EXPECT_TRUE(outcomes.ok()) << outcomes.error().ToString();
    return outcomes.ok() && outcomes->size() == 1 ? outcomes->front().error : "(no outcome)";
  }

  // Runs the `bench` program with --quick, and checks its exit code and output.
  void ExpectAQuickRun(const std::vector<Engine>& engines,
                       const std::vector<Workload>& workloads) const {
    std::string command =
        fmt::format("{0}/bench --quick --dir {1} --json {1}/json > {1}/report 2> {1}/progress",
                    BinDir(), directory_);
    for (const Engine& e : engines) command += " --engines " + e.name;
    for (const Workload& w : workloads) command += " --workloads '" + w.name + "'";
    const int exit_code = std::system(command.c_str());
    std::stringstream report;
    report << std::ifstream(directory_ + "/report").rdbuf();
    EXPECT_EQ(exit_code, 0) << report.str();
    EXPECT_NE(report.str().find("were checked and right"), std::string::npos) << report.str();
    for (const Workload& w : workloads) {
      EXPECT_NE(report.str().find("\n| " + w.name + " |"), std::string::npos) << w.name;
    }
    EXPECT_EQ(report.str().find("failed"), std::string::npos) << report.str();

    std::ifstream lines(directory_ + "/json");
    std::size_t count = 0;
    for (std::string line; std::getline(lines, line);) ++count;
    EXPECT_EQ(count, 1 + engines.size() * workloads.size());
  }

  std::string directory_;
};

TEST_F(RunnerTest, AnHonestStorePassesEveryWorkloadOfOneThread) {
  std::vector<std::string> names;
  for (const Workload& w : AllWorkloads(2)) {
    if (w.threads == 1 && !w.needs_a_log && !w.direct_reads) names.push_back(w.name);
  }
  const auto outcomes = RunPlan(MakePlan({MapEngine<Lie::kNone>("honest")}, names));
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), names.size());
  for (const Outcome& outcome : *outcomes) {
    EXPECT_EQ(outcome.error, "") << outcome.workload;
    EXPECT_GT(outcome.Count(), 0u) << outcome.workload;
  }
  EXPECT_TRUE(fs::is_empty(directory_)) << "the databases are removed";
}

TEST_F(RunnerTest, AnHonestStorePassesEveryMixOfYcsb) {
  Plan plan = MakePlan({MapEngine<Lie::kNone>("honest")},
                       {"ycsb-a", "ycsb-b", "ycsb-c", "ycsb-d", "ycsb-e", "ycsb-f", "scan"});
  for (Workload& w : plan.workloads) w.threads = 1;  // the map store is not thread-safe
  // Run the scan last, to check that the keys added by YCSB D and E were removed again.
  std::stable_partition(plan.workloads.begin(), plan.workloads.end(),
                        [](const Workload& w) { return w.name != "scan"; });
  plan.workloads.back().needs = State::kDisturbed;
  const auto outcomes = RunPlan(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), 7u);
  for (const Outcome& outcome : *outcomes) {
    EXPECT_EQ(outcome.error, "") << outcome.workload;
    EXPECT_GT(outcome.Count(), 0u) << outcome.workload;
    EXPECT_EQ(outcome.UserBytes() > 0, outcome.workload != "ycsb-c" && outcome.workload != "scan")
        << outcome.workload;
  }
}

TEST_F(RunnerTest, ALogThatIsNotRecoveredFailsTheRunAndNoLogMeansNoSuchRow) {
  Engine forgetful = MapEngine<Lie::kNone>("forgetful");  // saves its data only in Close
  const std::string error = ErrorOf(forgetful, "recovery");
  EXPECT_NE(error.find("is missing"), std::string::npos) << error;
  forgetful.has_log = false;
  const auto outcomes = RunPlan(MakePlan({forgetful}, {"recovery"}));
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  EXPECT_TRUE(outcomes->empty());
}

TEST_F(RunnerTest, ASmallCacheIsAShareOfTheDataAndTheRestIsAsTheSettingsSay) {
  Engine engine = MapEngine<Lie::kNone>("honest");
  engine.open = [](const std::string& directory,
                   const StoreConfig& config) -> Result<std::unique_ptr<Store>> {
    if (config.only_reads != (config.cache_bytes == 1000 * 116 / 10)) {
      return Error(Code::kInvalidArgument, fmt::format("a cache of {}", config.cache_bytes));
    }
    return MapEngine<Lie::kNone>("honest").open(directory, config);
  };
  const auto outcomes = RunPlan(MakePlan({engine}, {"readrandom", "readrandom cache 10%"}));
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), 2u);
  for (const Outcome& outcome : *outcomes) EXPECT_EQ(outcome.error, "") << outcome.workload;
}

TEST_F(RunnerTest, EveryLieFailsTheRun) {
  const auto contains = [](const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  };
  const std::string lost = ErrorOf(MapEngine<Lie::kLosesAKey>("loser"), "fillrandom");
  EXPECT_TRUE(contains(lost, "990 records instead of 1000")) << lost;
  const std::string old = ErrorOf(MapEngine<Lie::kKeepsOldValues>("keeper"), "overwrite");
  EXPECT_TRUE(contains(old, "a value that was overwritten")) << old;
  const std::string mixed = ErrorOf(MapEngine<Lie::kMixesUpValues>("mixer"), "readrandom");
  EXPECT_TRUE(contains(mixed, "a value of another key")) << mixed;
  const std::string read = ErrorOf(MapEngine<Lie::kMixesUpValues>("mixer"), "readrandom compacted");
  EXPECT_TRUE(contains(read, "a value of another key")) << read;
  const std::string kept = ErrorOf(MapEngine<Lie::kKeepsRanges>("hoarder"), "deleterange");
  EXPECT_TRUE(contains(kept, "a full scan found 250 records instead of 125")) << kept;
  const std::string skipped = ErrorOf(MapEngine<Lie::kSkipsInScans>("skipper"), "seek+10");
  EXPECT_TRUE(contains(skipped, "a walk that began elsewhere") ||
              contains(skipped, "a walk of the wrong length"))
      << skipped;
}

TEST_F(RunnerTest, EveryLieFailsARowWithoutARehearsal) {
  const struct {
    Engine engine;
    const char* workload;
    const char* want;
  } kCases[] = {
      {MapEngine<Lie::kSkipsInScans>("skipper"), "seek+10 cold", "a walk"},
      {MapEngine<Lie::kKeepsDeleted>("hoarder"), "seek+10 deleted", "a walk"},
      {MapEngine<Lie::kSkipsInScans>("skipper"), "queue", "a walk that began elsewhere"},
      {MapEngine<Lie::kKeepsOldValues>("keeper"), "mixed sizes", "a value of another key"},
      {MapEngine<Lie::kKeepsOldValues>("keeper"), "64k", "a value of another key"},
      {MapEngine<Lie::kDamagesTheMiddle>("vandal"), "64k", "or damaged"},
      {MapEngine<Lie::kSkipsInScans>("skipper"), "first seeks", "a walk"},
      {MapEngine<Lie::kSkipsInScans>("skipper"), "priority queue", "a walk that began elsewhere"},
  };
  for (const auto& c : kCases) {
    const std::string error = ErrorOf(c.engine, c.workload);
    EXPECT_NE(error.find(c.want), std::string::npos) << c.workload << ": " << error;
  }
}

TEST_F(RunnerTest, AnHonestStorePassesTheGroups) {
  Plan plan =
      MakePlan({MapEngine<Lie::kNone>("honest")},
               {"64k", "mixed", "paused seeks", "ycsb-e last", "priority queue", "1000 queues"});
  for (Workload& w : plan.workloads) w.threads = 1;  // the map store is not thread-safe
  const auto outcomes = RunPlan(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  for (const Outcome& outcome : *outcomes) ASSERT_EQ(outcome.error, "") << outcome.workload;
  const Row& fill = outcomes->front().rows.front();
  ASSERT_TRUE(fill.cost.has_value());
  EXPECT_EQ(fill.cost->live_bytes, 16 * (kKeyBytes + 65536));
}

TEST_F(RunnerTest, TheTotalOfABurstAddsUpItsWritesAndSeeksAndIsNotCountedTwice) {
  const auto outcomes = RunPlan(MakePlan({MapEngine<Lie::kNone>("honest")}, {"first seeks"}));
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  const std::vector<Row>& rows = outcomes->front().rows;
  ASSERT_EQ(rows.size(), 4u) << outcomes->front().error;
  EXPECT_EQ(rows[2].name, "its writes");
  EXPECT_EQ(rows[3].count, 500u + 20u);
  EXPECT_DOUBLE_EQ(rows[3].seconds, rows[0].seconds + rows[2].seconds);
  EXPECT_EQ(outcomes->front().Count(), 1000u + 500u + 20u);
}

TEST_F(RunnerTest, AReadOnlyHandleSeesTheWritesOfItsWorkload) {
  const Plan plan = MakePlan({*BeachDbReaderEngine()}, {"multiget16", "ycsb-d", "priority queue"});
  const auto outcomes = RunPlan(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), plan.workloads.size());
  for (const Outcome& outcome : *outcomes) EXPECT_EQ(outcome.error, "") << outcome.workload;
}

TEST_F(RunnerTest, AKeptDatabaseIsLoadedOnlyOnce) {
  // The second engine aborts on its first put, so it passes only if it reuses the database.
  for (const Engine& engine : {MapEngine<Lie::kNone>("map"), MapEngine<Lie::kDies>("map")}) {
    Plan plan = MakePlan({engine}, {"page cache"});
    plan.keep_directory = directory_ + "/kept";
    const auto outcomes = RunPlan(plan);
    ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
    EXPECT_EQ(outcomes->front().error, "");
  }
}

TEST_F(RunnerTest, ADyingEngineIsReportedAndTheOthersGoOn) {
  const auto outcomes = RunPlan(MakePlan(
      {MapEngine<Lie::kDies>("mortal"), MapEngine<Lie::kNone>("honest")}, {"fillseq", "scan"}));
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  ASSERT_EQ(outcomes->size(), 4u);
  for (const Outcome& outcome : *outcomes) {
    EXPECT_EQ(outcome.error.empty(), outcome.engine == "honest")
        << outcome.engine << " " << outcome.workload << ": " << outcome.error;
  }
}

TEST_F(RunnerTest, EnginesTakeTurnsAndEachRoundBeginsWithAnother) {
  Plan plan = MakePlan({MapEngine<Lie::kNone>("a"), MapEngine<Lie::kNone>("b")},
                       {"fillseq", "readmissing"});
  plan.rounds = 2;
  const auto outcomes = RunPlan(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  std::string order;
  for (const Outcome& outcome : *outcomes) {
    order += fmt::format("{}{}:{} ", outcome.round, outcome.engine, outcome.workload);
  }
  EXPECT_EQ(order,
            "1a:fillseq 1b:fillseq 1a:readmissing 1b:readmissing "
            "2b:fillseq 2a:fillseq 2b:readmissing 2a:readmissing ");
}

TEST_F(RunnerTest, ThePipeCarriesAnOutcomeWhole) {
  Outcome outcome;
  outcome.engine = "e";
  outcome.workload = "w";
  outcome.round = 3;
  outcome.error = "it \"failed\"\nbadly \xff";
  outcome.rows = {{"", "puts", 7, 9, 0.5, {1, 2, 3, 4}}};
  outcome.cpu_micros = 1.5;
  outcome.write_bytes = 8;
  outcome.engine_write_amplification = 2.5;
  const auto back = OutcomeFromJson(ToJson(outcome));
  ASSERT_TRUE(back.ok());
  EXPECT_EQ(ToJson(*back), ToJson(outcome));
  EXPECT_EQ(back->rows[0].latency.max, 4);
  EXPECT_FALSE(OutcomeFromJson("").ok());
  EXPECT_FALSE(OutcomeFromJson("{").ok());
}

TEST_F(RunnerTest, TheQuickRunOfTheProgramHasEveryRowAndNoFailure) {
  ExpectAQuickRun({*BeachDbEngine()}, AllWorkloads(2));
}

// The workload loops are the same for every engine, so a subset is enough. These workloads and
// their preparation steps call every method of an adapter.
TEST_F(RunnerTest, TheQuickRunOfEveryPeerHasNoFailure) {
  std::vector<Engine> peers = AllEngines();
  std::erase_if(peers, [](const Engine& e) { return e.name == "beachdb"; });
  if (peers.empty()) GTEST_SKIP() << "this build has no peers";
  const Plan plan = MakePlan(
      peers, {"fillsync-2", "syncbatch", "multiget16", "seek-10", "deleterange", "mixed sizes"});
  ExpectAQuickRun(plan.engines, plan.workloads);
}

TEST_F(RunnerTest, TheFeaturesRunOnEveryEngineThatHasThemAndOnNoOther) {
  const Plan plan = MakePlan(AllEngines(), {"transfer-4 hot", "transfersync-1", "refresh",
                                            "keyspaces", "add-4", "append"});
  const auto outcomes = RunPlan(plan);
  ASSERT_TRUE(outcomes.ok()) << outcomes.error().ToString();
  EXPECT_EQ(outcomes->size(), plan.workloads.size() * (RocksDbEngine() ? 2 : 1));
  for (const Outcome& outcome : *outcomes) {
    EXPECT_EQ(outcome.error, "") << outcome.engine << " " << outcome.workload;
    EXPECT_GT(outcome.Count(), 0u) << outcome.engine << " " << outcome.workload;
  }
}

}  // namespace
}  // namespace beachdb::bench::runner_test
