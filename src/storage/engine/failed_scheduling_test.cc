// Tests that the database keeps working if memory runs out while a job is being scheduled.
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "io/environment_over.h"
#include "io/executor.h"
#include "tests/support/value_db.h"

namespace beachdb::failed_scheduling_test {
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

TEST(FailedSchedulingTest, RunningOutOfMemoryLeavesNoTableBusy) {
  constexpr int kKeys = 200;
  ValueDb test;
  FailingScheduler environment(test.world);
  test.options.compaction_threads = 1;
  test.options.environment = &environment;
  test.Open();
  test.Fill(0, kKeys);
  ValueDb::Succeed(test.db->CompactRange());
  test.Wait(2);
  for (int i = 0; i < kKeys; ++i) {
    if (i % 4 != 0) test.Delete(i);
  }
  ValueDb::Succeed(test.db->Flush());
  for (const ValueTableStats& table : test.values().tables) {
    test.fs.Inject({.ops = {FileOp::kRead}, .name = TableName(table.number)});
  }
  test.Wait(2);
  test.fs.Heal();
  environment.fails_to_schedule = true;  // The next attempt comes from the periodic space check.
  test.Wait(4);
  EXPECT_FALSE(environment.fails_to_schedule);
  ValueDb::Succeed(test.db->CompactRange());
  EXPECT_EQ(test.values().dead_bytes, 0u);
  test.ExpectIntact();
  test.db.reset();
}

}  // namespace
}  // namespace beachdb::failed_scheduling_test
