#include "write/write_queue.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::write_queue_test {
namespace {

TEST(WriteQueueTest, GroupsCommitOneAfterTheOtherAndLoseNobody) {
  constexpr int kThreads = 16;
  constexpr int kWrites = 2000;
  const auto executor = MakeThreadExecutor(1).value();
  WriteQueue queue(*executor);
  // Only the leader accesses this variable, so a data race on it means that the queue is broken.
  // TSan reports such a race.
  Seqno assigned = 0;
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      Seqno before = 0;
      for (int i = 0; i < kWrites; ++i) {
        Writer writer;
        if (t % 2 == 0) writer.durability = Durability::kBuffered;
        if (queue.Join(writer)) {
          Writer* writers = queue.LeadGroup(WaitForOf(writer));
          for (Writer* w = writers; w != nullptr; w = w->next) w->first_seqno = ++assigned;
          if (i % 7 == 0) std::this_thread::yield();
          queue.Finish(writers);
        }
        EXPECT_GT(writer.first_seqno, before) << "a thread's writes commit in its own order";
        before = writer.first_seqno;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(assigned, Seqno{kThreads} * kWrites);
}

TEST(WriteQueueTest, ASingleWriterLeadsEveryGroupBeyondTheWrapOfGroupNumbers) {
  const auto executor = MakeThreadExecutor(1).value();
  WriteQueue queue(*executor);
  for (int i = 0; i < 200'000; ++i) {
    Writer writer;
    ASSERT_TRUE(queue.Join(writer));
    ASSERT_EQ(queue.LeadGroup(WaitFor::kDevice), &writer);
    ASSERT_EQ(writer.next, nullptr);
    queue.Finish(&writer);
  }
}

int CountOf(const Writer* writers) {
  int count = 0;
  for (; writers != nullptr; writers = writers->next) ++count;
  return count;
}

// Keeps a waiting thread asleep until Release is called, like an overloaded scheduler. A thread
// that waits a second time would sleep forever, so it gets an exception instead.
class LateWaking final : public Executor {
 public:
  void Schedule(Lane /*lane*/, std::function<void()> task) override { task(); }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { cv.Wait(mu); }
  void WaitWhile(std::atomic<std::uint32_t>& /*word*/, std::uint32_t /*value*/,
                 WaitFor /*what*/) override {
    if (asleep_.exchange(true)) throw std::runtime_error("sleeps again behind its own group");
    asleep_.notify_all();
    released_.wait(false);
  }
  void WakeAll(std::atomic<std::uint32_t>& /*word*/) override {}
  bool Yield() override { return true; }

  void AwaitSleeper() { asleep_.wait(false); }
  void Release() {
    released_.store(true);
    released_.notify_all();
  }

 private:
  std::atomic<bool> asleep_{false};
  std::atomic<bool> released_{false};
};

// Runs a writer on another thread that sleeps in the queue and is woken very late.
class LateWriterTest : public testing::Test {
 protected:
  void FallAsleep() {
    late_ = std::thread([this] {
      Writer writer;
      try {
        fate_ = queue_.Join(writer) ? "led" : "finished";
      } catch (const std::runtime_error& lost) {
        fate_ = lost.what();
      }
    });
    executor_.AwaitSleeper();
  }
  std::string WakeUp() {
    executor_.Release();
    late_.join();
    return fate_;
  }
  // Leads a group and returns how many writers it had.
  int Lead() {
    Writer* writers = queue_.LeadGroup(WaitFor::kDevice);
    const int count = CountOf(writers);
    queue_.Finish(writers);
    return count;
  }
  int Commit() {
    Writer writer;
    EXPECT_TRUE(queue_.Join(writer)) << "the commit lock is free";
    return Lead();
  }

  LateWaking executor_;
  WriteQueue queue_{executor_};
  std::thread late_;
  std::string fate_;
};

TEST_F(LateWriterTest, AFollowerIsSettledHoweverFarTheQueueHasGotMeanwhile) {
  Writer first;
  ASSERT_TRUE(queue_.Join(first));
  FallAsleep();
  EXPECT_EQ(Lead(), 2);
  constexpr int kFarAhead = 40'000;  // more than half the range of a 16-bit group number
  for (int i = 0; i < kFarAhead; ++i) ASSERT_EQ(Commit(), 1);
  EXPECT_EQ(WakeUp(), "finished");
}

TEST_F(LateWriterTest, TheFirstOfAGroupIsCommittedByWhoeverComesByAndDoesNotLeadALaterOne) {
  Writer first;
  ASSERT_TRUE(queue_.Join(first));
  Writer* writers = queue_.LeadGroup(WaitFor::kDevice);
  FallAsleep();  // This writer is the first of the next group, and the commit lock is still taken.
  queue_.Finish(writers);
  EXPECT_EQ(Commit(), 2);
  // Commit until the group number has wrapped around to that of the sleeping writer.
  constexpr int kOnceAround = 1 << 16;
  for (int i = 1; i < kOnceAround; ++i) ASSERT_EQ(Commit(), 1);
  EXPECT_EQ(WakeUp(), "finished");
}

// Blocks threads for real, and lets the test observe each time a leader yields.
class Yielding final : public Executor {
 public:
  void Schedule(Lane /*lane*/, std::function<void()> task) override { task(); }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { cv.Wait(mu); }
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor) override {
    ++sleepers_;
    sleepers_.notify_all();
    word.wait(value);
  }
  void WakeAll(std::atomic<std::uint32_t>& word) override { word.notify_all(); }
  bool Yield() override {
    ++yields_;
    if (on_yield_) on_yield_(yields_);
    return !busy;
  }

  bool busy = false;  // If true, Yield reports that the CPU is contended.

  void OnYield(std::function<void(int)> what) { on_yield_ = std::move(what); }
  void AwaitSleepers(int count) {
    for (int now = sleepers_; now < count; now = sleepers_) sleepers_.wait(now);
  }
  int yields() const { return yields_; }

 private:
  std::function<void(int)> on_yield_;
  std::atomic<int> sleepers_{0};
  int yields_ = 0;
};

class ExpectedMembersTest : public testing::Test {
 protected:
  void TearDown() override {
    for (std::thread& thread : threads_) thread.join();
  }
  // Starts a writer on another thread. Returns once `n` threads in total have gone to sleep.
  void WriteElsewhere(int n) {
    threads_.emplace_back([this] {
      Writer writer;
      if (!queue_.Join(writer)) return;
      led_elsewhere_ = Lead(WaitFor::kDevice);
      led_elsewhere_.notify_all();
    });
    executor_.AwaitSleepers(n);
  }
  // Leads a group and returns how many writers it had.
  int Lead(WaitFor wait) {
    Writer* writers = queue_.LeadGroup(wait);
    const int count = CountOf(writers);
    queue_.Finish(writers);
    return count;
  }
  int Commit(WaitFor wait) {
    Writer writer;
    EXPECT_TRUE(queue_.Join(writer));
    return Lead(wait);
  }
  void CommitOfTwo() {
    Writer writer;
    ASSERT_TRUE(queue_.Join(writer));
    WriteElsewhere(1);
    ASSERT_EQ(Lead(WaitFor::kDevice), 2);
    ASSERT_EQ(executor_.yields(), 0);
  }

  Yielding executor_;
  WriteQueue queue_{executor_};
  std::vector<std::thread> threads_;
  std::atomic<int> led_elsewhere_{0};
};

TEST_F(ExpectedMembersTest, ASyncedGroupWaitsForTheWritersOfTheLastOne) {
  CommitOfTwo();
  executor_.OnYield([this](int yields) {
    if (yields == 3) WriteElsewhere(2);
  });
  EXPECT_EQ(Commit(WaitFor::kDevice), 2);
  EXPECT_EQ(executor_.yields(), 3);
}

TEST_F(ExpectedMembersTest, WritersThatJoinedDuringTheSyncAreAlsoExpected) {
  Writer writer;
  ASSERT_TRUE(queue_.Join(writer));
  Writer* writers = queue_.LeadGroup(WaitFor::kDevice);
  WriteElsewhere(1);  // This writer will lead the next group.
  WriteElsewhere(2);
  executor_.OnYield([this](int yields) {
    if (yields == 3) WriteElsewhere(3);
  });
  queue_.Finish(writers);
  led_elsewhere_.wait(0);
  EXPECT_EQ(led_elsewhere_, 3);
  EXPECT_EQ(executor_.yields(), 3);
}

TEST_F(ExpectedMembersTest, TheWaitForMissingWritersIsShort) {
  CommitOfTwo();
  EXPECT_EQ(Commit(WaitFor::kDevice), 1);
  EXPECT_GT(executor_.yields(), 0);
  EXPECT_LE(executor_.yields(), 100);
}

TEST_F(ExpectedMembersTest, TheWaitEndsWhenTheProcessorsAreBusy) {
  executor_.busy = true;
  CommitOfTwo();
  EXPECT_EQ(Commit(WaitFor::kDevice), 1);
  EXPECT_EQ(executor_.yields(), 1);
}

TEST_F(ExpectedMembersTest, ABufferedGroupWaitsForNobody) {
  CommitOfTwo();
  EXPECT_EQ(Commit(WaitFor::kProcessor), 1);
  EXPECT_EQ(executor_.yields(), 0);
}

}  // namespace
}  // namespace beachdb::write_queue_test
