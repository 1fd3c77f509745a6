// Tests when a collection runs in addition to the jobs of the compaction threads.
#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "io/environment_over.h"
#include "io/executor.h"
#include "tests/support/value_db.h"

namespace beachdb::extra_collection_test {
namespace {

// An environment whose executor can run out of memory once when it schedules a compaction.
class FailingScheduler final : public EnvironmentOver<FaultFileSystem> {
 public:
  explicit FailingScheduler(SimWorld& world) : EnvironmentOver(world), world_(world) {}

  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return std::unique_ptr<Executor>(std::make_unique<Forwarder>(
        world_.MakeExecutor(compaction_threads).value(), fails_to_schedule));
  }

  bool fails_to_schedule = false;

 private:
  class Forwarder final : public Executor {
   public:
    Forwarder(std::unique_ptr<Executor> base, bool& fails)
        : base_(std::move(base)), fails_(fails) {}
    void Schedule(Lane lane, std::function<void()> task) override {
      if (lane == Lane::kCompact && std::exchange(fails_, false)) throw std::bad_alloc();
      base_->Schedule(lane, std::move(task));
    }
    void SetAlarm(std::uint64_t nanos, const std::function<void()>& ring) override {
      base_->SetAlarm(nanos, ring);
    }
    void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { base_->Wait(mu, cv); }
    void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor what) override {
      base_->WaitWhile(word, value, what);
    }
    void WakeAll(std::atomic<std::uint32_t>& word) override { base_->WakeAll(word); }
    bool Yield() override { return base_->Yield(); }

   private:
    const std::unique_ptr<Executor> base_;
    bool& fails_;
  };

  SimWorld& world_;
};

class ExtraCollectionTest : public testing::Test, protected ValueDb {
 protected:
  static constexpr int kKeys = 200;

  ExtraCollectionTest() {
    options.compaction_threads = 1;
    options.environment = &environment;
    Open();
    Fill(0, kKeys);
    Succeed(db->CompactRange());
    Wait(2);
  }
  ~ExtraCollectionTest() override { db.reset(); }

  // Lets all other scheduled tasks start whenever a job first reads one of the current value
  // tables, and records how many collections then run at once.
  void WatchValueTables() {
    for (const ValueTableStats& table : values().tables) {
      if (!watched_.insert(table.number).second) continue;
      WhenRead(table.number, [this] { RunOtherTasks(); });
    }
  }
  // Works like WatchValueTables, but all reads of those tables fail.
  void FailValueReads() {
    for (const ValueTableStats& table : values().tables) {
      fs.Inject({.ops = {FileOp::kRead},
                 .name = TableName(table.number),
                 .then = [this](const FileCall&) { RunOtherTasks(); }});
    }
  }
  void DeleteMostValues() {
    for (int i = 0; i < kKeys; ++i) {
      if (i % 4 != 0) Delete(i);
    }
    Succeed(db->Flush());
  }
  void ExpectAPauseToCollectWith(std::size_t jobs) {
    WatchValueTables();
    Wait(4);
    EXPECT_EQ(most_at_once, jobs);
    EXPECT_LE(values().bytes, model.size() * kLarge * 15 / 10);
    EXPECT_EQ(db->GetStats().background_error, "");
    fs.Heal();
    ExpectIntact();
  }

  FailingScheduler environment{world};
  std::size_t most_at_once = 0;

 private:
  void RunOtherTasks() {
    most_at_once = std::max(most_at_once, ++running_);
    world.RunTasks();
    --running_;
  }

  std::set<std::uint64_t> watched_;
  std::size_t running_ = 0;
};

TEST_F(ExtraCollectionTest, EveryPauseRunsTwoCollectionsAtOnce) {
  for (int pause = 0; pause < 2; ++pause) {
    most_at_once = 0;
    DeleteMostValues();
    ExpectAPauseToCollectWith(2);
    Fill(0, kKeys);
    Succeed(db->CompactRange());
  }
}

TEST_F(ExtraCollectionTest, NoneRunsWhileWritesContinue) {
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < kKeys; ++i) {
      if ((i * 7 + round * round) % 11 < 3) Put(i);
    }
    Succeed(db->Flush());
    WatchValueTables();
    world.RunTasks();
  }
  EXPECT_EQ(most_at_once, 1u);
}

TEST_F(ExtraCollectionTest, NoneRunsOnANearlyFullDisk) {
  DeleteMostValues();
  fs.LimitSpace(options.table_size);
  ExpectAPauseToCollectWith(1);
}

TEST_F(ExtraCollectionTest, NoneRunsIfTheFreeSpaceIsUnknown) {
  DeleteMostValues();
  fs.Inject({.ops = {FileOp::kFreeSpace}});
  ExpectAPauseToCollectWith(1);
}

TEST_F(ExtraCollectionTest, NoneRunsWhileCollectionsFail) {
  DeleteMostValues();
  FailValueReads();
  Wait(2);
  most_at_once = 0;
  Wait(4);
  EXPECT_EQ(most_at_once, 1u);
}

// The simulation starts the two jobs in random order, so the rounds hold jobs of both threads.
TEST_F(ExtraCollectionTest, EitherThreadGoesOnWhileTheOtherIsHeld) {
  for (int round = 0; round < 6; ++round) {
    DeleteMostValues();
    const std::uint64_t before = values().collections;
    bool held = false;
    for (const ValueTableStats& table : values().tables) {
      WhenRead(table.number, [&] {
        if (std::exchange(held, true)) return;
        world.RunTasks();
        EXPECT_GT(values().collections, before + 1) << "round " << round;
      });
    }
    Wait(4);
    EXPECT_TRUE(held);
    fs.Heal();
    Fill(0, kKeys);
    Succeed(db->CompactRange());
  }
}

TEST_F(ExtraCollectionTest, RunningOutOfMemoryWhileSchedulingLeavesNoTableBusy) {
  DeleteMostValues();
  FailValueReads();
  Wait(2);
  fs.Heal();
  environment.fails_to_schedule = true;  // The next attempt comes from the periodic space check.
  Wait(4);
  EXPECT_FALSE(environment.fails_to_schedule);
  Succeed(db->CompactRange());
  EXPECT_EQ(values().dead_bytes, 0u);
  ExpectIntact();
}

}  // namespace
}  // namespace beachdb::extra_collection_test
