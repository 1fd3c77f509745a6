// One thread stands still at each of its steps in turn, while all the others go on: what it has
// seen by then is as old as it can be when it goes on. So where the order of two steps matters, one
// of these runs has everything between them, and no seed must be lucky.
//
// Simulated; a step is wherever another thread may go on (sim/sim_scheduler.h).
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

constexpr std::uint64_t kRest = 1'000'000'000;  // nanoseconds: all that can be done is done by then

const std::vector<std::string_view> kKeys = {"conch", "limpet", "whelk"};

// A database whose keys always have one value: the number of the write that was the last.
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
  // The next write, as tables. It counts for whoever asks later.
  void Load(Db& db) const {
    auto tables = db.NewBulkLoad();
    ASSERT_TRUE(tables.ok());
    for (const auto key : kKeys) Succeed(tables->Add(key, std::to_string(written_ + 1)));
    Succeed(tables->Commit());
  }
  // All that was written before is replaced, on the disk, too.
  void Replace(Db& db) {
    Write(db);
    Succeed(db.Flush());
    Write(db);
    Succeed(db.CompactRange());
  }

  // Which write the values are of. None, or several: fails.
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

  // `call` stands still at its n-th step, and once more soon after; both times everything is
  // replaced. Then `look` says which write it has seen. False: it has fewer steps.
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
  std::uint64_t seen = 0;
  const auto look = [&](Db&) { return seen; };
  SeesOneStateWhereverItStops([&](Db& db) { seen = WriteOf({*db.Get("conch")}); }, look);
  SeesOneStateWhereverItStops([&](Db& db) { seen = ReadAll(db); }, look);
}

TEST_F(StandstillTest, AnIteratorShowsOneStateForAsLongAsItLives) {
  std::optional<Iterator> it;
  SeesOneStateWhereverItStops([&](Db& db) { it.emplace(db.NewIterator()); },
                              [&](Db&) {
                                const std::uint64_t seen = Walk(*it);
                                it.reset();
                                return seen;
                              });
}

// A load changes the state, and leaves an empty memtable as it is: that gets the next write.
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

// What is given up as seen by nobody is seen by nobody, whenever that was decided.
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

// Tables that are loaded are in the tree before anybody sees what they hold, and merges find them
// there: what the load replaces is seen until then.
TEST_F(StandstillTest, AMergeKeepsWhatALoadReplacesUntilThatIsVisible) {
  constexpr int kRuns = 16;  // of level 0, which make a merge due: the load is the last of them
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
      // It stands for as long as this thread can go on: until the merge is done, if one is due.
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

// Whoever has seen a synced write sees it again, though its writer was never told.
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
