#include "io/side_task.h"

#include <atomic>
#include <future>
#include <memory>
#include <new>
#include <thread>

#include <gtest/gtest.h>

namespace beachdb::side_task_test {
namespace {

class SideTaskTest : public testing::Test {
 protected:
  // Keeps the only thread of Lane::kSync busy until FreeTheLane is called.
  void OccupyTheLane() {
    executor_->Schedule(Lane::kSync, [this] { freed_.get_future().wait(); });
  }
  // Returns when all scheduled tasks have run.
  void FreeTheLane() {
    freed_.set_value();
    executor_.reset();
  }

  std::promise<void> freed_;
  std::unique_ptr<Executor> executor_ = MakeThreadExecutor(1).value();
};

TEST_F(SideTaskTest, FinishReturnsTheResultOfWorkThatRanOnAnotherThread) {
  std::promise<std::thread::id> started;
  SideTask task(*executor_, Lane::kSync, [&]() -> Status {
    started.set_value(std::this_thread::get_id());
    return Error(Code::kNoSpace, "the disk is full");
  });
  EXPECT_NE(started.get_future().get(), std::this_thread::get_id());
  EXPECT_EQ(task.Finish().error().code(), Code::kNoSpace);
}

TEST_F(SideTaskTest, FinishDoesTheWorkOnceIfTheLaneIsBusy) {
  OccupyTheLane();
  int runs = 0;
  {
    SideTask task(*executor_, Lane::kSync, [&] {
      ++runs;
      return OkStatus();
    });
    EXPECT_TRUE(task.Finish().ok());
    EXPECT_EQ(runs, 1);
  }
  FreeTheLane();
  EXPECT_EQ(runs, 1);
}

TEST_F(SideTaskTest, TheDestructorCancelsWorkThatHasNotStarted) {
  OccupyTheLane();
  bool ran = false;
  {
    const SideTask task(*executor_, Lane::kSync, [&] {
      ran = true;
      return OkStatus();
    });
  }
  FreeTheLane();
  EXPECT_FALSE(ran);
}

TEST_F(SideTaskTest, TheDestructorWaitsForRunningWork) {
  std::promise<void> started;
  std::atomic<bool> ended{false};
  {
    const SideTask task(*executor_, Lane::kSync, [&] {
      started.set_value();
      for (int i = 0; i < 10'000; ++i) std::this_thread::yield();
      ended = true;
      return OkStatus();
    });
    started.get_future().wait();
  }
  EXPECT_TRUE(ended);
}

TEST_F(SideTaskTest, RunningOutOfMemoryIsAnError) {
  SideTask task(*executor_, Lane::kSync, []() -> Status { throw std::bad_alloc(); });
  EXPECT_EQ(task.Finish().error().code(), Code::kIoError);
}

}  // namespace
}  // namespace beachdb::side_task_test
