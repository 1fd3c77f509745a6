// Records the histories of threads that share a database across crashes, and checks that a single
// commit order explains every result (see recorder.h).
//
// In the simulated test, a seed determines how writers, flushes, compactions and the crash
// interleave, so a failure can be replayed exactly. The real test uses operating system threads, so
// that TSan can check them, and imitates a crash by failing all writes from some point on. Its
// replays depend on thread scheduling.
//
// Both tests are short by default. BEACHDB_SECONDS=n runs each for n seconds. BEACHDB_SEED=n sets
// the first seed, or the only seed if BEACHDB_SECONDS is not set. The tests print counts of
// histories, lives (runs from open to crash), commits, reads, scans and unknown outcomes.
#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "sim/fault_environment.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/engine/concurrency/recorder.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/scratch.h"
#include "tests/support/value_work.h"

namespace beachdb::concurrency::history_test {
namespace {

struct Totals {
  std::uint64_t histories = 0, lives = 0, commits = 0, refused = 0, reads = 0, scans = 0,
                unknown = 0;
  ValueWork values;
  void Add(const Recorder& recorder, std::uint64_t lives_of_it) {
    const Recorder::Counts counts = recorder.counts();
    ++histories;
    lives += lives_of_it;
    commits += counts.commits;
    refused += counts.refused;
    reads += counts.reads;
    scans += counts.scans;
    unknown += counts.unknown;
  }
};

// Opens a database whose TTL clock is fixed at kNow.
Result<Db> OpenNow(const std::string& directory, const Options& options) {
  auto db = Db::Open(directory, options);
  if (!db.ok()) return db;
  if (Status set = db->SetClock([] { return kNow; }); !set.ok()) return set.error();
  return db;
}

Options SmallOptions(Random& random, Environment& world) {
  Options options;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.table_size = 64u << 10;
  options.block_size = 512;
  options.compaction_threads = 1 + static_cast<int>(random.Uniform(2));
  options.memtable = random.OneIn(3) ? MemTableKind::kSkipList : MemTableKind::kRadixTree;
  options.filter_bits_per_key = random.OneIn(2) ? 0 : 10;
  options.log = [](LogLevel, std::string_view) {};
  options.environment = &world;
  return options;
}

// ---- simulated ----------------------------------------------------------------------------------

// Opens the database on `disk`, runs the workers, and crashes at a random point. On return, `disk`
// holds the state that the crash left.
void SimulateLife(std::optional<SimDisk>& disk, Recorder& recorder, std::uint32_t threads,
                  std::uint64_t seed, bool power, ValueWork& values) {
  Random random(seed);
  std::uint64_t crash_event = 0;
  std::uint64_t crash_moment = 0;
  {
    SimWorld world(*disk, seed, SimWorld::Threads::kInterleaved);
    const Options options = SmallOptions(random, world);
    const int steps = 20 + static_cast<int>(random.Uniform(40));
    std::uint64_t yields = random.Uniform(random.OneIn(2) ? 300 : 4000);
    world.Run([&] {
      auto db = OpenNow("/db", options);
      ASSERT_TRUE(db.ok()) << db.error().ToString();
      recorder.Recovered(*db);
      const Life life{*db, options, "/", seed};
      std::vector<SimScheduler::ThreadId> workers;
      for (std::uint32_t t = 0; t < threads; ++t) {
        workers.push_back(world.scheduler().Spawn("worker " + std::to_string(t),
                                                  [&, t] { recorder.Work(t, life, steps); }));
      }
      workers.push_back(world.scheduler().Spawn("crash", [&] {
        for (; yields > 0; --yields) SimScheduler::Yield();
        crash_event = disk->Mark();
        crash_moment = recorder.Tick();
      }));
      for (const auto worker : workers) world.scheduler().Join(worker);
      values.Add(ValueWork::Of(*db));
      EXPECT_TRUE(db->Close().ok());
    });
  }
  CutPolicy policy{DataFate::kKept, NameFate::kKept};
  if (power) {
    policy = {static_cast<DataFate>(random.Uniform(9)), static_cast<NameFate>(random.Uniform(4))};
  }
  const DiskJournal journal = disk->TakeJournal();
  DiskHistory history(journal);
  history.AdvanceTo(crash_event);
  disk.emplace(history.Cut(policy, random.Next()));
  recorder.CrashedAt(crash_moment);
}

void SimulateHistory(std::uint64_t seed, Totals& totals) {
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed) +
               " tests_engine_concurrency --gtest_filter='*Simulated*'");
  Random random(seed);
  const bool power = random.OneIn(2);
  const auto threads = static_cast<std::uint32_t>(2 + random.Uniform(5));
  Recorder recorder(threads, power ? Recorder::Writes::kAllSynced : Recorder::Writes::kMixed,
                    Recorder::Failures::kNone);
  std::optional<SimDisk> disk(std::in_place);
  constexpr std::uint64_t kLives = 3;
  for (std::uint64_t life = 0; life < kLives && !testing::Test::HasFailure(); ++life) {
    SimulateLife(disk, recorder, threads, seed * 10 + life, power, totals.values);
  }
  // Check the state that the last crash left.
  SimWorld world(*disk, seed, SimWorld::Threads::kInline);
  auto db = OpenNow("/db", SmallOptions(random, world));
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  recorder.Recovered(*db);
  EXPECT_TRUE(db->Close().ok());
  EXPECT_EQ(recorder.Verdict(), "");
  totals.Add(recorder, kLives);
}

// ---- real ---------------------------------------------------------------------------------------

void RealHistory(std::uint64_t seed, Totals& totals) {
  SCOPED_TRACE("seed " + std::to_string(seed) + " of BEACHDB_SEED, tests_engine_concurrency");
  Random random(seed);
  constexpr std::uint32_t kThreads = 4;
  const std::string directory =
      ScratchDirectory("beachdb_history_" + std::to_string(getpid())) + '/';
  std::filesystem::remove_all(directory);
  FaultEnvironment world;
  Recorder recorder(kThreads, Recorder::Writes::kMixed, Recorder::Failures::kWhileDying);
  constexpr std::uint64_t kLives = 2;
  for (std::uint64_t life = 0; life <= kLives && !testing::Test::HasFailure(); ++life) {
    const Options options = SmallOptions(random, world);
    auto db = OpenNow(directory + "db", options);
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    recorder.Recovered(*db);
    if (life == kLives) {
      EXPECT_TRUE(db->Close().ok());
      break;
    }
    world.faults().FreezeAfter(random.Uniform(4000));
    const Life now{*db, options, directory, seed * 10 + life};
    std::vector<std::thread> threads;
    for (std::uint32_t t = 0; t < kThreads; ++t) {
      threads.emplace_back([&, t] { recorder.Work(t, now, 150); });
    }
    for (std::thread& thread : threads) thread.join();
    totals.values.Add(ValueWork::Of(*db));
    world.faults().Freeze();
    static_cast<void>(db->Close());  // fails harmlessly, as all writes are blocked
    world.faults().Heal();
  }
  EXPECT_EQ(recorder.Verdict(), "");
  totals.Add(recorder, kLives);
  std::filesystem::remove_all(directory);
}

// ---- campaigns ----------------------------------------------------------------------------------

template <typename Try>
void Campaign(const char* name, std::uint64_t quick, Try try_one) {
  CampaignSeeds seeds(quick);
  Totals totals;
  while (const auto seed = seeds.Next()) {
    std::cerr << "seed " << *seed << '\n';  // identifies the seed if the process crashes
    try_one(*seed, totals);
    if (testing::Test::HasFailure()) break;
  }
  EXPECT_GT(totals.commits, 0u);
  EXPECT_GT(totals.scans, 0u);
  if (totals.histories >= quick) {
    EXPECT_GT(totals.values.collections, 0u) << "no history has reached a collection";
  }
  std::cout << "PROOF " << name << " histories=" << totals.histories << " lives=" << totals.lives
            << " commits=" << totals.commits << " refused=" << totals.refused
            << " reads=" << totals.reads << " scans=" << totals.scans
            << " unknown=" << totals.unknown << " first_seed=" << seeds.first()
            << " failures=" << (testing::Test::HasFailure() ? 1 : 0) << '\n';
}

TEST(HistoryTest, SimulatedThreadsAcrossCrashesAreLinearizable) {
  Campaign("interleavings", 40, SimulateHistory);
}

TEST(HistoryTest, RealThreadsAcrossCrashesAreLinearizable) {
  Campaign("real-threads", 6, RealHistory);
}

}  // namespace
}  // namespace beachdb::concurrency::history_test
