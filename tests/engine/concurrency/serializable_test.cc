// Runs random transactions on several threads, beside batches, bulk loads, flushes and compactions.
// Each commit also writes a key of its own, whose seqno gives its place in the commit order. The
// test then runs the committed transactions one at a time in that order on a sorted map, where each
// read must give the same result. That rules out lost updates, write skew and phantoms.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"
#include "tests/support/transaction_steps.h"

namespace beachdb::concurrency::serializable_test {
namespace {

namespace steps = transaction_steps;
using Body = std::function<void(std::size_t thread)>;
using RunThreads = std::function<void(const Body&)>;

constexpr std::size_t kThreads = 4;
constexpr std::uint64_t kKeys = 12;

void Ignore(LogLevel /*level*/, std::string_view /*line*/) {}

void OnRealThreads(const Body& body) {
  std::vector<std::jthread> threads;
  threads.reserve(kThreads);
  for (std::size_t i = 0; i < kThreads; ++i) threads.emplace_back(body, i);
}

// Opens a database on `fs` in a simulation, and passes it to `test`.
void Simulate(FileSystem& fs, std::uint64_t seed,
              const std::function<void(Db&, const RunThreads&, SimWorld&)>& test) {
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
  SimWorld world(fs, seed, SimWorld::Threads::kInterleaved);
  const RunThreads run = [&](const Body& body) {
    std::vector<SimScheduler::ThreadId> threads(kThreads);
    for (std::size_t i = 0; i < kThreads; ++i) {
      threads[i] = world.scheduler().Spawn(std::to_string(i), [&body, i] { body(i); });
    }
    for (const auto thread : threads) world.scheduler().Join(thread);
  };
  world.Run([&] {
    auto db = Db::Open("/db", {.log = Ignore, .environment = &world});
    ASSERT_TRUE(db.ok());
    test(*db, run, world);
  });
}

struct Committed {
  std::string name;  // the key that only this commit writes; empty if it has no writes
  std::vector<std::pair<steps::Step, std::string>> seen;
};

Status LoadOneKey(Db& db, Random& random, Committed& commit) {
  const std::string key = steps::RandomKey(random, kKeys);
  commit.seen.push_back({{steps::Step::Op::kPut, key, "", commit.name, ""}, "ok"});
  ASSIGN_OR_RETURN(BulkLoad load, db.NewBulkLoad());
  RETURN_IF_ERROR(load.Add(key, commit.name));
  RETURN_IF_ERROR(load.Add(commit.name, ""));
  return load.Commit();
}

Status RunOneTransaction(Db& db, Random& random, Committed& commit) {
  Transaction txn = db.BeginTransaction();
  bool writes = false;
  for (std::uint64_t i = 1 + random.Uniform(4); i > 0; --i) {
    const steps::Step step = steps::RandomStep(random, kKeys, commit.name);
    commit.seen.emplace_back(step, RunStep(step, txn));
    writes = writes || step.writes();
  }
  if (random.OneIn(15)) RETURN_IF_ERROR(random.OneIn(2) ? db.Flush() : db.CompactRange());
  if (writes) {
    RETURN_IF_ERROR(txn.Put(commit.name, ""));
  } else {
    commit.name.clear();
  }
  return txn.Commit({.durability = random.OneIn(2) ? Durability::kSync : Durability::kBuffered});
}

bool Explains(steps::Contents& contents, const Committed& commit) {
  return std::all_of(commit.seen.begin(), commit.seen.end(), [&](const auto& step_and_result) {
    return RunStep(step_and_result.first, contents) == step_and_result.second;
  });
}

void CheckSerialOrder(Db& db, const std::vector<std::vector<Committed>>& histories) {
  std::map<std::uint64_t, const Committed*> in_order;
  std::vector<const Committed*> readers;
  for (const auto& history : histories) {
    for (const Committed& commit : history) {
      if (commit.name.empty()) {
        readers.push_back(&commit);
      } else {
        in_order[db.History(commit.name)->at(0).seqno] = &commit;
      }
    }
  }
  steps::Contents contents;
  const auto is_explained = [&](const Committed* reader) { return Explains(contents, *reader); };
  std::erase_if(readers, is_explained);
  for (const auto& [seqno, commit] : in_order) {
    ASSERT_TRUE(Explains(contents, *commit)) << commit->name << " has read stale data";
    std::erase_if(readers, is_explained);
  }
  EXPECT_TRUE(readers.empty()) << "a transaction without writes saw a state that never existed";
  EXPECT_EQ(steps::ContentsOf(db), contents);
}

void CheckRandomHistory(Db& db, const RunThreads& run, std::uint64_t seed, int attempts) {
  std::vector<std::vector<Committed>> histories(kThreads);
  run([&](std::size_t thread) {
    Random random(seed * kThreads + thread);
    for (int i = 0; i < attempts; ++i) {
      Committed commit{"t" + std::to_string(thread) + "." + std::to_string(i), {}};
      const Status done =
          random.OneIn(25) ? LoadOneKey(db, random, commit) : RunOneTransaction(db, random, commit);
      if (done.ok()) {
        histories[thread].push_back(std::move(commit));
      } else {
        ASSERT_TRUE(done.error().code() == Code::kConflict && !commit.name.empty())
            << done.ToString();
      }
    }
  });
  CheckSerialOrder(db, histories);
}

TEST(SerializableTest, SimulatedHistoriesHaveASerialOrder) {
  CampaignSeeds seeds(SampleSize(20, 4));
  while (const auto seed = seeds.Next()) {
    SimDisk disk;
    Simulate(disk, *seed, [&](Db& db, const RunThreads& run, SimWorld&) {
      CheckRandomHistory(db, run, *seed, 30);
    });
  }
}

TEST(SerializableTest, HistoriesOfRealThreadsHaveASerialOrder) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
  Db db = Db::OpenInMemory({.log = Ignore}).value();
  CheckRandomHistory(db, OnRealThreads, seed, 400);
}

// Takes the one free place in a range. A second thread that also finds it free is a phantom.
Status TakePlace(Db& db, const std::string& key) {
  return db.Transact([&](Transaction& txn) {
    Iterator it = txn.NewIterator({.prefix = "place/"});
    it.SeekToFirst();
    return it.Valid() ? OkStatus() : txn.Put(key, "");
  });
}

// The rival writes into the range while the transaction stands still at one of its steps. The
// transaction must either see that write, or come before it in the commit order.
void TakePlaceBesideRival(std::uint64_t step, const std::function<Status(Db&)>& rival) {
  SCOPED_TRACE("step " + std::to_string(step));
  SimDisk disk;
  Simulate(disk, step, [&](Db& db, const RunThreads&, SimWorld& world) {
    ASSERT_TRUE(db.Put("other", "").ok());
    SimScheduler& threads = world.scheduler();
    const std::uint64_t before = threads.standstills();
    bool done = false;
    threads.StandStillAt("taker", step);
    const auto taker = threads.Spawn("taker", [&] {
      EXPECT_TRUE(TakePlace(db, "place/taker").ok());
      done = true;
    });
    threads.WaitUntil("the standstill", [&] { return done || threads.standstills() > before; });
    ASSERT_TRUE(rival(db).ok() && db.Put("other", "").ok());
    threads.Join(taker);
    const auto taken = db.History("place/taker");
    EXPECT_TRUE(taken->empty() || taken->at(0).seqno < db.History("place/rival")->at(0).seqno);
  });
}

TEST(SerializableTest, NoWriteSlipsIntoAScannedRangeDuringTheCommit) {
  const auto load = [](Db& db) -> Status {
    ASSIGN_OR_RETURN(BulkLoad bulk, db.NewBulkLoad());
    RETURN_IF_ERROR(bulk.Add("place/rival", ""));
    return bulk.Commit();
  };
  for (std::uint64_t step = 1; step <= 40; ++step) {
    TakePlaceBesideRival(step, [](Db& db) { return db.Put("place/rival", ""); });
    TakePlaceBesideRival(step, load);
  }
}

TEST(SerializableTest, TransactMakesProgressOnOneContendedKey) {
  const auto increment = [](Transaction& txn) -> Status {
    RETURN_IF_ERROR(txn.Add("n", 1));
    return OkStatus();
  };
  for (std::uint64_t seed = 1; seed <= SampleSize(6, 2); ++seed) {
    SimDisk disk;
    SimWorld* slow = nullptr;
    disk.DuringSync([&] {
      if (slow != nullptr) slow->clock().SleepNanos(1'000'000);
      return OkStatus();
    });
    Simulate(disk, seed, [&](Db& db, const RunThreads& run, SimWorld& world) {
      slow = &world;
      run([&](std::size_t) {
        for (int i = 0; i < 40; ++i) ASSERT_TRUE(db.Transact(increment, {.max_attempts = 12}).ok());
      });
      EXPECT_EQ(db.Get("n").value(), std::to_string(40 * kThreads));
    });
  }
}

void CheckUpdatesLoseNothing(Db& db, const RunThreads& run, std::size_t rounds) {
  std::vector<std::vector<std::int64_t>> numbers(kThreads);
  run([&](std::size_t thread) {
    for (std::size_t i = 0; i < rounds; ++i) {
      numbers[thread].push_back(db.Add("n", 1).value());
      ASSERT_TRUE(db.Append("s", "x", {.durability = Durability::kBuffered}).ok());
      ASSERT_TRUE(thread != 0 || i % 16 != 0 || db.Flush().ok());
    }
  });
  std::vector<std::int64_t> all;
  for (const auto& own : numbers) all.insert(all.end(), own.begin(), own.end());
  std::sort(all.begin(), all.end());
  for (std::size_t i = 0; i < all.size(); ++i) ASSERT_EQ(all[i], static_cast<std::int64_t>(i + 1));
  EXPECT_EQ(db.Get("s").value(), std::string(rounds * kThreads, 'x'));
}

TEST(ContendedUpdateTest, EachAddGetsANumberOfItsOwn) {
  Db real = Db::OpenInMemory({.log = Ignore}).value();
  CheckUpdatesLoseNothing(real, OnRealThreads, 500);
  for (std::uint64_t seed = 1; seed <= SampleSize(6, 2); ++seed) {
    SimDisk disk;
    Simulate(disk, seed, [](Db& db, const RunThreads& run, SimWorld&) {
      CheckUpdatesLoseNothing(db, run, 20);
    });
  }
}

TEST(ContendedUpdateTest, NoResultDependsOnAWriteThatFindsTheDiskFull) {
  SimDisk disk;
  FaultFileSystem fs(disk);
  Simulate(fs, 1, [&](Db& db, const RunThreads&, SimWorld&) {
    ASSERT_TRUE(db.Put("n", "1").ok() && db.Put("old", "1").ok());
    WriteBatch text;
    ASSERT_TRUE(text.Put("n", std::string(300'000, 'x')).ok());
    Transaction reads_n = db.BeginTransaction();
    ASSERT_TRUE(reads_n.Add("n", 1).ok());
    Transaction deletes = db.BeginTransaction();
    ASSERT_TRUE(deletes.Get("old").ok() && deletes.Delete("old").ok());
    WriteRequest requests[] = {{.batch = &text},
                               {.kind = RequestKind::kAdd, .key = "n", .delta = 1},
                               {.kind = RequestKind::kCommit, .transaction = &reads_n},
                               {.kind = RequestKind::kCommit, .transaction = &deletes}};
    fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
    db.WriteMixed(requests);
    fs.Heal();
    for (std::size_t i = 0; i < 3; ++i) {
      EXPECT_TRUE(!requests[i].result.ok() && requests[i].result.error().code() == Code::kNoSpace)
          << i << ": " << requests[i].result.ToString();
    }
    EXPECT_TRUE(requests[3].result.ok()) << "a transaction that only deletes needs no space";
    EXPECT_EQ(db.Get("n").value(), "1");
  });
}

}  // namespace
}  // namespace beachdb::concurrency::serializable_test
