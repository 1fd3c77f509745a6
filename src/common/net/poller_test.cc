// Tests the waits of the real poller. A wait that is not ended makes the test exceed its time
// limit.
#include <sys/eventfd.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <thread>

#include <gtest/gtest.h>

#include "net/network.h"

namespace beachdb::net::poller_test {
namespace {

constexpr std::uint64_t kHour = 3'600'000'000'000;

TEST(PollerTest, AWakeEndsEitherKindOfWaitWhetherItComesBeforeOrDuringIt) {
  const auto poller = PosixNetwork().NewPoller().value();
  for (int i = 0; i < 2000; ++i) {
    std::jthread waker([&] { poller->Wake(); });
    if (i % 3 == 0) waker.join();
    if (i % 2 == 0) {
      poller->AwaitWake(kHour);
    } else {
      EXPECT_TRUE(poller->Wait(kHour).empty());
    }
  }
}

TEST(PollerTest, AwaitWakeIgnoresReadyDescriptorsAndWakesThatWereAlreadyNoticed) {
  constexpr std::chrono::nanoseconds kTimeout = std::chrono::milliseconds(5);
  const auto poller = PosixNetwork().NewPoller().value();
  const int readable = ::eventfd(1, EFD_CLOEXEC);
  ASSERT_TRUE(poller->Watch(readable, 7, {.read = true}).ok());
  const auto expect_timeout = [&] {
    const auto began = std::chrono::steady_clock::now();
    poller->AwaitWake(kTimeout.count());
    EXPECT_GE(std::chrono::steady_clock::now() - began, kTimeout);
  };
  poller->Wake();
  poller->AwaitWake(kHour);
  expect_timeout();
  poller->Wake();
  EXPECT_EQ(poller->Wait(kHour).size(), 1u);
  expect_timeout();
  ::close(readable);
}

TEST(PollerTest, AWaitBelowAMillisecondTimesOutOrReportsAReadyDescriptor) {
  constexpr std::chrono::nanoseconds kTimeout = std::chrono::microseconds(200);
  const auto poller = PosixNetwork().NewPoller().value();
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(poller->Wait(kTimeout.count()).empty());
  EXPECT_GE(std::chrono::steady_clock::now() - began, kTimeout);
  const int readable = ::eventfd(1, EFD_CLOEXEC);
  ASSERT_TRUE(poller->Watch(readable, 7, {.read = true}).ok());
  const auto ready = poller->Wait(kTimeout.count());
  ASSERT_EQ(ready.size(), 1u);
  EXPECT_EQ(ready[0].tag, 7u);
  ::close(readable);
}

}  // namespace
}  // namespace beachdb::net::poller_test
