// Tests the lifetime of the application's clock function, which readers call without a lock.
#include "tree/expiry_clock.h"

#include <atomic>
#include <cstdint>
#include <latch>
#include <memory>
#include <thread>

#include <gtest/gtest.h>

#include "io/environment.h"

namespace beachdb::expiry_clock_test {
namespace {

// Installs a clock that stands at `ms`. The result expires when that function is destroyed.
std::weak_ptr<std::uint64_t> SetTo(ExpiryClock& clock, std::uint64_t ms) {
  const auto time = std::make_shared<std::uint64_t>(ms);
  clock.Set([time] { return Moment::OfMs(*time); });
  return time;
}

TEST(ExpiryClockTest, AReplacedFunctionIsDestroyedAtOnceIfNoCallIsRunning) {
  ExpiryClock clock(SystemEnvironment().clock());
  const auto first = SetTo(clock, 1);
  EXPECT_EQ(clock.Now().Ms(), 1u);
  const auto second = SetTo(clock, 2);
  EXPECT_TRUE(first.expired());
  EXPECT_EQ(clock.Now().Ms(), 2u);
  clock.Set({});
  EXPECT_TRUE(second.expired());
  EXPECT_FALSE(clock.is_callers());
  EXPECT_GT(clock.Now().Ms(), 2u);
}

TEST(ExpiryClockTest, AReplacedFunctionOutlivesItsRunningCall) {
  ExpiryClock clock(SystemEnvironment().clock());
  std::latch entered(1);
  std::latch replaced(1);
  auto time = std::make_shared<std::uint64_t>(1);
  const std::weak_ptr<std::uint64_t> first = time;
  clock.Set([&, held = std::move(time)] {
    entered.count_down();
    replaced.wait();
    return Moment::OfMs(*held);
  });
  std::thread reader([&] { EXPECT_EQ(clock.Now().Ms(), 1u); });
  entered.wait();
  SetTo(clock, 2);
  EXPECT_FALSE(first.expired());
  EXPECT_EQ(clock.Now().Ms(), 2u);
  replaced.count_down();
  reader.join();
  SetTo(clock, 3);
  EXPECT_TRUE(first.expired());
}

TEST(ExpiryClockTest, AReaderNeverSeesAnOlderFunctionWhileClocksAreReplaced) {
  constexpr std::uint64_t kLast = 20'000;
  ExpiryClock clock(SystemEnvironment().clock());
  SetTo(clock, 1);
  std::atomic<std::uint64_t> installed{1};
  std::thread setter([&] {
    for (std::uint64_t ms = 2; ms <= kLast; ++ms) {
      SetTo(clock, ms);
      installed.store(ms);
    }
  });
  for (std::uint64_t least = 0; least < kLast && !HasFailure();) {
    least = installed.load();
    const std::uint64_t now = clock.Now().Ms();
    EXPECT_TRUE(least <= now && now <= kLast) << now << " after " << least;
  }
  setter.join();
}

}  // namespace
}  // namespace beachdb::expiry_clock_test
