// Reads large values while flushes, compactions and collections replace the value tables. No read
// may miss its value, and the manifest may refuse no edit. The test runs with simulated threads,
// and with real threads for ThreadSanitizer.
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/test_world.h"
#include "tests/support/value_work.h"

namespace beachdb::concurrency::value_gc_test {
namespace {

using Actors = std::vector<std::function<void()>>;

constexpr int kRounds = 24;
constexpr std::uint64_t kKeys = 12;

std::string Key(char owner, std::uint64_t i) { return owner + std::to_string(100 + i); }
std::string ValueOf(std::string_view key) { return std::string(key) + std::string(2100, 'v'); }
void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }

// Each flush adds a tiny value table, and each overwrite of a key leaves a dead value.
void Flush(Db& db, std::uint64_t seed) {
  Random random(seed);
  for (int round = 0; round < kRounds; ++round) {
    const std::string key = Key('f', random.Uniform(kKeys));
    Succeed(db.Put(key, ValueOf(key), {.durability = Durability::kBuffered}));
    Succeed(db.Flush());
  }
}

// Each compaction separates a loaded value, so two kinds of jobs add value tables at the same time.
void LoadAndCompact(Db& db) {
  for (int round = 0; round < kRounds / 2; ++round) {
    const std::string key = Key('l', static_cast<std::uint64_t>(round));
    {
      auto load = db.NewBulkLoad();
      Succeed(load->Add(key, ValueOf(key)));
      Succeed(load->Add(key + '~', ValueOf(key + '~')));
      Succeed(load->Commit());
    }
    Succeed(db.Delete(key + '~'));
    Succeed(db.CompactRange(key, key + '~'));
  }
}

void Read(const Db& db) {
  for (int round = 0; round < kRounds; ++round) {
    std::vector<std::string> keys;
    Iterator it = db.NewIterator({.fill_cache = false, .prefix = "f"});
    for (it.SeekToLast(); it.Valid(); it.Prev()) {
      ASSERT_TRUE(it.value() == ValueOf(it.key())) << it.key();
      keys.emplace_back(it.key());
    }
    Succeed(it.status());
    std::vector<KeyLookup> lookups;
    for (const std::string& key : keys) lookups.push_back({key});
    db.LookupMany(lookups, {.fill_cache = round % 4 == 0});
    for (const KeyLookup& lookup : lookups) {
      ASSERT_TRUE(lookup.value && lookup.value->view() == ValueOf(lookup.key))
          << lookup.key << ": " << lookup.status.ToString();
    }
  }
}

void RunActors(Environment& world, std::uint64_t seed,
               const std::function<void(const Actors&)>& run_together) {
  std::atomic<int> warnings{0};
  auto db = Db::Open("/db", {.memory_budget = 4u << 20,
                             .write_buffer = 64u << 10,
                             .compaction_threads = 3,
                             .table_size = 64u << 10,
                             .log =
                                 [&](LogLevel level, std::string_view line) {
                                   if (level >= LogLevel::kWarning && warnings++ == 0)
                                     ADD_FAILURE() << line;
                                 },
                             .environment = &world});
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  for (std::uint64_t i = 0; i < kKeys; ++i) Succeed(db->Put(Key('f', i), ValueOf(Key('f', i))));
  run_together({[&] { Flush(*db, seed); }, [&] { LoadAndCompact(*db); }, [&] { Read(*db); }});
  EXPECT_EQ(FirstProblem(*db), "");
  EXPECT_TRUE(ValueWork::Of(*db).IncludesCopies());
  Succeed(db->Close());
}

TEST(CollectionRaceTest, NoSimulatedInterleavingLosesAValue) {
  CampaignSeeds seeds(3);
  for (auto seed = seeds.Next(); seed && !HasFailure(); seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    SimDisk disk;
    SimWorld world(disk, *seed, SimWorld::Threads::kInterleaved);
    world.Run([&] {
      RunActors(world, *seed, [&](const Actors& actors) {
        std::vector<SimScheduler::ThreadId> threads;
        for (const auto& actor : actors) threads.push_back(world.scheduler().Spawn("actor", actor));
        for (const SimScheduler::ThreadId thread : threads) world.scheduler().Join(thread);
      });
    });
  }
}

TEST(CollectionRaceTest, NoRealInterleavingLosesAValue) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
  SimDisk disk;
  TestWorld world(disk);
  RunActors(world, seed, [](const Actors& actors) {
    std::vector<std::thread> threads(actors.begin(), actors.end());
    for (std::thread& thread : threads) thread.join();
  });
}

}  // namespace
}  // namespace beachdb::concurrency::value_gc_test
