// The interface through which the engine reads the time and sleeps. The order and the durability of
// writes never depend on this clock.
#pragma once

#include <cstdint>

namespace beachdb {

class Clock {
 public:
  virtual ~Clock() = default;
  virtual std::uint64_t MonotonicNanos() = 0;
  // Returns the microseconds since 1970 (UTC). The result can jump when the system time is changed.
  virtual std::uint64_t WallMicros() = 0;
  virtual void SleepNanos(std::uint64_t nanos) = 0;
};

Clock& SystemClock();

}  // namespace beachdb
