// Tests the rule for retries (engine/retry_queue.h) on a simulated clock: which transactions pause
// for one that keeps conflicting, for how long, and that every caller makes progress.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::concurrency::retries_test {
namespace {

using Function = std::function<Status(Transaction&)>;

constexpr std::uint64_t kMillisecond = 1'000'000;

Status Increment(Transaction& txn) {
  RETURN_IF_ERROR(txn.Add("n", 1));
  return OkStatus();
}

Status TakeJob(Transaction& txn) {
  Iterator jobs = txn.NewIterator({.prefix = "job/"});
  jobs.SeekToFirst();
  return jobs.Valid() ? txn.Delete(jobs.key()) : jobs.status();
}

class RetriesTest : public testing::Test {
 protected:
  // Runs `test` in the simulation, with a database that holds a queue of 1,000 jobs.
  void Simulate(const std::function<void(Db&)>& test) {
    world_.Run([&] {
      Db db = Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world_})
                  .value();
      WriteBatch jobs;
      for (int i = 1000; i < 2000; ++i) ASSERT_TRUE(jobs.Put("job/" + std::to_string(i), "").ok());
      ASSERT_TRUE(db.Write(jobs).ok());
      test(db);
    });
  }

  // Makes `count` attempts of `function`, each of which loses to a commit of the same function.
  static void Starve(Db& db, Retries& retries, const Function& function, int count = 4) {
    for (int i = 0; i < count; ++i) {
      Transaction loser = db.BeginTransaction();
      Transaction winner = db.BeginTransaction();
      ASSERT_TRUE(function(loser).ok() && function(winner).ok() && winner.Commit().ok());
      ASSERT_EQ(retries.PauseBeforeCommit(loser, PauseKind::kAsync), 0u);
      ASSERT_EQ(loser.Commit().error().code(), Code::kConflict);
      ASSERT_LT(retries.PauseAfterConflict(), kMillisecond);
    }
  }

  // Returns the milliseconds for which the first attempt of `function` pauses. It commits nothing.
  std::uint64_t PausedMs(Db& db, const Function& function, PauseKind kind = PauseKind::kAsync) {
    Transaction txn = db.BeginTransaction();
    EXPECT_TRUE(function(txn).ok());
    Retries retries;
    std::uint64_t total = 0;
    while (const std::uint64_t pause = retries.PauseBeforeCommit(txn, kind)) {
      world_.clock().SleepNanos(pause);
      total += pause;
    }
    return (total + kMillisecond / 2) / kMillisecond;
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInterleaved};
};

TEST_F(RetriesTest, OnlyATransactionThatWouldInvalidateTheStarvedOnePauses) {
  const Function copy = [](Transaction& txn) { return txn.Put("copy", *txn.Get("n").value()); };
  const Function scan = [](Transaction& txn) {
    txn.NewIterator().SeekToFirst();
    txn.NewIterator({.lower = "y"}).SeekToFirst();
    return txn.Put("z", "");
  };
  const struct {
    const char* name;
    Function starved;
    Function other;
    std::uint64_t paused_ms;
  } kCases[] = {
      {"the same key", Increment, Increment, 100},
      {"a blind write", Increment, [](Transaction& txn) { return txn.Put("n", "0"); }, 100},
      {"a range delete", Increment, [](Transaction& txn) { return txn.DeleteRange("m", "o"); },
       100},
      {"the next head of the queue", TakeJob, TakeJob, 100},
      {"another key", Increment, TakeJob, 0},
      {"a read of the key", Increment, copy, 0},
      {"the tail of the queue", TakeJob, [](Transaction& txn) { return txn.Put("job/9", ""); }, 0},
      {"a write outside of a shared scan", TakeJob, scan, 0},
  };
  Simulate([&](Db& db) {
    for (const auto& c : kCases) {
      SCOPED_TRACE(c.name);
      Retries retries;
      Starve(db, retries, c.starved);
      EXPECT_EQ(PausedMs(db, c.other), c.paused_ms);
    }
  });
}

TEST_F(RetriesTest, PriorityBeginsAfterFourConflictsLapsesAndEndsWithItsLoop) {
  Simulate([&](Db& db) {
    std::optional<Retries> retries(std::in_place);
    Starve(db, *retries, Increment, 3);
    EXPECT_EQ(PausedMs(db, Increment), 0u);
    Starve(db, *retries, Increment, 1);
    EXPECT_EQ(PausedMs(db, Increment), 100u);
    EXPECT_EQ(PausedMs(db, Increment), 0u) << "an abandoned loop delays others only once";
    Starve(db, *retries, Increment, 1);
    EXPECT_EQ(PausedMs(db, Increment), 100u);
    Starve(db, *retries, Increment, 1);
    retries.reset();
    EXPECT_EQ(PausedMs(db, Increment), 0u);
  });
}

TEST_F(RetriesTest, AThreadBlocksOnlyForThePriorityOfAnotherThread) {
  Simulate([&](Db& db) {
    Retries retries;
    Starve(db, retries, Increment);
    EXPECT_EQ(PausedMs(db, Increment, PauseKind::kBlocking), 0u);
    world_.scheduler().Join(world_.scheduler().Spawn(
        "other", [&] { EXPECT_EQ(PausedMs(db, Increment, PauseKind::kBlocking), 100u); }));
    Starve(db, retries, Increment, 1);
    EXPECT_TRUE(db.Close().ok()) << "a loop with priority may outlive its database";
  });
}

// The threads need longer for one round than a priority lasts, and one of them is much slower.
TEST_F(RetriesTest, EveryThreadOfALongQueueMakesProgress) {
  constexpr std::size_t kCallers = 20;
  Simulate([&](Db& db) {
    for (const Function& function : {Function(Increment), Function(TakeJob)}) {
      std::vector<SimScheduler::ThreadId> threads(kCallers);
      for (std::size_t i = 0; i < kCallers; ++i) {
        threads[i] = world_.scheduler().Spawn(std::to_string(i), [&, i] {
          const Function slow = [&](Transaction& txn) -> Status {
            RETURN_IF_ERROR(function(txn));
            world_.clock().SleepNanos((i == 0 ? 40 : 10) * kMillisecond);
            return OkStatus();
          };
          for (int n = 0; n < 3; ++n) EXPECT_TRUE(db.Transact(slow, {.max_attempts = 8}).ok());
        });
      }
      for (const auto thread : threads) world_.scheduler().Join(thread);
    }
    EXPECT_EQ(db.Get("n").value(), std::to_string(3 * kCallers));
  });
}

}  // namespace
}  // namespace beachdb::concurrency::retries_test
