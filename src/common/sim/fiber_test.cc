#include "sim/fiber.h"

#include <unistd.h>

#include <cerrno>
#include <functional>
#include <stdexcept>
#include <string>

#include <gtest/gtest.h>

namespace beachdb::fiber_test {
namespace {

// Runs `body` with the numbers 0 and 1 in two fibers. Each call of `pause` switches to the other
// fiber, and both must pause equally often.
void Alternate(const std::function<void(int number, const std::function<void()>& pause)>& body) {
  Fiber main;
  Fiber* fibers[2] = {};
  const auto run = [&](int number) {
    body(number, [&] { fibers[number]->SwitchTo(*fibers[1 - number]); });
  };
  Fiber first([&]() -> Fiber& {
    run(0);
    return *fibers[1];
  });
  Fiber second([&]() -> Fiber& {
    run(1);
    return main;
  });
  fibers[0] = &first;
  fibers[1] = &second;
  main.SwitchTo(first);
}

TEST(FiberTest, FibersTakeTurnsOnTheKernelThreadOfTheCaller) {
  const pid_t caller = ::gettid();
  std::string order;
  Alternate([&](int number, const auto& pause) {
    for (int i = 0; i < 3; ++i) {
      EXPECT_EQ(::gettid(), caller);
      order += std::to_string(number);
      pause();
    }
  });
  EXPECT_EQ(order, "010101");
}

TEST(FiberTest, EachFiberHasItsOwnThreadLocalVariables) {
  static thread_local int mine = -1;
  mine = 7;
  Alternate([](int number, const auto& pause) {
    EXPECT_EQ(mine, -1);
    mine = number;
    errno = 100 + number;
    pause();
    EXPECT_EQ(errno, 100 + number);
    EXPECT_EQ(mine, number);
  });
  EXPECT_EQ(mine, 7);
}

TEST(FiberTest, TheThreadLocalObjectsOfAFiberAreDestroyed) {
  struct Witness {
    bool* destroyed = nullptr;
    ~Witness() { *destroyed = true; }
  };
  bool destroyed[2] = {};
  Alternate([&](int number, const auto& pause) {
    thread_local Witness witness;
    witness.destroyed = &destroyed[number];
    pause();
    EXPECT_FALSE(destroyed[number]);
  });
  EXPECT_TRUE(destroyed[0] && destroyed[1]);
}

TEST(FiberTest, EachFiberHandlesItsOwnException) {
  Alternate([](int number, const auto& pause) {
    try {
      try {
        throw std::runtime_error(std::to_string(number));
      } catch (...) {
        pause();
        throw;
      }
    } catch (const std::runtime_error& error) {
      EXPECT_EQ(error.what(), std::to_string(number));
    }
  });
}

}  // namespace
}  // namespace beachdb::fiber_test
