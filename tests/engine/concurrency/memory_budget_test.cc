// Changes the memory budget from several threads while they read and write more data than the
// smallest budget holds. The test runs with simulated threads, and with real threads for
// ThreadSanitizer.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "sstable/part_rules.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/test_world.h"
#include "tests/support/value_work.h"

namespace beachdb::concurrency::memory_budget_test {
namespace {

using Actors = std::vector<std::function<void()>>;

constexpr std::size_t kBudgetMin = 4u << 20;
constexpr std::uint64_t kKeys = 6000;
constexpr int kRounds = 8;

std::string Key(std::uint64_t i) { return fmt::format("key{:05}", i); }
std::string ValueOf(std::string_view key) { return fmt::format("{:<1000}", key); }
void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }

// Sets a budget that is too small for the data, or one that holds all of it.
void ChangeBudget(Db& db, Random& random) {
  Succeed(db.SetMemoryBudget(kBudgetMin + random.Uniform(random.OneIn(2) ? 1u << 20 : 32u << 20)));
}

void Write(Db& db, std::uint64_t seed) {
  Random random(seed);
  for (int round = 0; round < kRounds; ++round) {
    for (int i = 0; i < 40; ++i) {
      const std::string key = Key(random.Uniform(kKeys));
      Succeed(db.Put(key, ValueOf(key), {.durability = Durability::kBuffered}));
    }
    ChangeBudget(db, random);
  }
}

void Get(Db& db, std::uint64_t seed) {
  Random random(seed);
  for (int round = 0; round < kRounds; ++round) {
    const std::string pinned_key = Key(random.Uniform(kKeys));
    const auto pinned = db.GetPinned(pinned_key);
    for (int i = 0; i < 200; ++i) {
      const std::string key = Key(random.Uniform(kKeys));
      const auto value = db.Get(key);
      ASSERT_TRUE(value.ok() && *value == ValueOf(key)) << key;
    }
    ChangeBudget(db, random);
    ASSERT_TRUE(pinned.ok() && pinned->has_value() && (*pinned)->view() == ValueOf(pinned_key));
  }
}

// Reads all keys, and changes the budget while the iterator is open.
void Scan(Db& db, std::uint64_t seed) {
  Random random(seed);
  Iterator it = db.NewIterator();
  for (int round = 0; round < 2; ++round) {
    std::uint64_t count = 0;
    for (it.SeekToFirst(); it.Valid(); it.Next(), ++count) {
      if (random.OneIn(kKeys / 2)) ChangeBudget(db, random);
      ASSERT_TRUE(it.key() == Key(count) && it.value() == ValueOf(it.key())) << count;
    }
    Succeed(it.status());
    ASSERT_EQ(count, kKeys);
  }
}

// Creates the tables, and fills the block cache beyond the smallest budget.
void Fill(Db& db) {
  auto load = db.NewBulkLoad();
  ASSERT_TRUE(load.ok()) << load.error().ToString();
  for (std::uint64_t i = 0; i < kKeys; ++i) Succeed(load->Add(Key(i), ValueOf(Key(i))));
  Succeed(load->Commit());
  for (std::uint64_t i = 0; i < kKeys; i += 2) ASSERT_TRUE(db.Get(Key(i)).ok());
  EXPECT_GT(db.GetStats().block_cache_bytes, kBudgetMin);
}

// Odd seeds use partitioned tables, whose blocks are in the hash table that a change replaces.
void RunActors(Environment& world, std::uint64_t seed,
               const std::function<void(const Actors&)>& run_together) {
  std::optional<ScopedTinyParts> tiny;
  if (seed % 2 == 1) tiny.emplace();
  auto db = Db::Open("/db", {.memory_budget = 32u << 20,
                             .write_buffer = 64u << 10,
                             .table_size = 1u << 20,
                             .log = [](LogLevel, std::string_view) {},
                             .environment = &world});
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  Fill(*db);
  run_together({[&] { Write(*db, 4 * seed); }, [&] { Write(*db, 4 * seed + 1); },
                [&] { Get(*db, 4 * seed + 2); }, [&] { Scan(*db, 4 * seed + 3); }});
  Succeed(db->SetMemoryBudget(kBudgetMin));
  EXPECT_LE(db->GetStats().block_cache_bytes, kBudgetMin);
  EXPECT_EQ(FirstProblem(*db), "");
  Succeed(db->Close());
}

TEST(MemoryBudgetRaceTest, NoSimulatedInterleavingChangesAnAnswer) {
  CampaignSeeds seeds(2);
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

TEST(MemoryBudgetRaceTest, NoRealInterleavingChangesAnAnswer) {
  CampaignSeeds seeds(2);
  for (auto seed = seeds.Next(); seed && !HasFailure(); seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    SimDisk disk;
    TestWorld world(disk);
    RunActors(world, *seed, [](const Actors& actors) {
      std::vector<std::thread> threads(actors.begin(), actors.end());
      for (std::thread& thread : threads) thread.join();
    });
  }
}

}  // namespace
}  // namespace beachdb::concurrency::memory_budget_test
