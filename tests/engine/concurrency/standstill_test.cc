// Pauses one thread at each of its steps in turn, while all other threads keep running. Whatever
// the paused thread has already read is as stale as possible when it resumes. If a race exists
// between two of its steps, one of these runs exposes it without needing a lucky seed.
//
// The tests run in the simulation. A step is any point at which the scheduler may switch threads
// (sim/sim_scheduler.h).
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::concurrency::standstill_test {
namespace {

// in nanoseconds; enough to finish all background work
constexpr std::uint64_t kRest = 1'000'000'000;

const std::vector<std::string_view> kKeys = {"conch", "limpet", "whelk"};

// Provides a database in which all keys always have the same value: the number of the latest write.
class StandstillTest : public testing::Test {
 protected:
  void Begin(std::uint64_t seed) {
    disk_.emplace();
    world_.emplace(*disk_, seed, SimWorld::Threads::kInterleaved);
    written_ = 0;
  }
  SimScheduler& threads() { return world_->scheduler(); }

  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static Db Open(const std::string& directory, Environment& world) {
    Options options;
    options.memory_budget = 4u << 20;
    options.write_buffer = options.table_size = 64u << 10;
    options.log = [](LogLevel, std::string_view) {};
    options.environment = &world;
    auto db = Db::Open(directory, options);
    EXPECT_TRUE(db.ok()) << db.error().ToString();
    return *std::move(db);
  }
  void Write(Db& db, Durability durability = Durability::kBuffered) {
    WriteBatch batch;
    for (const auto key : kKeys) Succeed(batch.Put(key, std::to_string(written_ + 1)));
    Succeed(db.Write(batch, {.durability = durability}));
    ++written_;
  }
  // Performs the next write as a bulk load. It does not increment written_.
  void Load(Db& db) const {
    auto tables = db.NewBulkLoad();
    ASSERT_TRUE(tables.ok());
    for (const auto key : kKeys) Succeed(tables->Add(key, std::to_string(written_ + 1)));
    Succeed(tables->Commit());
  }
  // Overwrites all keys and compacts, so that the old versions and their table files disappear.
  void Replace(Db& db) {
    Write(db);
    Succeed(db.Flush());
    Write(db);
    Succeed(db.CompactRange());
  }

  // Returns the number of the write that produced `values`. Fails the test if a value is missing or
  // the values differ.
  static std::uint64_t WriteOf(const std::vector<std::optional<std::string>>& values) {
    for (const auto& value : values) {
      EXPECT_EQ(value, values.front());
      EXPECT_TRUE(value.has_value()) << "a key is missing";
    }
    return values.empty() || !values.front() ? 0 : std::stoull(*values.front());
  }
  static std::uint64_t ReadAll(const Db& db, const Snapshot* snapshot = nullptr) {
    const auto values = db.MultiGet(kKeys, {.snapshot = snapshot});
    EXPECT_TRUE(values.ok()) << values.error().ToString();
    return values.ok() ? WriteOf(*values) : 0;
  }
  static std::uint64_t Walk(Iterator& it) {
    std::vector<std::optional<std::string>> values;
    for (it.SeekToFirst(); it.Valid(); it.Next()) values.emplace_back(it.value());
    EXPECT_TRUE(it.status().ok()) << it.status().ToString();
    EXPECT_EQ(values.size(), kKeys.size());
    return WriteOf(values);
  }

  // Pauses `call` at step `step` and again a few steps later, and replaces all data during both
  // pauses. `look` then returns the number of the write that `call` saw, which must be within the
  // duration of the call. Returns false if `call` has fewer than `step` steps.
  bool SeesOneState(std::uint64_t step, const std::function<void(Db&)>& call,
                    const std::function<std::uint64_t(Db&)>& look) {
    constexpr std::uint64_t kSoon = 4;  // steps
    Begin(step);
    bool stopped = false;
    world_->Run([&] {
      Db db = Open("/db", *world_);
      Replace(db);
      Write(db);
      const std::uint64_t before = written_;
      bool ended = false;
      const auto caller = threads().Spawn("caller", [&] {
        call(db);
        ended = true;
      });
      for (std::uint64_t stop = 1; stop <= 2; ++stop) {
        threads().StandStillAt("caller", stop == 1 ? step : kSoon);
        threads().WaitUntil("the caller", [&] { return ended || threads().standstills() == stop; });
        if (!ended) Replace(db);
      }
      stopped = threads().standstills() > 0;
      threads().Join(caller);
      const std::uint64_t after = written_;
      Replace(db);
      const std::uint64_t seen = look(db);
      EXPECT_GE(seen, before);
      EXPECT_LE(seen, after);
      Succeed(db.Close());
    });
    return stopped;
  }
  void SeesOneStateWhereverItStops(const std::function<void(Db&)>& call,
                                   const std::function<std::uint64_t(Db&)>& look) {
    std::uint64_t step = 1;
    for (; !HasFailure(); ++step) {
      SCOPED_TRACE(fmt::format("stands still at step {}", step));
      ASSERT_LT(step, 2000u) << "a call takes ever more steps";
      if (!SeesOneState(step, call, look)) break;
    }
    EXPECT_GT(step, 2u) << "nobody came between";
  }

  std::optional<SimDisk> disk_;
  std::optional<SimWorld> world_;
  std::uint64_t written_ = 0;
};

TEST_F(StandstillTest, AGetSeesOneState) {
  if (!kInvariants) GTEST_SKIP() << "only a build with invariants can stop a read halfway";
  std::uint64_t seen = 0;
  const auto look = [&](Db&) { return seen; };
  SeesOneStateWhereverItStops([&](Db& db) { seen = WriteOf({*db.Get("conch")}); }, look);
  SeesOneStateWhereverItStops([&](Db& db) { seen = ReadAll(db); }, look);
}

TEST_F(StandstillTest, AnIteratorShowsOneStateForAsLongAsItLives) {
  if (!kInvariants) GTEST_SKIP() << "only a build with invariants can stop a read halfway";
  std::optional<Iterator> it;
  SeesOneStateWhereverItStops([&](Db& db) { it.emplace(db.NewIterator()); },
                              [&](Db&) {
                                const std::uint64_t seen = Walk(*it);
                                it.reset();
                                return seen;
                              });
}

// A bulk load installs a new read state but keeps an empty memtable, which then receives the next
// write. A reader that holds the old read state must not see that write without the load.
TEST_F(StandstillTest, WhoSeesAWriteSeesTheLoadBeforeIt) {
  for (std::uint64_t step = 1; step <= 4; ++step) {
    Begin(step);
    world_->Run([&] {
      Db db = Open("/db", *world_);
      bool ended = false;
      const auto caller = threads().Spawn("caller", [&] {
        const auto values = *db.MultiGet(std::vector<std::string_view>{"conch", "later"});
        EXPECT_TRUE(values[0] || !values[1]) << "stands still at step " << step;
        ended = true;
      });
      threads().StandStillAt("caller", step);
      threads().WaitUntil("the caller", [&] { return ended || threads().standstills() == 1; });
      Load(db);
      Succeed(db.Put("later", "than the load"));
      threads().Join(caller);
    });
  }
}

TEST_F(StandstillTest, ASnapshotIsOneStateForAsLongAsItLives) {
  if (!kInvariants) GTEST_SKIP() << "only a build with invariants can stop a read halfway";
  std::optional<Snapshot> snapshot;
  SeesOneStateWhereverItStops([&](Db& db) { snapshot.emplace(db.GetSnapshot()); },
                              [&](Db& db) {
                                const std::uint64_t seen = ReadAll(db, &*snapshot);
                                snapshot.reset();
                                return seen;
                              });
}

TEST_F(StandstillTest, ABackupHoldsOneStateWithAllItsTables) {
  BackupOptions options;
  SeesOneStateWhereverItStops(
      [&](Db& db) {
        options.environment = &*world_;
        const auto made = CreateBackup(db, "/backups", options);
        EXPECT_TRUE(made.ok()) << made.error().ToString();
      },
      [&](Db&) -> std::uint64_t {
        const Status restored = RestoreBackup("/backups", 0, "/restored", options);
        EXPECT_TRUE(restored.ok()) << restored.ToString();
        return restored.ok() ? ReadAll(Open("/restored", *world_)) : 0;
      });
}

// Flushes and compactions may drop only versions that no snapshot can see, even if a snapshot is
// taken while they run.
TEST_F(StandstillTest, WhatASnapshotSeesStaysWhereverTheBackgroundStops) {
  for (const char* const thread : {"flush", "compact"}) {
    for (std::uint64_t step = 1; !HasFailure(); ++step) {
      SCOPED_TRACE(fmt::format("{} stands still at step {}", thread, step));
      Begin(step);
      world_->Run([&] {
        Db db = Open("/db", *world_);
        threads().StandStillAt(thread, step);
        for (const bool in_table : {false, true, true}) {
          Write(db);
          Succeed(db.Flush());
          if (!in_table) Write(db);
          const Snapshot snapshot = db.GetSnapshot();
          const std::uint64_t seen = written_;
          if (in_table) Succeed(db.DeleteRange("a", "z", {.durability = Durability::kBuffered}));
          Write(db);
          Succeed(db.Flush());
          threads().SleepUntil(threads().Now() + kRest);
          EXPECT_EQ(ReadAll(db, &snapshot), seen);
        }
        Succeed(db.Close());
      });
      if (threads().standstills() == 0) break;
    }
  }
}

// Bulk-loaded tables are added to the tree before their contents become visible, and a compaction
// can pick them up in between. It must keep the older versions, because readers still see those.
TEST_F(StandstillTest, AMergeKeepsWhatALoadReplacesUntilThatIsVisible) {
  // This many level 0 runs trigger a compaction. The bulk load adds the last one.
  constexpr int kRuns = 16;
  for (std::uint64_t step = 1; !HasFailure(); ++step) {
    SCOPED_TRACE(fmt::format("stands still at step {}", step));
    Begin(step);
    world_->Run([&] {
      Db db = Open("/db", *world_);
      for (int run = 1; run < kRuns; ++run) {
        Write(db);
        Succeed(db.Flush());
      }
      threads().StandStillAt("loader", step);
      bool ended = false;
      const auto loader = threads().Spawn("loader", [&] {
        Load(db);
        ended = true;
      });
      threads().WaitUntil("the loader", [&] { return ended || threads().standstills() > 0; });
      // The loader stays paused while this thread is runnable. Keep yielding, so that any
      // compaction that is due can finish.
      for (int turn = 0; turn < 2000 && !ended; ++turn) SimScheduler::Yield();
      const Snapshot snapshot = db.GetSnapshot();
      const std::uint64_t seen = ReadAll(db, &snapshot);
      EXPECT_GE(seen, written_);
      threads().Join(loader);
      Succeed(db.CompactRange());
      EXPECT_EQ(ReadAll(db, &snapshot), seen);
    });
    if (threads().standstills() == 0) break;
  }
}

// Once a reader has seen a synced write, the write must survive a power cut, even if it was not yet
// acknowledged to its writer.
TEST_F(StandstillTest, WhatIsVisibleIsDurableWhereverItsWriterStops) {
  const auto load = [this](Db& db) { Load(db); };
  const auto put = [this](Db& db) { Write(db, Durability::kSync); };
  for (const std::function<void(Db&)>& write : {std::function<void(Db&)>(put), {load}}) {
    bool stopped = true;
    for (std::uint64_t step = 1; stopped && !HasFailure(); ++step) {
      SCOPED_TRACE(fmt::format("stands still at step {}", step));
      Begin(step);
      std::uint64_t seen = 0;
      std::uint64_t cut = 0;
      world_->Run([&] {
        Db db = Open("/db", *world_);
        Write(db, Durability::kSync);
        threads().StandStillAt("writer", step);
        bool ended = false;
        const auto writer = threads().Spawn("writer", [&] {
          write(db);
          ended = true;
        });
        threads().WaitUntil("the writer", [&] { return ended || threads().standstills() > 0; });
        seen = ReadAll(db);
        cut = disk_->Mark();
        threads().Join(writer);
        Succeed(db.Close());
      });
      stopped = threads().standstills() > 0;
      const DiskJournal journal = disk_->TakeJournal();
      DiskHistory history(journal);
      history.AdvanceTo(cut);
      SimDisk after(history.Cut({DataFate::kLost, NameFate::kLost}, step));
      SimWorld world(after, step, SimWorld::Threads::kInline);
      EXPECT_GE(ReadAll(Open("/db", world)), seen);
    }
  }
}

}  // namespace
}  // namespace beachdb::concurrency::standstill_test
